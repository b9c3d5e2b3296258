/// Numbers as PostgreSQL writes them.
#pragma once

#include <compare>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace dlog::pgtypes {

/// Writes at most kFloatBytesMax to `at`, and returns the end. With `extra_digits` above 0 it is
/// the shortest text that reads back as the same number. Otherwise it is rounded, to so many digits
/// more than the type surely has.
inline constexpr std::size_t kFloatBytesMax = 40;
[[nodiscard]] char* print_float(char* at, float number, int extra_digits = 1);
[[nodiscard]] char* print_float(char* at, double number, int extra_digits = 1);

/// A numeric in binary: groups of four decimal digits around the point. Returns false if `text` is
/// no decimal number.
[[nodiscard]] bool append_numeric(std::string& to, std::string_view text);
[[nodiscard]] std::optional<std::string> numeric_text(std::string_view bytes);
/// Compares what `append_numeric` has written. NaN is the greatest.
[[nodiscard]] std::strong_ordering compare_numerics(std::string_view one, std::string_view other);

}  // namespace dlog::pgtypes
