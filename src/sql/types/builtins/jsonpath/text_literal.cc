#include "builtins/jsonpath/text_literal.h"

#include <cstdint>
#include <optional>

#include "base/parse_number.h"
#include "base/utf8.h"

namespace dlog::jsonpath {

namespace {

/// The four digits of \uXXXX.
std::optional<std::uint32_t> read_unit(std::string_view from) {
    if (from.size() < 4) return std::nullopt;
    return parse_as<std::uint32_t>(from.substr(0, 4), 16);
}

/// `from` starts after \u. Also consumes the second half of a surrogate pair.
const char* read_unicode(std::string_view from, StringLiteral& literal) {
    const auto unit = read_unit(from);
    if (!unit) return "\\u needs four hexadecimal digits";
    literal.size += 4;
    char32_t character = *unit;
    if (!is_character(character)) {
        const bool is_paired = from.substr(4).starts_with("\\u");
        const auto second = is_paired ? read_unit(from.substr(6)) : std::nullopt;
        character = join_surrogates(character, second.value_or(0));
        if (character == kNoCharacter) return "unpaired surrogate";
        literal.size += 6;
    }
    append_utf8(literal.text, character);
    return nullptr;
}

/// `from` starts after the backslash.
const char* read_escape(std::string_view from, char quote, StringLiteral& literal) {
    constexpr std::string_view kLetters = "bfnrt/\\";
    constexpr std::string_view kMeanings = "\b\f\n\r\t/\\";
    const char letter = from.empty() ? '\0' : from[0];
    if (letter == 'u') {
        ++literal.size;
        return read_unicode(from.substr(1), literal);
    }
    const std::size_t known = kLetters.find(letter);
    if (known == std::string_view::npos && letter != quote)
        return "\\ must be followed by b, f, n, r, t, u, /, \\ or the quote";
    literal.text += letter == quote ? quote : kMeanings[known];
    ++literal.size;
    return nullptr;
}

}  // namespace

StringLiteral read_string_literal(std::string_view from) {
    const char quote = from[0];
    StringLiteral literal{.size = 1};
    while (literal.size < from.size()) {
        const char c = from[literal.size];
        if (static_cast<unsigned char>(c) < 0x20) {
            literal.problem = "escape control characters in a string, as in \\n, \\t or \\u0001";
            return literal;
        }
        ++literal.size;
        if (c == quote) return literal;
        if (c != '\\') {
            literal.text += c;
        } else {
            literal.problem = read_escape(from.substr(literal.size), quote, literal);
            if (literal.problem != nullptr) return literal;
        }
    }
    literal.problem = "the string has no closing quote";
    return literal;
}

}  // namespace dlog::jsonpath
