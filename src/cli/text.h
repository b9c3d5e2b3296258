/// Fits text into columns, for tables and `dlog top`.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/text.h"

namespace dlog::cli {

/// The width of printable text, in code points.
[[nodiscard]] std::size_t columns_of(std::string_view text);
/// The first `width` columns of the text.
[[nodiscard]] std::string clipped(std::string_view text, std::size_t width);

}  // namespace dlog::cli
