/// How a producer declares that it routes records by hash range (docs/formats/hash-ranges.md).
#pragma once

#include <string_view>

namespace dlog::protocol {

/// Such a producer starts its client id with this prefix. Every Kafka library lets its user set the
/// client id, and no stored record contains it.
inline constexpr std::string_view kRangeClientPrefix = "dlog-ranges.";

/// Returns the client id that quotas, logs and metrics use.
[[nodiscard]] constexpr std::string_view without_range_prefix(std::string_view client_id) {
    while (client_id.starts_with(kRangeClientPrefix))
        client_id.remove_prefix(kRangeClientPrefix.size());
    return client_id;
}

static_assert(without_range_prefix("dlog-ranges.loader") == "loader");

}  // namespace dlog::protocol
