/// A topic's `compaction.strategy` (KIP-280), which selects the record to retain for each key.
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
    /// The header name, or the field name in a JSON value. Empty if the whole value is the number.
    std::string source = {};

    /// True if the strategy picks each key's record by rank (see `rank.h`), so that compaction can
    /// retain an earlier record instead of a later one.
    [[nodiscard]] bool is_ranked() const { return kind != Kind::kOffset; }
    bool operator==(const CompactionStrategy&) const = default;
};

}  // namespace dlog
