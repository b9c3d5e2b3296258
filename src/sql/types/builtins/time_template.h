/// `to_char` of times and intervals, `to_timestamp` and `to_date` (PostgreSQL 15 §9.8).
#pragma once

#include <string>
#include <string_view>

#include "builtins/result.h"
#include "builtins/times.h"

namespace dlog::builtins {

/// `zone` is the abbreviation printed for `TZ`. If it is empty and the moment has an offset, `TZ`
/// fails.
[[nodiscard]] Result<std::string> format_moment(const Moment& moment, std::string_view pattern,
                                                std::string_view zone);
[[nodiscard]] Result<std::string> format_interval(const Interval& interval,
                                                  std::string_view pattern);

/// The result has an offset if the pattern has `TZH` or `TZM`.
[[nodiscard]] Result<Moment> parse_moment(std::string_view text, std::string_view pattern);

}  // namespace dlog::builtins
