/// Parses JSONPath queries and type-checks their function calls (RFC 9535 §2.1, §2.4.3).
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>

#include "builtins/jsonpath/path.h"

namespace dlog::jsonpath {

/// Maximum length of a path, in bytes.
inline constexpr std::size_t kPathBytesMax = 64 << 10;
/// Maximum nesting depth of filters, parentheses and function calls.
inline constexpr int kDepthMax = 64;
/// Maximum number of segments in a path, including those in its filters.
inline constexpr int kSegmentsMax = 1000;

struct Error {
    /// Byte offset of the error in the path.
    std::size_t at = 0;
    std::string message;
};
template <class T>
using Result = std::expected<T, Error>;

/// `text` is UTF-8.
[[nodiscard]] Result<Query> parse(std::string_view text);

}  // namespace dlog::jsonpath
