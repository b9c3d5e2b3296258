/// The Cypher lexer and its tokens.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "graphs/cypher/error.h"
#include "graphs/cypher/value.h"

namespace dlog::cypher {

struct Token {
    enum class Kind : std::uint8_t {
        kEnd,
        kName,        ///< an identifier or keyword
        kQuotedName,  ///< in backticks
        kNumber,      ///< the number is in `value`
        kBadNumber,   ///< digits followed by letters
        kString,
        kParameter,  ///< without its $
        kSign,
    };
    Kind kind = Kind::kEnd;
    std::uint32_t at = 0;
    std::uint32_t end = 0;
    /// The source text, or the content of a quoted token.
    std::string text = {};
    Value value = {};
    /// The number is 2^63, which fits in 64 bits only when negated.
    bool is_least_integer = false;
    /// For ( [ and {, the index of the token that closes it; 0 if there is none.
    std::uint32_t partner = 0;
};

/// Tokenizes a query. The last token is always kEnd.
[[nodiscard]] Result<std::vector<Token>> read_tokens(std::string_view text);

}  // namespace dlog::cypher
