/// Parses and formats durations, numbers and strings as Prometheus does.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

namespace dlog::promql {

/// Prometheus keeps durations as 64 bits of nanoseconds: about 292 years.
inline constexpr std::int64_t kDurationMsMax = INT64_MAX / 1'000'000;

/// "1h30m" -> 5,400,000 ms. The units are y, w, d, h, m, s and ms, in this order; "0" needs none.
[[nodiscard]] std::expected<std::int64_t, std::string> parse_duration(std::string_view text);

/// Parses values such as "1.5", "1e-3", "+Inf" and "NaN". Returns nothing for invalid input.
[[nodiscard]] std::optional<double> parse_value(std::string_view text);
/// A warning of a query, and an error of a rule, whose consumers would not see a warning.
inline constexpr std::string_view kPartialTotals =
    "the total of a delta metric may lack samples that retention has deleted: use rate, increase "
    "or absent_over_time";

/// Formats a value for the HTTP API: "0.25", "1e-07", "+Inf", "NaN".
[[nodiscard]] std::string value_text(double value);
/// Like `value_text`, but never with an exponent.
[[nodiscard]] std::string plain_text(double value);
/// Formats like Go's %g, which uses an exponent at a million and above, and below 0.0001.
[[nodiscard]] std::string short_text(double value);

/// Returns the string in double quotes with Go escapes, which is a valid PromQL literal.
[[nodiscard]] std::string quote(std::string_view text);
/// The first character of the text as Go's %q formats it: 'x'.
[[nodiscard]] std::string quote_character(std::string_view text);
/// Consumes a Go escape sequence, starting after its backslash, and appends its value to `to`.
/// `quotes` lists the quotation marks that may be escaped.
[[nodiscard]] std::expected<void, std::string> take_escape(std::string_view& rest,
                                                           std::string_view quotes,
                                                           std::string& to);

/// Formats a byte position as 1-based line and column, such as "2:7".
[[nodiscard]] std::string position_text(std::string_view text, std::size_t position);

}  // namespace dlog::promql
