/// Reads JSONPath queries: syntax, and the types of functions (RFC 9535 §2.1, §2.4.3).
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>

#include "jsonpath/path.h"

namespace dlog::jsonpath {

/// In bytes.
inline constexpr std::size_t kPathBytesMost = 64 << 10;
/// Filters, brackets and functions within each other.
inline constexpr int kDepthMost = 64;
/// In the whole path, those of its filters included.
inline constexpr int kSegmentsMost = 1000;

struct Error {
    /// The byte of the path that cannot stand where it stands.
    std::size_t at = 0;
    std::string message;
};
template <class T>
using Result = std::expected<T, Error>;

/// `text` is UTF-8.
[[nodiscard]] Result<Query> parse(std::string_view text);

}  // namespace dlog::jsonpath
