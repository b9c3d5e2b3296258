#include "client/start_point.h"

#include <algorithm>

#include "base/assert.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/time_text.h"

namespace dlog::client {

Offset StartPoint::within(Offset first, Offset end, Offset at_time) const {
    // The two offsets come from different requests, and records may be deleted in between.
    end = std::max(first, end);
    switch (kind) {
        case Kind::kBeginning:
            return first;
        case Kind::kEnd:
            return end;
        case Kind::kBeforeEnd:
            return number > end.since(first) ? first : end - number;
        case Kind::kOffset:
            return std::clamp(Offset{number}, first, end);
        case Kind::kTime:
            return at_time == kNoOffset ? end : std::clamp(at_time, first, end);
    }
    DLOG_UNREACHABLE();
}

std::expected<StartPoint, std::string> parse_start_point(std::string_view text, Timestamp now) {
    using Kind = StartPoint::Kind;
    if (text == "beginning" || text == "earliest") return StartPoint{Kind::kBeginning};
    if (text == "end" || text == "latest") return StartPoint{Kind::kEnd};
    std::int64_t number = 0;
    const bool is_before_end = text.starts_with("end-");
    const std::string_view digits = is_before_end ? text.substr(4) : text;
    if (parse_into(digits, number) && number >= 0 && !digits.starts_with('-')) {
        return StartPoint{is_before_end ? Kind::kBeforeEnd : Kind::kOffset, number};
    }
    const auto time = parse_time(text, now);
    // ListOffsets gives negative timestamps special meanings.
    if (time) return StartPoint{Kind::kTime, std::max<std::int64_t>(time->ms, 0)};
    if (text.starts_with('-')) return unexpected(time.error());
    return unexpected("invalid start position \"" + std::string(text) +
                      "\": use beginning, end, end-N, an offset, a timestamp "
                      "(2026-11-22T20:00:00Z) or a relative time (-1h)");
}

}  // namespace dlog::client
