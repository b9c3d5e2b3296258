#include "base/sql_literal.h"

#include <algorithm>
#include <cstdint>

#include "base/ascii.h"
#include "base/hex.h"
#include "base/text.h"
#include "base/utf8.h"

namespace dlog {
namespace {

/// Returns the position after the closing quote, or nothing if there is none. Calls `each` with
/// the pieces of the content, which doubled quotes and line continuations separate.
template <class Each>
std::optional<std::size_t> scan_quoted(std::string_view text, bool has_escapes, const Each& each) {
    std::size_t start = *opening_quote(text) + 1;
    const char quote = text[start - 1];
    for (std::size_t at = start; at < text.size(); ++at) {
        if (has_escapes && text[at] == '\\') {
            ++at;
        } else if (text[at] == quote) {
            const std::size_t next = quote == '"' ? at + 1 : skip_line_space(text, at + 1);
            const bool has_quote = next < text.size() && text[next] == quote;
            const bool is_doubled = has_quote && next == at + 1;
            const bool is_continued =
                has_quote && text.substr(at, next - at).find_first_of("\n\r") != text.npos;
            each(text.substr(start, at - start + (is_doubled ? 1 : 0)));
            if (!is_doubled && !is_continued) return at + 1;
            at = next;
            start = next + 1;
        }
    }
    each(text.substr(start));
    return std::nullopt;
}

/// The position after `UESCAPE 'c'` if that follows `end`, otherwise `end`.
std::size_t skip_uescape(std::string_view text, std::size_t end) {
    constexpr std::string_view kWord = "uescape";
    std::size_t at = skip_line_space(text, end);
    if (!equal_ignoring_case(text.substr(at, kWord.size()), kWord)) return end;
    at = skip_line_space(text, at + kWord.size());
    const std::string_view sign = text.substr(at, 3);
    return sign.size() == 3 && sign[0] == '\'' && sign[1] != '\'' && sign[2] == '\'' ? at + 3 : end;
}

/// Decodes the escapes of E'...' and U&'...'.
class EscapeDecoder {
  public:
    void add_c_style(std::string_view text) {
        constexpr std::string_view kLetters = "bfnrt";
        constexpr std::string_view kMeanings = "\b\f\n\r\t";
        for (rest_ = text; !rest_.empty();) {
            if (!take('\\') || rest_.empty()) {
                copy_byte();
            } else if (take('u')) {
                add_code(take_digits(16, 4, 4));
            } else if (take('U')) {
                add_code(take_digits(16, 8, 8));
            } else if (take('x')) {
                add_byte(static_cast<char>(take_digits(16, 1, 2).value_or('x')));
            } else if (const auto octal = take_digits(8, 1, 3)) {
                add_byte(static_cast<char>(*octal));
            } else {
                const std::size_t letter = kLetters.find(rest_[0]);
                add_byte(letter == kLetters.npos ? rest_[0] : kMeanings[letter]);
                rest_.remove_prefix(1);
            }
        }
    }

    void add_unicode(std::string_view text, char escape) {
        if (hex_value(escape) >= 0 || is_space(escape) || escape == '+' || escape == '"')
            is_valid_ = false;
        for (rest_ = text; !rest_.empty();) {
            if (!take(escape) || rest_.starts_with(escape))
                copy_byte();
            else
                add_code(take('+') ? take_digits(16, 6, 6) : take_digits(16, 4, 4));
        }
    }

    [[nodiscard]] std::optional<std::string> result() const {
        if (!is_valid_ || surrogate_ || value_.contains('\0') || !is_utf8(value_))
            return std::nullopt;
        return value_;
    }

  private:
    bool take(char c) {
        if (!rest_.starts_with(c)) return false;
        rest_.remove_prefix(1);
        return true;
    }

    std::optional<char32_t> take_digits(int base, std::size_t count_min, std::size_t count_max) {
        char32_t number = 0;
        std::size_t count = 0;
        for (; count < std::min(count_max, rest_.size()); ++count) {
            const int digit = hex_value(rest_[count]);
            if (digit < 0 || digit >= base) break;
            number = number * static_cast<char32_t>(base) + static_cast<char32_t>(digit);
        }
        if (count < count_min) return std::nullopt;
        rest_.remove_prefix(count);
        return number;
    }

    void copy_byte() {
        if (rest_.empty()) return;
        add_byte(rest_[0]);
        rest_.remove_prefix(1);
    }

    void add_byte(char byte) {
        if (surrogate_) is_valid_ = false;
        value_ += byte;
    }

    void add_code(std::optional<char32_t> digits) {
        char32_t code = digits.value_or(kNoCharacter);
        if (!surrogate_ && !is_character(code)) {
            surrogate_ = code;
            return;
        }
        if (surrogate_) code = join_surrogates(*surrogate_, code);
        surrogate_.reset();
        if (!is_character(code)) is_valid_ = false;
        append_utf8(value_, code);
    }

    std::string_view rest_;
    std::string value_;
    /// A decoded UTF-16 high surrogate, which is valid only if a low surrogate follows.
    std::optional<char32_t> surrogate_;
    bool is_valid_ = true;
};

/// Strips the delimiters from `$$text$$` or `$tag$text$tag$`.
std::string without_dollars(std::string_view text) {
    const std::size_t tag = text.find('$', 1) + 1;
    text.remove_prefix(tag);
    if (text.size() >= tag) text.remove_suffix(tag);
    return std::string(text);
}

}  // namespace

std::size_t skip_line_space(std::string_view text, std::size_t at) {
    while (at < text.size()) {
        const std::string_view rest = text.substr(at);
        const std::size_t size = is_space(rest[0])        ? 1
                                 : rest.starts_with("--") ? rest.find_first_of("\n\r")
                                                          : unicode_space_size(rest);
        if (size == 0) break;
        at += std::min(size, rest.size());
    }
    return at;
}

std::optional<std::size_t> opening_quote(std::string_view text) {
    const char first = lower_ascii(text[0]);
    const std::string_view rest = text.substr(1);
    if (first == '\'' || first == '"') return 0;
    if (first == 'e' && rest.starts_with('\'')) return 1;
    if (first == 'u' && (rest.starts_with("&'") || rest.starts_with("&\""))) return 2;
    return std::nullopt;
}

std::optional<std::size_t> quoted_literal_size(std::string_view text, bool has_escapes) {
    const auto end = scan_quoted(text, has_escapes, [](std::string_view /*piece*/) {});
    return end && lower_ascii(text[0]) == 'u' ? skip_uescape(text, *end) : end;
}

std::optional<std::string> decode_literal(std::string_view text) {
    const char prefix = lower_ascii(text[0]);
    if (prefix == '$') return without_dollars(text);
    EscapeDecoder decoder;
    if (prefix == 'e') {
        scan_quoted(text, true, [&](std::string_view piece) { decoder.add_c_style(piece); });
        return decoder.result();
    }
    std::string content;
    const auto end = scan_quoted(text, false, [&](std::string_view piece) { content += piece; });
    if (prefix != 'u') return content;
    const bool has_uescape = end && *end < text.size();
    decoder.add_unicode(content, has_uescape ? text[text.size() - 2] : '\\');
    return decoder.result();
}

std::size_t unicode_space_size(std::string_view text) {
    if (text.empty() || static_cast<std::uint8_t>(text[0]) < 0xc2) return 0;
    const auto [bytes, code] = take_character(text);
    const bool is_space = code == 0xa0 || (code >= 0x2000 && code <= 0x200b) || code == 0x202f ||
                          code == 0x205f || code == 0x2060 || code == 0x3000 || code == 0xfeff;
    return is_space ? bytes.size() : 0;
}

}  // namespace dlog
