/// String splitting.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

namespace dlog {

/// Splits at each separator and keeps empty parts. An empty string yields no parts.
[[nodiscard]] inline std::vector<std::string_view> split_at(std::string_view text, char separator) {
    std::vector<std::string_view> parts;
    if (text.empty()) return parts;
    for (std::size_t end = text.find(separator); end != std::string_view::npos;
         end = text.find(separator)) {
        parts.push_back(text.substr(0, end));
        text.remove_prefix(end + 1);
    }
    parts.push_back(text);
    return parts;
}

/// Removes up to `size` characters from the start of `text`, and returns them.
inline std::string_view take_front(std::string_view& text, std::size_t size) {
    const std::string_view front = text.substr(0, size);
    text.remove_prefix(front.size());
    return front;
}

}  // namespace dlog
