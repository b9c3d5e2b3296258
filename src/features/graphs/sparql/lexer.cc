#include "graphs/sparql/lexer.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/ascii.h"
#include "base/hex.h"
#include "base/result.h"
#include "base/utf8.h"
#include "graphs/sparql/characters.h"
#include "graphs/sparql/term.h"

namespace dlog::sparql {

namespace {

/// Every character beyond ASCII counts as a letter.
constexpr bool is_name_start(char c) {
    return is_letter(c) || static_cast<unsigned char>(c) > 127;
}
constexpr bool is_variable_part(char c) {
    return is_name_start(c) || is_digit(c) || c == '_';
}
constexpr bool is_name_part(char c) {
    return is_variable_part(c) || c == '-';
}

/// Longer punctuation comes first, so that `<=` is not read as `<`.
constexpr std::array<std::string_view, 26> kSigns = {
    "^^", "&&", "||", "!=", "<=", ">=", "(", ")", "{", "}", "[", "]", ".",
    ";",  ",",  "|",  "/",  "^",  "*",  "+", "-", "?", "!", "=", "<", ">"};

constexpr std::string_view kEscapedInNames = "_~.-!$&'()*+,;=/?#@%";

}  // namespace

bool Token::is_word(std::string_view word) const {
    return kind == TokenKind::kWord && equal_ignoring_case(text, word);
}

Result<Token> Lexer::next() {
    skip_whitespace();
    Token token{.at = at_, .end = at_};
    if (at_ == text_.size()) return token;
    DLOG_TRY(read(token));
    token.end = at_;
    return token;
}

void Lexer::skip_whitespace() {
    while (is_blank(peek()) || peek() == '#') {
        if (peek() == '#')
            at_ = std::min(text_.find_first_of("\r\n", at_), text_.size());
        else
            ++at_;
    }
}

Result<void> Lexer::read(Token& token) {
    const char c = peek();
    if (c == '<') {
        DLOG_TRY_ASSIGN(const bool is_iri, read_iri(token));
        return is_iri ? Result<void>() : read_sign(token);
    }
    if (c == '"' || c == '\'') return read_string(token);
    if (is_digit(c) || (c == '.' && is_digit(peek(1)))) {
        read_number(token);
        return {};
    }
    const std::size_t begin = at_;
    if ((c == '?' || c == '$') && is_variable_part(peek(1))) {
        ++at_;
        while (is_variable_part(peek())) ++at_;
        token.kind = TokenKind::kVariable;
        token.text = text_.substr(begin + 1, at_ - begin - 1);
        return {};
    }
    if (c == '_' && peek(1) == ':' && is_variable_part(peek(2))) {
        at_ = end_of_name(at_ + 2);
        token.kind = TokenKind::kBlank;
        token.text = text_.substr(begin + 2, at_ - begin - 2);
        return {};
    }
    if (c == '@' && is_letter(peek(1))) {
        ++at_;
        while (is_letter(peek()) || is_digit(peek()) || (peek() == '-' && peek(1) != '\0')) ++at_;
        token.kind = TokenKind::kTag;
        token.text = text_.substr(begin + 1, at_ - begin - 1);
        return {};
    }
    if (is_name_start(c) || c == ':') {
        read_word(token);
        return {};
    }
    return read_sign(token);
}

Result<bool> Lexer::read_iri(Token& token) {
    const std::size_t begin = at_;
    std::string iri;
    for (++at_; at_ < text_.size() && peek() != '>';) {
        const char c = peek();
        if (c == '\\' && (peek(1) == 'u' || peek(1) == 'U')) {
            ++at_;
            DLOG_TRY(read_escape(iri, true));
            continue;
        }
        if (!is_iri_text({&c, 1})) break;
        iri += c;
        ++at_;
    }
    if (peek() != '>') {
        at_ = begin;
        return false;
    }
    if (!is_iri_text(iri)) {
        return std::unexpected(Error{begin, "an escaped character is not allowed in an IRI"});
    }
    ++at_;
    token.kind = TokenKind::kIri;
    token.text = std::move(iri);
    return true;
}

Result<void> Lexer::read_string(Token& token) {
    const char quote = peek();
    const bool is_long = peek(1) == quote && peek(2) == quote;
    const std::string end(is_long ? 3 : 1, quote);
    const std::size_t begin = at_;
    token.kind = TokenKind::kString;
    at_ += end.size();
    while (!text_.substr(at_).starts_with(end)) {
        const char c = peek();
        if (c == '\0' || (!is_long && (c == '\n' || c == '\r'))) {
            return std::unexpected(Error{begin, "unterminated string"});
        }
        ++at_;
        if (c == '\\')
            DLOG_TRY(read_escape(token.text, false));
        else
            token.text += c;
    }
    at_ += end.size();
    return {};
}

Result<void> Lexer::read_escape(std::string& to, bool only_numbers) {
    const char c = peek();
    if (const char plain = schema::escaped_character(c); plain != 0 && !only_numbers) {
        to += plain;
        ++at_;
        return {};
    }
    const std::size_t digits = c == 'u' ? 4 : c == 'U' ? 8 : 0;
    std::uint32_t character = 0;
    for (std::size_t i = 1; i <= digits; ++i) {
        const int digit = hex_value(peek(i));
        if (digit < 0)
            return std::unexpected(Error{at_, "an escape needs 4 or 8 hexadecimal digits"});
        character = character << 4U | static_cast<std::uint32_t>(digit);
    }
    if (digits == 0 || character == 0 || !is_character(character)) {
        return std::unexpected(Error{at_, "invalid escape sequence"});
    }
    append_utf8(to, character);
    at_ += digits + 1;
    return {};
}

void Lexer::read_number(Token& token) {
    const std::size_t begin = at_;
    token.kind = TokenKind::kInteger;
    while (is_digit(peek())) ++at_;
    const auto exponent_at = [&](std::size_t ahead) {
        if (lower_ascii(peek(ahead)) != 'e') return false;
        const char sign = peek(ahead + 1);
        return is_digit(sign) || ((sign == '+' || sign == '-') && is_digit(peek(ahead + 2)));
    };
    if (peek() == '.' && (is_digit(peek(1)) || exponent_at(1))) {
        token.kind = TokenKind::kDecimal;
        ++at_;
        while (is_digit(peek())) ++at_;
    }
    if (exponent_at(0)) {
        token.kind = TokenKind::kDouble;
        at_ += 2;
        while (is_digit(peek())) ++at_;
    }
    token.text = text_.substr(begin, at_ - begin);
}

std::size_t Lexer::end_of_name(std::size_t from) const {
    std::size_t end = from;
    while (end < text_.size() && (is_name_part(text_[end]) || text_[end] == '.')) ++end;
    while (end > from && text_[end - 1] == '.') --end;
    return end;
}

void Lexer::read_word(Token& token) {
    const std::size_t begin = at_;
    const std::size_t end = end_of_name(begin);
    if (end < text_.size() && text_[end] == ':') {
        token.kind = TokenKind::kName;
        at_ = end + 1;
        token.text = text_.substr(begin, at_ - begin);
        read_local_name(token);
        return;
    }
    token.kind = TokenKind::kWord;
    while (is_variable_part(peek())) ++at_;
    token.text = text_.substr(begin, at_ - begin);
}

void Lexer::read_local_name(Token& token) {
    // Trailing dots are not part of the name.
    std::size_t kept_at = at_;
    std::size_t kept_size = token.text.size();
    if (peek() == '-' || peek() == '.') return;
    while (true) {
        const char c = peek();
        const bool is_percent = c == '%' && hex_value(peek(1)) >= 0 && hex_value(peek(2)) >= 0;
        const bool is_escape =
            c == '\\' && peek(1) != '\0' && kEscapedInNames.find(peek(1)) != std::string_view::npos;
        if (!is_name_part(c) && c != ':' && c != '.' && !is_percent && !is_escape) break;
        if (is_escape) ++at_;
        token.text += peek();
        ++at_;
        if (c == '.') continue;
        kept_at = at_;
        kept_size = token.text.size();
    }
    at_ = kept_at;
    token.text.resize(kept_size);
}

Result<void> Lexer::read_sign(Token& token) {
    for (const std::string_view sign : kSigns) {
        if (!text_.substr(at_).starts_with(sign)) continue;
        token.kind = TokenKind::kSign;
        token.text = sign;
        at_ += sign.size();
        return {};
    }
    return std::unexpected(Error{at_, "unexpected character"});
}

}  // namespace dlog::sparql
