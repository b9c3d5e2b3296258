/// The OID under which PostgreSQL's catalog shows a user or role.
#pragma once

#include <cstdint>
#include <string_view>

#include "contract/node.h"

namespace dlog::contract {

/// Derived from the name, so all nodes agree on it.
[[nodiscard]] constexpr std::int32_t role_oid(std::string_view name) {
    if (name == kOwnerName) return kOwnerOid;
    // FNV-1a. PostgreSQL reserves OIDs below 16384.
    std::uint64_t hash = 0xcbf29ce484222325;
    for (const char c : name) hash = (hash ^ static_cast<std::uint8_t>(c)) * 0x100000001b3;
    return static_cast<std::int32_t>(16384 + hash % 2'000'000'000);
}

}  // namespace dlog::contract
