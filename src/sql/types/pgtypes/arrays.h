/// Arrays as PostgreSQL writes them: `{1,2,NULL,"a, b"}` (its documentation, chapter 8.15.6).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::pgtypes {

inline constexpr std::size_t kDimensionsMax = 6;

struct Array {
    /// The length of each dimension, outermost first. An empty array has no dimensions.
    std::vector<std::int32_t> sizes;
    /// The elements in row-major order. Their count is the product of `sizes`.
    std::vector<std::optional<std::string>> elements;
};

/// Explicit bounds, as in `[0:1]={a,b}`, are ignored: all arrays are 1-based.
[[nodiscard]] std::optional<Array> parse_array(std::string_view text, char delimiter = ',');
[[nodiscard]] std::string array_text(const Array& array, char delimiter = ',');

/// Appends the element, quoting it if necessary.
void append_array_element(std::string& text, std::string_view element, char delimiter = ',');

}  // namespace dlog::pgtypes
