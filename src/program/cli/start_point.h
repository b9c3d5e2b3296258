/// The offset or time at which `dlog consume --from` begins.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "base/time.h"

namespace dlog::cli {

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

    bool operator==(const StartPoint&) const = default;
};

/// Reads "beginning", "end", "end-10", "1234", "2026-11-22T20:00:00Z" (RFC 3339), "2026-11-22"
/// (midnight UTC) or "-1h". The error lists the valid forms.
[[nodiscard]] std::expected<StartPoint, std::string> parse_start_point(std::string_view text,
                                                                       Timestamp now);

}  // namespace dlog::cli
