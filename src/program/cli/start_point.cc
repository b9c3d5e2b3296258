#include "cli/start_point.h"

#include <charconv>

#include "base/result.h"
#include "base/time_text.h"

namespace dlog::cli {

std::expected<StartPoint, std::string> parse_start_point(std::string_view text, Timestamp now) {
    using Kind = StartPoint::Kind;
    if (text == "beginning" || text == "earliest") return StartPoint{Kind::kBeginning};
    if (text == "end" || text == "latest") return StartPoint{Kind::kEnd};
    std::int64_t number = 0;
    const bool is_before_end = text.starts_with("end-");
    const std::string_view digits = is_before_end ? text.substr(4) : text;
    const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), number);
    const bool is_number = error == std::errc() && end == digits.data() + digits.size();
    if (is_number && number >= 0 && !digits.starts_with('-')) {
        return StartPoint{is_before_end ? Kind::kBeforeEnd : Kind::kOffset, number};
    }
    const auto time = parse_time(text, now);
    if (time) return StartPoint{Kind::kTime, time->ms};
    if (text.starts_with('-')) return unexpected(time.error());
    return unexpected("cannot tell where to begin: \"" + std::string(text) +
                      "\" is none of beginning, end, end-N, an offset, a time "
                      "(2026-11-22T20:00:00Z) or a span before now (-1h)");
}

}  // namespace dlog::cli
