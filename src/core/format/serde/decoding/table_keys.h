/// Converts the keys of a table with `key.format` (serde/cdc/key_format.h), also in the registry's
/// wire format. The SQL engine sees only canonical keys, and the log only stored ones.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "serde/cdc/key_format.h"
#include "serde/decoding/topic_schemas.h"

namespace dlog::decoding {

/// Precedes a stored key that does not have the table's format. No canonical key starts with it,
/// because it is not UTF-8, so such a record is a row of its own, which DELETE can remove.
inline constexpr char kMisfitKeyMark = '\xFF';

/// The two functions are inverses, except that `stored_key` prefers the format's newest schema.
/// `schemas` may be null. For `work`, see `Codec::decode`.
[[nodiscard]] std::string canonical_key(const cdc::KeyFormat& format, const TopicSchemas* schemas,
                                        std::string_view stored, std::size_t* work = nullptr);
/// Returns nothing if the format cannot express the key.
[[nodiscard]] std::optional<std::string> stored_key(const cdc::KeyFormat& format,
                                                    const TopicSchemas* schemas,
                                                    std::string_view canonical);

/// Whether all schema ids of the format are known, and encode a key's values with the same bytes.
[[nodiscard]] bool have_same_payloads(const cdc::KeyFormat& format, const TopicSchemas* schemas);

}  // namespace dlog::decoding
