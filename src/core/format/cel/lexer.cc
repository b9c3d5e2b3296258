#include "cel/lexer.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "base/utf8.h"

namespace dlog::cel {

namespace {

using TokenKind = Token::Kind;

Token cut_token(std::string_view& rest, TokenKind kind, std::size_t size,
                std::string content = {}) {
    const std::string_view text = rest.substr(0, size);
    rest.remove_prefix(text.size());
    return {.kind = kind, .text = text, .content = std::move(content)};
}

std::size_t end_of_run(std::string_view text, std::size_t at, bool (*belongs)(char)) {
    while (at < text.size() && belongs(text[at])) ++at;
    return at;
}

Token take_number(std::string_view& rest) {
    const auto byte = [&](std::size_t at) {
        return at < rest.size() ? lower_ascii(rest[at]) : '\0';
    };
    const bool is_hex = rest.starts_with("0x") && is_hex_digit(byte(2));
    const std::size_t whole =
        is_hex ? end_of_run(rest, 2, is_hex_digit) : end_of_run(rest, 0, is_digit);
    if (byte(whole) == 'u') return cut_token(rest, TokenKind::kUint, whole + 1);
    std::size_t end = whole;
    if (!is_hex && byte(end) == '.' && is_digit(byte(end + 1)))
        end = end_of_run(rest, end + 1, is_digit);
    const std::size_t exponent = end + (byte(end + 1) == '+' || byte(end + 1) == '-' ? 2 : 1);
    if (byte(end) == 'e' && is_digit(byte(exponent))) end = end_of_run(rest, exponent, is_digit);
    return cut_token(rest, end == whole ? TokenKind::kInt : TokenKind::kDouble, end);
}

/// Consumes the escape that follows a backslash. Returns false if it is invalid.
bool take_escape(std::string_view& text, bool is_bytes, std::string& content) {
    constexpr std::string_view kLetters = "abfnrtv\\?\"'`";
    constexpr std::string_view kMeanings = "\a\b\f\n\r\t\v\\?\"'`";
    if (text.empty()) return false;
    const char letter = text.front();
    const bool is_octal = letter >= '0' && letter <= '3';
    if (!is_octal) text.remove_prefix(1);
    if (const std::size_t at = kLetters.find(letter); at != kLetters.npos) {
        content += kMeanings[at];
        return true;
    }
    const bool is_unicode = lower_ascii(letter) == 'u' && !is_bytes;
    if (!is_octal && !is_unicode && lower_ascii(letter) != 'x') return false;
    const std::size_t digits = is_octal ? 3 : letter == 'u' ? 4 : letter == 'U' ? 8 : 2;
    const auto code = parse_as<std::uint32_t>(text.substr(0, digits), is_octal ? 8 : 16);
    if (text.size() < digits || !code || !is_character(*code)) return false;
    text.remove_prefix(digits);
    if (is_bytes) {
        content += static_cast<char>(*code);
    } else {
        append_utf8(content, *code);
    }
    return true;
}

/// `prefix` is the lowercase letters before the opening quote.
Token take_quoted(std::string_view& rest, std::string_view prefix) {
    const bool is_bytes = prefix.contains('b');
    std::string_view text = rest.substr(prefix.size());
    const bool is_triple = text.starts_with("'''") || text.starts_with(R"(""")");
    const std::string_view quote = text.substr(0, is_triple ? 3 : 1);
    text.remove_prefix(quote.size());
    std::string content;
    while (!text.starts_with(quote)) {
        if (text.empty() || (!is_triple && (text.front() == '\n' || text.front() == '\r')))
            return cut_token(rest, TokenKind::kInvalid, 1, "the quote is not closed");
        const char next = text.front();
        text.remove_prefix(1);
        if (next != '\\' || prefix.contains('r')) {
            content += next;
        } else if (!take_escape(text, is_bytes, content)) {
            return cut_token(rest, TokenKind::kInvalid, 1,
                             "the string has an invalid escape: write \\\\, or r'...'");
        }
    }
    const TokenKind kind = quote == "`" ? TokenKind::kQuotedName
                           : is_bytes   ? TokenKind::kBytes
                                        : TokenKind::kString;
    return cut_token(rest, kind, rest.size() - text.size() + quote.size(), std::move(content));
}

}  // namespace

Token take_token(std::string_view& rest) {
    while (true) {
        rest.remove_prefix(end_of_run(rest, 0, is_space));
        if (!rest.starts_with("//")) break;
        rest.remove_prefix(std::min(rest.find('\n'), rest.size()));
    }
    if (rest.empty()) return cut_token(rest, TokenKind::kEnd, 0);
    if (is_digit(rest[0]) || (rest[0] == '.' && rest.size() > 1 && is_digit(rest[1])))
        return take_number(rest);
    if (rest[0] == '`') return take_quoted(rest, "");
    const std::size_t word = end_of_run(rest, 0, is_name_character);
    if (word < rest.size() && (rest[word] == '"' || rest[word] == '\'')) {
        const std::string prefix = lower_ascii(rest.substr(0, word));
        if (prefix.empty() || prefix == "r" || prefix == "b" || prefix == "br")
            return take_quoted(rest, prefix);
    }
    if (word > 0) return cut_token(rest, TokenKind::kWord, word);
    for (const std::string_view pair : {"==", "!=", "<=", ">=", "&&", "||"}) {
        if (rest.starts_with(pair)) return cut_token(rest, TokenKind::kSign, 2);
    }
    return cut_token(rest, TokenKind::kSign, character_position(rest, 1));
}

}  // namespace dlog::cel
