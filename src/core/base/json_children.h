/// Splits JSON text without building a tree. Results are views into the input. For invalid JSON
/// they are meaningless, but still in bounds.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace dlog {

struct JsonChild {
    std::string_view key;  ///< with its quotes; empty in an array
    std::string_view value;
};

/// Iterates over the elements of an array or the members of an object. A scalar has none.
class JsonChildren {
  public:
    explicit JsonChildren(std::string_view json);
    [[nodiscard]] std::optional<JsonChild> next();

  private:
    std::string_view rest_;
    bool is_object_ = false;
};

/// Returns the byte length of the JSON value that starts `text`: at least 1, unless it is empty.
[[nodiscard]] std::size_t json_value_size(std::string_view text);
/// Unquotes and unescapes a JSON string. A lone surrogate becomes U+FFFD.
[[nodiscard]] std::string string_in(std::string_view quoted);

}  // namespace dlog
