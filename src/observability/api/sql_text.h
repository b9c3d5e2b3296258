/// Values as parts of statements.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace dlog::api {

/// An expression whose value is this text, whatever is in it. Bytes that are not UTF-8 become
/// U+FFFD.
[[nodiscard]] std::string text_literal(std::string_view text);

/// A TIMESTAMPTZ of so many microseconds since 1970, moved into the years 1 to 9999.
[[nodiscard]] std::string time_literal(std::int64_t time_us);

/// The condition that the column `timestamp` lies between these times, or at one of them. It also
/// bounds `_timestamp`, so that the time index skips older records.
[[nodiscard]] std::string time_condition(std::int64_t first_us, std::int64_t last_us);

}  // namespace dlog::api
