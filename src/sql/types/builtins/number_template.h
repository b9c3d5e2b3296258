/// `to_char` of numbers, and `to_number` (PostgreSQL 15 §9.8, table 9.28).
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "builtins/result.h"

namespace dlog::builtins {

/// `number` is decimal text, "NaN", "Infinity" or "-Infinity". For a float, `digits` is its number
/// of significant digits, which limits the fractional digits shown.
[[nodiscard]] Result<std::string> format_number(std::string_view number, std::string_view pattern,
                                                std::optional<std::size_t> digits = std::nullopt);

/// Returns decimal text.
[[nodiscard]] Result<std::string> parse_number(std::string_view text, std::string_view pattern);

}  // namespace dlog::builtins
