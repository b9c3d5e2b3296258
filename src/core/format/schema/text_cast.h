/// Predicts which strings DuckDB 1.5 can cast to each type, including its lenient cases. Internal
/// to this module.
#pragma once

#include <cstdint>
#include <string_view>

namespace dlog::schema {

[[nodiscard]] bool is_boolean(std::string_view text);
/// Rejects a fraction or an exponent, as PostgreSQL does.
[[nodiscard]] bool is_integer(std::string_view text, std::int64_t least, std::uint64_t greatest);
/// Returns true if a JSON number is integral, like `1.0` or `1e2`, and within the range.
[[nodiscard]] bool is_whole_number(std::string_view number, std::int64_t least,
                                   std::uint64_t greatest);
[[nodiscard]] bool is_float(std::string_view text);
/// `width` is the precision. Decimal places beyond `scale` are rounded, except for NUMERIC without
/// a precision (DECIMAL(38,18)), where they are rejected because SQL never rounds such values.
[[nodiscard]] bool is_decimal(std::string_view text, int width, int scale);
/// Unlike DuckDB's casts, these three functions reject years with fewer than four digits, and
/// values that would lose information: a date with a time other than midnight, or a nonzero UTC
/// offset without `has_zone`. UTC is the only named time zone.
[[nodiscard]] bool is_date(std::string_view text);
[[nodiscard]] bool is_timestamp(std::string_view text, bool has_zone);
[[nodiscard]] bool is_time(std::string_view text, bool has_zone);
[[nodiscard]] bool is_uuid(std::string_view text);

}  // namespace dlog::schema
