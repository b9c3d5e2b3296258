/// Numbers as PostgreSQL writes them.
#pragma once

#include <compare>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace dlog::pgtypes {

/// `print_float` writes at most this many bytes and returns the end pointer. If `extra_digits` is
/// positive, it prints the shortest text that round-trips. Otherwise it rounds to the type's
/// guaranteed precision plus `extra_digits`.
inline constexpr std::size_t kFloatBytesMax = 40;
[[nodiscard]] char* print_float(char* at, float number, int extra_digits = 1);
[[nodiscard]] char* print_float(char* at, double number, int extra_digits = 1);

/// Appends a numeric in binary format: groups of four decimal digits, aligned on the point. Returns
/// false if `text` is not a decimal number.
[[nodiscard]] bool append_numeric(std::string& to, std::string_view text);
[[nodiscard]] std::optional<std::string> numeric_text(std::string_view bytes);
/// Compares what `append_numeric` has written. NaN is the greatest.
[[nodiscard]] std::strong_ordering compare_numerics(std::string_view one, std::string_view other);

}  // namespace dlog::pgtypes
