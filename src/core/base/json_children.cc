#include "base/json_children.h"

#include <algorithm>
#include <charconv>
#include <cstdint>

#include "base/ascii.h"
#include "base/utf8.h"

namespace dlog {

namespace {

constexpr std::string_view kControls = "\b\f\n\r\t";
constexpr std::string_view kControlLetters = "bfnrt";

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
    const std::string_view value = text.substr(0, json_value_size(text));
    text.remove_prefix(value.size());
    return value;
}

/// Consumes the four hex digits after \u.
char32_t take_utf16_unit(std::string_view& text) {
    const std::string_view digits = text.substr(0, 4);
    std::uint32_t unit = 0;
    std::from_chars(digits.begin(), digits.end(), unit, 16);
    text.remove_prefix(digits.size());
    return unit;
}

}  // namespace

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

std::string string_in(std::string_view quoted) {
    std::string_view rest = quoted.size() < 2 ? "" : quoted.substr(1, quoted.size() - 2);
    std::string text;
    while (true) {
        const std::size_t escape = rest.find('\\');
        text += rest.substr(0, escape);
        if (escape == rest.npos || escape + 1 == rest.size()) return text;
        const char letter = rest[escape + 1];
        rest.remove_prefix(escape + 2);
        if (letter != 'u') {
            text +=
                kControlLetters.contains(letter) ? kControls[kControlLetters.find(letter)] : letter;
            continue;
        }
        char32_t code = take_utf16_unit(rest);
        if (!is_character(code) && rest.starts_with("\\u")) {
            rest.remove_prefix(2);
            code = join_surrogates(code, take_utf16_unit(rest));
        }
        append_utf8(text, code);
    }
}

}  // namespace dlog
