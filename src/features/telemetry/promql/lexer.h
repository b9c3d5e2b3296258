/// Tokenizes a PromQL expression.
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
    /// The token's source text.
    std::string_view text;
    /// An unquoted and unescaped string, a lowercase word, or an error message.
    std::string value = {};
};

/// The last token is kEnd or the first error. The parser reports that error only if it finds no
/// earlier one.
[[nodiscard]] std::vector<Token> tokenize(std::string_view text);

}  // namespace dlog::promql
