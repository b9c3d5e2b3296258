/// JSON output for `--json` and HTTP. Every function returns a complete JSON value.
#pragma once

#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/joined.h"

namespace dlog {

/// Returns a quoted JSON string, escaped by `append_json_text`.
[[nodiscard]] std::string json_string(std::string_view text);
/// Returns a JSON string, or {"hex":"00ff"} if the bytes are not UTF-8, or null if absent.
[[nodiscard]] std::string json_bytes(const std::optional<ByteView>& bytes);
[[nodiscard]] std::string json_bool(bool value);
[[nodiscard]] std::string json_array(const std::vector<std::string>& values);
/// An array of the values that `json_of` returns for the items.
template <class Items, class JsonOf>
[[nodiscard]] std::string json_array(const Items& items, JsonOf json_of) {
    return '[' + joined(items, ",", json_of) + ']';
}
/// An object of names and values. The values must be JSON already.
[[nodiscard]] std::string json_object(
    std::initializer_list<std::pair<std::string_view, std::string>> members);

}  // namespace dlog
