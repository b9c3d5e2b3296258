/// The words and signs of a query.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cypher/error.h"
#include "cypher/value.h"

namespace dlog::cypher {

[[nodiscard]] inline bool is_digit(char c) {
    return c >= '0' && c <= '9';
}

struct Token {
    enum class Kind : std::uint8_t {
        kEnd,
        kName,        ///< a word that may be a keyword
        kQuotedName,  ///< in backticks
        kNumber,      ///< `value`
        kBadNumber,   ///< digits with letters behind them
        kString,
        kParameter,  ///< without its $
        kSign,
    };
    Kind kind = Kind::kEnd;
    std::uint32_t at = 0;
    std::uint32_t end = 0;
    /// As written, or what is within quotes.
    std::string text = {};
    Value value = {};
    /// The number is 2^63, which fits in 64 bits only behind a minus.
    bool is_least_integer = false;
    /// For ( [ and {, the index of the token that closes it; 0 if there is none.
    std::uint32_t partner = 0;
};

/// The last one is kEnd.
[[nodiscard]] Result<std::vector<Token>> read_tokens(std::string_view text);

}  // namespace dlog::cypher
