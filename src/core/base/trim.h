/// Whitespace trimming.
#pragma once

#include <cstddef>
#include <string_view>

namespace dlog {

/// Returns `text` without leading and trailing characters from `blanks`.
[[nodiscard]] constexpr std::string_view trim(std::string_view text,
                                              std::string_view blanks = " \t\r\n") {
    const std::size_t first = text.find_first_not_of(blanks);
    if (first == std::string_view::npos) return {};
    return text.substr(first, text.find_last_not_of(blanks) - first + 1);
}

}  // namespace dlog
