/// The lexer for SPARQL and Turtle, which share most of their tokens (SPARQL §19.8, Turtle §6.5).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "graphs/sparql/error.h"

namespace dlog::sparql {

enum class TokenKind : std::uint8_t {
    kEnd,
    kWord,      ///< a keyword, a function name, `a` or `true`
    kName,      ///< a prefixed name: `foaf:name`, or just `foaf:`
    kIri,       ///< `<http://example.org/>`
    kVariable,  ///< `?x` or `$x`
    kBlank,     ///< `_:x`
    kString,
    kInteger,  ///< number tokens exclude the sign
    kDecimal,
    kDouble,
    kTag,   ///< `@en`, and `@prefix` in Turtle
    kSign,  ///< punctuation: `(`, `&&`, `^^` and so on
};

struct Token {
    TokenKind kind = TokenKind::kEnd;
    /// Byte offsets of the token's start and (exclusive) end.
    std::size_t at = 0;
    std::size_t end = 0;
    /// For strings and IRIs, the unescaped content. For variables, the name without `?` or `$`. For
    /// other tokens, the source text.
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

    /// Returns the next token, or kEnd at the end of the input.
    [[nodiscard]] Result<Token> next();

  private:
    [[nodiscard]] char peek(std::size_t ahead = 0) const {
        return at_ + ahead < text_.size() ? text_[at_ + ahead] : '\0';
    }
    void skip_whitespace();
    [[nodiscard]] Result<void> read(Token& token);
    /// Returns false if the `<` is a comparison operator rather than the start of an IRI.
    [[nodiscard]] Result<bool> read_iri(Token& token);
    [[nodiscard]] Result<void> read_string(Token& token);
    /// Reads the escape sequence after a backslash.
    [[nodiscard]] Result<void> read_escape(std::string& to, bool only_numbers);
    void read_number(Token& token);
    void read_word(Token& token);
    void read_local_name(Token& token);
    [[nodiscard]] Result<void> read_sign(Token& token);
    /// Returns the end of the name that starts at `from`. A name may contain dots but not end with
    /// one.
    [[nodiscard]] std::size_t end_of_name(std::size_t from) const;

    std::string_view text_;
    std::size_t at_ = 0;
};

}  // namespace dlog::sparql
