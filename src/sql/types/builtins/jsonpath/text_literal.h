/// Parses JSONPath string literals (RFC 9535 §2.3.1.1).
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace dlog::jsonpath {

struct StringLiteral {
    std::string text;
    /// Number of bytes consumed, including the quotes. After an error, the offset of the error.
    std::size_t size = 0;
    /// The error message, or null if the literal is valid.
    const char* problem = nullptr;
};

/// `from` begins with the opening quote, ' or ".
[[nodiscard]] StringLiteral read_string_literal(std::string_view from);

}  // namespace dlog::jsonpath
