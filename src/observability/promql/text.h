/// Durations, numbers and strings as Prometheus reads and writes them.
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

/// Reads "1.5", "1e-3", "+Inf" and "NaN". Returns nothing for other texts.
[[nodiscard]] std::optional<double> parse_value(std::string_view text);
/// A value as the HTTP API has it: "0.25", "1e-07", "+Inf", "NaN".
[[nodiscard]] std::string value_text(double value);
/// Like `value_text`, but never with an exponent.
[[nodiscard]] std::string plain_text(double value);
/// Like Go's %g, which has an exponent from a million on, and below 0.0001.
[[nodiscard]] std::string short_text(double value);

/// The text in double quotes, with Go's escapes. PromQL reads it back.
[[nodiscard]] std::string quote(std::string_view text);

/// "2:7": the line and the column of a byte, both counted from 1.
[[nodiscard]] std::string position_text(std::string_view text, std::size_t position);

}  // namespace dlog::promql
