/// Words and signs of SPARQL and Turtle, which share most of them (SPARQL §19.8, Turtle §6.5).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "sparql/error.h"

namespace dlog::sparql {

enum class TokenKind : std::uint8_t {
    kEnd,
    kWord,      ///< a keyword, a function's name, `a` or `true`
    kName,      ///< with a prefix: `foaf:name`, or `foaf:` alone
    kIri,       ///< `<http://example.org/>`
    kVariable,  ///< `?x` or `$x`
    kBlank,     ///< `_:x`
    kString,
    kInteger,  ///< numbers have no sign
    kDecimal,
    kDouble,
    kTag,   ///< `@en`, and `@prefix` in Turtle
    kSign,  ///< `(`, `&&`, `^^` and so on
};

struct Token {
    TokenKind kind = TokenKind::kEnd;
    /// Where it begins, and the byte behind it.
    std::size_t at = 0;
    std::size_t end = 0;
    /// The text between quotes or angle brackets, with its escapes resolved. A variable's name is
    /// without its sign. Any other token is as it is written.
    std::string text = {};

    [[nodiscard]] bool is_sign(std::string_view sign) const {
        return kind == TokenKind::kSign && text == sign;
    }
    [[nodiscard]] bool is_word(std::string_view word) const;
    [[nodiscard]] bool is_number() const {
        return kind >= TokenKind::kInteger && kind <= TokenKind::kDouble;
    }
};

class Lexer {
  public:
    explicit Lexer(std::string_view text, std::size_t at = 0) : text_(text), at_(at) {}

    /// The next token; kEnd behind the last one.
    [[nodiscard]] Result<Token> next();

  private:
    [[nodiscard]] char peek(std::size_t ahead = 0) const {
        return at_ + ahead < text_.size() ? text_[at_ + ahead] : '\0';
    }
    void skip_blanks();
    [[nodiscard]] Result<void> read(Token& token);
    /// False if what begins with `<` is a comparison.
    [[nodiscard]] Result<bool> read_iri(Token& token);
    [[nodiscard]] Result<void> read_string(Token& token);
    /// Reads what stands behind a backslash.
    [[nodiscard]] Result<void> read_escape(std::string& to, bool only_numbers);
    void read_number(Token& token);
    void read_word(Token& token);
    void read_local_name(Token& token);
    [[nodiscard]] Result<void> read_sign(Token& token);
    /// The end of a run of letters, digits and so on from `from` on; dots only within.
    [[nodiscard]] std::size_t end_of_name(std::size_t from) const;

    std::string_view text_;
    std::size_t at_ = 0;
};

}  // namespace dlog::sparql
