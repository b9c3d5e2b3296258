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
    /// One for each dimension, from the outermost on. An empty array has none.
    std::vector<std::int32_t> sizes;
    /// As many as the product of the sizes; the last dimension changes fastest.
    std::vector<std::optional<std::string>> elements;
};

/// Bounds before the braces, as in `[0:1]={a,b}`, are left out: all arrays here begin at 1.
[[nodiscard]] std::optional<Array> parse_array(std::string_view text, char delimiter = ',');
[[nodiscard]] std::string array_text(const Array& array, char delimiter = ',');

/// Puts it in quotes if it needs them.
void append_array_element(std::string& text, std::string_view element, char delimiter = ',');

}  // namespace dlog::pgtypes
