/// How DuckDB (version 1.5) casts a text to a type: what it takes and what it refuses, with all the
/// liberties that it has. For this room alone.
#pragma once

#include <cstdint>
#include <string_view>

namespace dlog::schema {

[[nodiscard]] constexpr bool is_space(char c) {
    return c == ' ' || (c >= '\t' && c <= '\r');
}
[[nodiscard]] constexpr bool is_digit(char c) {
    return c >= '0' && c <= '9';
}

[[nodiscard]] bool is_boolean(std::string_view text);
/// A text with a fraction or an exponent is none, as in PostgreSQL.
[[nodiscard]] bool is_integer(std::string_view text, std::int64_t least, std::uint64_t greatest);
/// Whether a JSON number is whole, as `1.0` and `1e2` are, and lies between these.
[[nodiscard]] bool is_whole_number(std::string_view number, std::int64_t least,
                                   std::uint64_t greatest);
[[nodiscard]] bool is_float(std::string_view text);
/// `width` digits, of which `scale` are behind the point. More behind the point are rounded, but
/// for NUMERIC without digits, DECIMAL(38,18): SQL never rounds what is written to such a column.
[[nodiscard]] bool is_decimal(std::string_view text, int width, int scale);
/// Unlike DuckDB's casts, these three reject a year of fewer than four digits, and all that the
/// type would lose: a date's time other than midnight, and an offset other than zero without
/// `has_zone`. The only zone with a name is UTC.
[[nodiscard]] bool is_date(std::string_view text);
[[nodiscard]] bool is_timestamp(std::string_view text, bool has_zone);
[[nodiscard]] bool is_time(std::string_view text, bool has_zone);
[[nodiscard]] bool is_uuid(std::string_view text);

}  // namespace dlog::schema
