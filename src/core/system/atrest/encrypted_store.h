/// An object store that encrypts and authenticates the objects of another
/// (crypto/envelope/chunks.h).
#pragma once

#include <memory>
#include <string_view>

#include "atrest/key_store.h"
#include "objects/store.h"
#include "port/ports.h"

namespace dlog::atrest {

/// `keys` must be those of the same location, and may be shared with other cores' stores. They are
/// loaded at the first request. Without a master key, the result only checks that the location is
/// not encrypted. `is_plaintext`, if set, selects objects that are stored unchanged.
[[nodiscard]] objects::StorePtr encrypt_store(const port::Ports& ports,
                                              std::shared_ptr<objects::Store> store,
                                              std::shared_ptr<KeyStore> keys,
                                              bool (*is_plaintext)(std::string_view) = nullptr);

}  // namespace dlog::atrest
