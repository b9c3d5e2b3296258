/// Formats values as SQL literals and conditions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace dlog::api {

/// Returns a safely quoted SQL expression for any string. Invalid UTF-8 becomes U+FFFD.
[[nodiscard]] std::string text_literal(std::string_view text);

/// Returns a TIMESTAMPTZ literal for microseconds since 1970, clamped to the years 1 to 9999.
[[nodiscard]] std::string time_literal(std::int64_t time_us);

/// Returns a SQL condition that the column `timestamp` is in this inclusive range. It also bounds
/// `_timestamp`, so that the time index skips older records.
[[nodiscard]] std::string time_condition(std::int64_t first_us, std::int64_t last_us);

}  // namespace dlog::api
