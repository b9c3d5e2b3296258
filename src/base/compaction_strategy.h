/// A topic's `compaction.strategy` (KIP-280): which record of a key stays.
#pragma once

#include <cstdint>
#include <string>

namespace dlog {

struct CompactionStrategy {
    enum class Kind : std::uint8_t {
        kOffset,     ///< the last record
        kFirst,      ///< the first record
        kTimestamp,  ///< the record with the latest timestamp
        kHeader,     ///< the record with the greatest number in a header
        kValue,      ///< the record with the greatest number in its value
    };

    Kind kind = Kind::kOffset;
    /// The header's name, or the member of a JSON value. Empty if the whole value is the number.
    std::string source = {};

    /// Whether a later record can lose against an earlier one.
    [[nodiscard]] bool is_ranked() const { return kind != Kind::kOffset; }
    bool operator==(const CompactionStrategy&) const = default;
};

}  // namespace dlog
