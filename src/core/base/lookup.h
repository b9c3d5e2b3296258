/// Lookups in maps of strings, such as settings and labels.
#pragma once

#include <string_view>

namespace dlog {

/// Returns a view of the value of `key`, or an empty string if the key is missing. The view is
/// valid until the entry changes.
[[nodiscard]] std::string_view value_or_empty(const auto& map, const auto& key) {
    const auto found = map.find(key);
    return found == map.end() ? std::string_view() : std::string_view(found->second);
}

}  // namespace dlog
