/// A position in a partition, as `dlog consume --from`, an offset reset and the console take it.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/time.h"

namespace dlog::client {

struct StartPoint {
    enum class Kind : std::uint8_t {
        kBeginning,
        kEnd,
        kBeforeEnd,  ///< `number` records before the end
        kOffset,     ///< at offset `number`
        kTime,       ///< the first record at or after `number` ms since the Unix epoch
    };
    Kind kind = Kind::kBeginning;
    std::int64_t number = 0;

    /// Returns the offset within [`first`, `end`]. `at_time` is the ListOffsets result for kTime.
    [[nodiscard]] Offset within(Offset first, Offset end, Offset at_time) const;

    bool operator==(const StartPoint&) const = default;
};

/// Reads "beginning", "end", "end-10", "1234", "2026-11-22T20:00:00Z" (RFC 3339), "2026-11-22"
/// (midnight UTC) or "-1h". The error lists the valid forms.
[[nodiscard]] std::expected<StartPoint, std::string> parse_start_point(std::string_view text,
                                                                       Timestamp now);

}  // namespace dlog::client
