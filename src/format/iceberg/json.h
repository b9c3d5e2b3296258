/// JSON texts, put together from those of their parts.
#pragma once

#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

#include "base/joined.h"
#include "base/json_text.h"

namespace dlog::iceberg {

[[nodiscard]] inline std::string json_string(std::string_view text) {
    std::string json;
    append_json_string(json, text);
    return json;
}

/// The values are JSON already.
[[nodiscard]] inline std::string json_object(
    std::initializer_list<std::pair<std::string_view, std::string_view>> members) {
    const auto member = [](const auto& each) {
        return (json_string(each.first) + ':').append(each.second);
    };
    return '{' + joined(members, ",", member) + '}';
}

template <class Items, class JsonOf>
[[nodiscard]] std::string json_array(const Items& items, JsonOf json_of) {
    return '[' + joined(items, ",", json_of) + ']';
}

}  // namespace dlog::iceberg
