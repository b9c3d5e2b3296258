/// A minimal SQL lexer, sufficient to split statements and to find the tokens that must be
/// rewritten for the SQL engine. `quotes.h` is the inverse for quoted tokens.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace dlog {

struct SqlToken {
    enum class Kind : std::uint8_t {
        kEnd,
        kWord,       ///< a keyword, unquoted identifier or number
        kName,       ///< a double-quoted identifier
        kString,     ///< a single-quoted or dollar-quoted string
        kParameter,  ///< $1
        kSign,       ///< one punctuation character
    };
    Kind kind = Kind::kEnd;
    /// The token's source text, including quotes.
    std::string_view text;

    /// Case-insensitive keyword match. `word` must be lowercase.
    [[nodiscard]] bool is(std::string_view word) const;
    [[nodiscard]] bool is_sign(char sign) const { return kind == Kind::kSign && text[0] == sign; }
    /// Returns the decoded value: quotes are removed, and unquoted words are lowercased. Other
    /// tokens are returned unchanged.
    [[nodiscard]] std::string value() const;
};

/// Skips whitespace and comments. An unterminated token extends to the end of the input.
class SqlLexer {
  public:
    explicit SqlLexer(std::string_view text) : text_(text) {}
    [[nodiscard]] SqlToken next();
    /// If the input ends inside a quote or comment, returns its delimiter (', ", $, or * for a
    /// comment); otherwise 0. Call it after `next`.
    [[nodiscard]] char open() const { return open_; }

  private:
    void skip_whitespace();
    void skip_comment();
    [[nodiscard]] std::size_t quoted_size(char quote, bool has_escapes);
    [[nodiscard]] std::size_t dollar_string_size();
    [[nodiscard]] SqlToken take(SqlToken::Kind kind, std::size_t size);

    std::string_view text_;
    char open_ = 0;
};

/// Splits the input at semicolons. Returns each statement verbatim and omits empty ones.
[[nodiscard]] std::vector<std::string_view> split_statements(std::string_view text);

}  // namespace dlog
