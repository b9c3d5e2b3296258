/// From the text of an expression to its tokens.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::promql {

struct Token {
    enum class Kind : std::uint8_t { kEnd, kError, kWord, kNumber, kDuration, kString, kSymbol };

    Kind kind = Kind::kEnd;
    std::size_t position = 0;
    /// As it is written.
    std::string_view text;
    /// A string without quotes and escapes, a word in lower case, or the message of an error.
    std::string value = {};
};

/// The last token is the end, or the first error. The parser reports that error only if it finds
/// none before it.
[[nodiscard]] std::vector<Token> tokenize(std::string_view text);

}  // namespace dlog::promql
