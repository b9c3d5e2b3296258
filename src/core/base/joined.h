/// Joins lists into strings.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"

namespace dlog {

/// Joins `text_of(item)` for all items, with `between` as the separator.
template <class Items, class TextOf>
[[nodiscard]] std::string joined(const Items& items, std::string_view between, TextOf text_of) {
    std::string all;
    for (const auto& item : items) all.append(text_of(item)).append(between);
    if (!all.empty()) all.resize(all.size() - between.size());
    return all;
}

/// Joins strings: "a, b".
template <class Texts>
[[nodiscard]] std::string joined(const Texts& texts, std::string_view between = ", ") {
    return joined(texts, between, [](std::string_view text) { return text; });
}

/// Joins node ids: "1, 3".
[[nodiscard]] inline std::string joined(const std::vector<NodeId>& nodes,
                                        std::string_view between = ", ") {
    return joined(nodes, between, [](NodeId node) { return std::to_string(node.value); });
}

}  // namespace dlog
