#include "base/json_cursor.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "base/split.h"
#include "base/utf8.h"

namespace dlog {

namespace {

/// Returns the code unit of `\uXXXX` at the start of `text`, or kNoCharacter.
char32_t json_code_unit(std::string_view text) {
    if (text.size() < 6 || !text.starts_with("\\u")) return kNoCharacter;
    const auto unit = parse_as<std::uint16_t>(text.substr(2, 4), 16);
    return unit ? *unit : kNoCharacter;
}

/// Consumes an escape or a surrogate pair, and returns its code, which may be a lone surrogate. If
/// the escape is malformed, consumes nothing and returns kNoCharacter.
char32_t take_json_escape(std::string_view& text) {
    constexpr std::string_view kLetters = "\"\\/bfnrt";
    constexpr std::string_view kMeanings = "\"\\/\b\f\n\r\t";
    if (const std::size_t at = text.size() < 2 ? kLetters.npos : kLetters.find(text[1]);
        at != kLetters.npos) {
        text.remove_prefix(2);
        return static_cast<char32_t>(kMeanings[at]);
    }
    const char32_t unit = json_code_unit(text);
    if (unit == kNoCharacter) return unit;
    text.remove_prefix(6);
    if (is_character(unit)) return unit;
    const char32_t code = join_surrogates(unit, json_code_unit(text));
    if (code == kNoCharacter) return unit;
    text.remove_prefix(6);
    return code;
}

/// Returns the first quote, backslash, control character or byte beyond ASCII.
const char* skip_plain_text(const char* at, const char* end) {
    constexpr std::uint64_t kOnes = 0x0101010101010101;
    static_assert(std::endian::native == std::endian::little);
    for (std::uint64_t word = 0; end - at >= 8; at += 8) {
        std::memcpy(&word, at, 8);
        // Each term sets the high bit of such a byte. A borrow affects only later bytes.
        const std::uint64_t found = (word | (word - kOnes * 0x20) | ((word ^ kOnes * '"') - kOnes) |
                                     ((word ^ kOnes * '\\') - kOnes)) &
                                    kOnes * 0x80;
        if (found != 0) return at + std::countr_zero(found) / 8;
    }
    return std::find_if(
        at, end, [](unsigned char c) { return c < 0x20 || c >= 0x80 || c == '"' || c == '\\'; });
}

/// Returns the byte length of the JSON string at the start of `text`.
std::size_t quoted_size(std::string_view text) {
    for (std::size_t at = 1; at < text.size(); ++at) {
        if (text[at] == '"') return at + 1;
        if (text[at] == '\\') ++at;
    }
    return text.size();
}

/// Consumes a value and any preceding whitespace, commas and colons.
std::string_view take_json_value(std::string_view& text) {
    while (!text.empty() && (is_space(text[0]) || text[0] == ',' || text[0] == ':'))
        text.remove_prefix(1);
    if (text.starts_with(']') || text.starts_with('}')) return {};
    return take_front(text, json_value_size(text));
}

}  // namespace

std::string_view JsonCursor::take_string() {
    if (peek() != '"') return {};
    const char* const start = at_;
    has_escapes_ = false;
    for (++at_; (at_ = skip_plain_text(at_, end_)) != end_;) {
        if (skip_byte('"')) return {start, at_};
        std::string_view text = rest();
        const bool is_escape = *at_ == '\\';
        has_escapes_ |= is_escape;
        const char32_t code = is_escape ? take_json_escape(text) : take_character(text).code;
        const bool is_valid = is_character(code) && (is_escape || code >= 0x20);
        if (!is_valid && (strings_ == Strings::kStrict || text.begin() == at_)) return {};
        at_ = text.begin();
    }
    return {};
}

std::string_view JsonCursor::take_value(int depth_max) {
    const char first = peek();
    if (first == '"') return take_string();
    const char* const start = at_;
    const bool is_valid = first == '{' || first == '[' ? skip_container(depth_max)
                          : first == 't'               ? take("true")
                          : first == 'f'               ? take("false")
                          : first == 'n'               ? take("null")
                                                       : skip_number();
    return {start, is_valid ? at_ : start};
}

bool JsonCursor::skip_container(int depth_max) {
    is_too_deep_ = depth_max <= 0;
    return !is_too_deep_ &&
           take_children([&](std::string_view) { return !take_value(depth_max - 1).empty(); });
}

bool JsonCursor::skip_digits() {
    const char* const start = at_;
    at_ = std::find_if_not(at_, end_, [](char c) { return is_digit(c); });
    return at_ != start;
}

bool JsonCursor::skip_number() {
    skip_byte('-');
    if (!skip_byte('0') && !skip_digits()) return false;
    if (skip_byte('.') && !skip_digits()) return false;
    if (!skip_byte('e') && !skip_byte('E')) return true;
    if (!skip_byte('+')) skip_byte('-');
    return skip_digits();
}

std::size_t json_value_size(std::string_view text) {
    if (text.empty() || text[0] == '"') return quoted_size(text);
    if (text[0] != '[' && text[0] != '{')
        return std::min(text.find_first_of(",]} \t\r\n", 1), text.size());
    std::size_t depth = 0;
    for (std::size_t at = 0; at < text.size(); ++at) {
        const char c = text[at];
        if (c == '"') at += quoted_size(text.substr(at)) - 1;
        if (c == '[' || c == '{') ++depth;
        if ((c == ']' || c == '}') && --depth == 0) return at + 1;
    }
    return text.size();
}

JsonChildren::JsonChildren(std::string_view json) {
    while (!json.empty() && is_space(json[0])) json.remove_prefix(1);
    is_object_ = json.starts_with('{');
    if (is_object_ || json.starts_with('[')) rest_ = json.substr(1);
}

std::optional<JsonChild> JsonChildren::next() {
    JsonChild child;
    if (is_object_) child.key = take_json_value(rest_);
    child.value = take_json_value(rest_);
    if (child.value.empty()) return std::nullopt;
    return child;
}

std::size_t json_depth(std::string_view text) {
    std::size_t depth = 0;
    std::size_t deepest = 0;
    for (; !text.empty(); text.remove_prefix(text[0] == '"' ? quoted_size(text) : 1)) {
        if (text[0] == '[' || text[0] == '{') deepest = std::max(deepest, ++depth);
        if ((text[0] == ']' || text[0] == '}') && depth > 0) --depth;
    }
    return deepest;
}

std::string string_in(std::string_view quoted) {
    const std::string_view content = quoted.size() < 2 ? "" : quoted.substr(1, quoted.size() - 2);
    std::string text(content);
    if (content.contains('\\')) text.resize(unescape_json(content, text.data()).size());
    return text;
}

std::string_view unescape_json(std::string_view content, char* to) {
    std::string character;
    for (char* end = to;;) {
        const std::string_view plain = content.substr(0, content.find('\\'));
        end = std::ranges::copy(plain, end).out;
        content.remove_prefix(plain.size());
        if (content.empty()) return {to, end};
        const char32_t code = take_json_escape(content);
        character.clear();
        if (code == kNoCharacter)
            content.remove_prefix(1);
        else
            append_utf8(character, code);
        end = std::ranges::copy(character, end).out;
    }
}

}  // namespace dlog
