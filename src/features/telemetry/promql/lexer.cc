#include "telemetry/promql/lexer.h"

#include <algorithm>

#include "base/ascii.h"
#include "base/hex.h"
#include "base/text.h"
#include "telemetry/promql/text.h"

namespace dlog::promql {
namespace {

class Lexer {
  public:
    explicit Lexer(std::string_view text) : text_(text) {}

    Token next() {
        skip_whitespace();
        start_ = at_;
        if (at_ == text_.size()) return end();
        const char c = peek();
        if (c == '"' || c == '\'') return string(c);
        if (c == '`') return raw_string();
        if (is_letter(c) || c == '_' || (c == ':' && allows_colons())) return word();
        if (is_in_braces_) return symbol_in_braces();
        if (is_digit(c) || (c == '.' && is_digit(peek(1)))) return number();
        return symbol();
    }

  private:
    [[nodiscard]] char peek(std::size_t ahead = 0) const {
        return at_ + ahead < text_.size() ? text_[at_ + ahead] : '\0';
    }

    bool accept(std::string_view wanted) {
        if (!text_.substr(at_).starts_with(wanted)) return false;
        at_ += wanted.size();
        return true;
    }

    bool accept_one_of(std::string_view characters) {
        if (!characters.contains(peek())) return false;
        ++at_;
        return true;
    }

    /// Only metric names may contain colons.
    [[nodiscard]] bool allows_colons() const { return !is_in_braces_ && !is_in_brackets_; }

    [[nodiscard]] std::string_view taken() const { return text_.substr(start_, at_ - start_); }

    [[nodiscard]] Token token(Token::Kind kind, std::string value = {}) const {
        return {.kind = kind, .position = start_, .text = taken(), .value = std::move(value)};
    }

    [[nodiscard]] Token error(std::string message) const {
        return token(Token::Kind::kError, std::move(message));
    }

    /// Formats the next character like Go's %q: 'x'.
    [[nodiscard]] std::string shown_character() const { return quote_character(text_.substr(at_)); }

    void skip_whitespace() {
        while (true) {
            if (peek() == '#') at_ = std::min(text_.find_first_of("\r\n", at_), text_.size());
            if (!accept_one_of(" \t\r\n")) return;
        }
    }

    [[nodiscard]] Token end() const {
        if (is_in_braces_) return error("unexpected end of input inside braces");
        if (open_parentheses_ > 0) return error("unclosed left parenthesis");
        if (is_in_brackets_) return error("unclosed left bracket");
        return token(Token::Kind::kEnd);
    }

    Token word() {
        while (is_name_character(peek()) || (peek() == ':' && allows_colons())) ++at_;
        std::string lower = lower_ascii(taken());
        if (!is_in_braces_ && (lower == "inf" || lower == "nan"))
            return token(Token::Kind::kNumber);
        return token(Token::Kind::kWord, std::move(lower));
    }

    /// An underscore is allowed between two digits.
    void skip_digits(bool is_hex) {
        const auto counts = [&](char c) { return is_hex ? hex_value(c) >= 0 : is_digit(c); };
        while (counts(peek()) || (peek() == '_' && counts(peek(1)))) ++at_;
    }

    Token number() {
        const bool is_hex = accept("0x") || accept("0X");
        skip_digits(is_hex);
        if (!is_hex && accept(".") && is_digit(peek())) skip_digits(false);
        const std::size_t sign_size = peek(1) == '+' || peek(1) == '-' ? 1 : 0;
        if (!is_hex && lower_ascii(peek()) == 'e' && is_digit(peek(1 + sign_size))) {
            at_ += 1 + sign_size;
            skip_digits(false);
        }
        Token::Kind kind = Token::Kind::kNumber;
        while (accept_one_of("smhdwy")) {
            kind = Token::Kind::kDuration;
            while (is_digit(peek())) ++at_;
        }
        const bool lacks_unit = kind == Token::Kind::kDuration && is_digit(text_[at_ - 1]);
        if (lacks_unit || is_letter(peek()) || peek() == '_' || accept("."))
            return error("bad number or duration syntax: " + quote(taken()));
        return token(kind);
    }

    Token raw_string() {
        const std::size_t close = text_.find('`', at_ + 1);
        if (close == std::string_view::npos) return error("unterminated raw string");
        at_ = close + 1;
        if (!is_utf8(taken())) return error("invalid UTF-8 rune");
        return token(Token::Kind::kString,
                     std::string(text_.substr(start_ + 1, close - start_ - 1)));
    }

    Token string(char quote_mark) {
        std::string value;
        for (++at_; peek() != quote_mark;) {
            if (at_ == text_.size() || peek() == '\n') return error("unterminated quoted string");
            if (!accept("\\")) {
                value += text_[at_++];
                continue;
            }
            std::string_view rest = text_.substr(at_);
            const auto escaped = take_escape(rest, {&quote_mark, 1}, value);
            at_ = text_.size() - rest.size();
            if (!escaped) return error(escaped.error());
        }
        ++at_;
        if (!is_utf8(taken())) return error("invalid UTF-8 rune");
        return token(Token::Kind::kString, std::move(value));
    }

    Token symbol_in_braces() {
        if (accept("=~") || accept("!~") || accept("!=") || accept_one_of("=,"))
            return token(Token::Kind::kSymbol);
        if (accept("}")) {
            is_in_braces_ = false;
            return token(Token::Kind::kSymbol);
        }
        if (accept("!"))
            return error("unexpected character after '!' inside braces: " + shown_character());
        if (peek() == '{') return error("unexpected left brace '{'");
        return error("unexpected character inside braces: " + shown_character());
    }

    Token symbol() {
        if (accept("=~")) return error("unexpected character after '=': '~'");
        for (const std::string_view pair : {"==", "!=", "<=", ">=", "</", ">/"}) {
            if (accept(pair)) return token(Token::Kind::kSymbol);
        }
        if (accept("!")) return error("unexpected character after '!': " + shown_character());
        const char c = peek();
        if (!accept_one_of("+-*/%^=<>,@:(){[]"))
            return error("unexpected character: " + shown_character());
        if (c == '(') ++open_parentheses_;
        if (c == ')' && --open_parentheses_ < 0) return error("unexpected right parenthesis ')'");
        if (c == '{') is_in_braces_ = true;
        if (c == '[' && is_in_brackets_) return error("unexpected left bracket '['");
        if (c == ']' && !is_in_brackets_) return error("unexpected right bracket ']'");
        if (c == '[' || c == ']') is_in_brackets_ = c == '[';
        return token(Token::Kind::kSymbol);
    }

    const std::string_view text_;
    std::size_t start_ = 0;
    std::size_t at_ = 0;
    int open_parentheses_ = 0;
    bool is_in_braces_ = false;
    bool is_in_brackets_ = false;
};

}  // namespace

std::vector<Token> tokenize(std::string_view text) {
    Lexer lexer(text);
    std::vector<Token> tokens;
    do {
        tokens.push_back(lexer.next());
    } while (tokens.back().kind != Token::Kind::kEnd && tokens.back().kind != Token::Kind::kError);
    return tokens;
}

}  // namespace dlog::promql
