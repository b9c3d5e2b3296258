/// Texts in quotes as JSONPath writes them (RFC 9535 §2.3.1.1).
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace dlog::jsonpath {

struct TextLiteral {
    std::string text;
    /// How many bytes it takes with its quotes; up to the problem if there is one.
    std::size_t size = 0;
    /// Why it is none, in words, or null.
    const char* problem = nullptr;
};

/// `from` begins with the opening quote, ' or ".
[[nodiscard]] TextLiteral read_text_literal(std::string_view from);

}  // namespace dlog::jsonpath
