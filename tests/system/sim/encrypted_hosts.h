/// The level `encrypted`: whole nodes whose data directories are encrypted.
#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include "crypto/envelope/sectors.h"
#include "sim/world.h"

namespace dlog::simtest {

inline void encrypt_host(sim::Host& host) {
    host.disk().options.cuts_writes_at_sectors = true;
}

/// Returns null unless the host is encrypted.
inline envelope::DataKeysPtr data_keys_of(sim::Host& host) {
    if (!host.disk().options.cuts_writes_at_sectors) return nullptr;
    auto keys = std::make_shared<envelope::DataKeys>();
    keys->add({.id = 0x5eed, .created_at = {}, .secret = {1, 2, 3}});
    return keys;
}

/// Returns a file's contents as its node reads them.
inline std::vector<std::uint8_t> plain_contents(sim::Host& host, std::string_view path) {
    std::vector<std::uint8_t> stored = host.disk().contents(path);
    const auto keys = data_keys_of(host);
    if (keys == nullptr) return stored;
    std::vector<std::uint8_t> plain(stored.size());
    plain.resize(decrypt_sectors(*keys, stored, 0, plain).value_or(0));
    return plain;
}

inline std::uint64_t stored_position(sim::Host& host, std::uint64_t position) {
    return data_keys_of(host) == nullptr ? position : envelope::stored_size(position + 1) - 1;
}

}  // namespace dlog::simtest
