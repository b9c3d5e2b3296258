#include "builtins/json_parts.h"

#include <algorithm>
#include <array>
#include <charconv>

#include "base/ascii.h"
#include "base/hex.h"
#include "base/parse_number.h"
#include "base/trim.h"
#include "base/utf8.h"

namespace dlog::builtins {
namespace {

constexpr std::string_view kEscaped = "\"\\\b\f\n\r\t";
constexpr std::string_view kEscapes = "\"\\bfnrt";

/// Returns the byte length of the JSON string at the start of `text`.
std::size_t string_size(std::string_view text) {
    for (std::size_t at = 1; at < text.size(); ++at) {
        if (text[at] == '"') return at + 1;
        if (text[at] == '\\') ++at;
    }
    return text.size();
}

/// Returns the byte length of the first JSON value: at least 1, unless `text` is empty.
std::size_t value_size(std::string_view text) {
    if (text.empty() || text[0] == '"') return string_size(text);
    if (text[0] != '[' && text[0] != '{')
        return std::min(text.find_first_of(",]} \t\r\n", 1), text.size());
    std::size_t depth = 0;
    for (std::size_t at = 0; at < text.size(); ++at) {
        const char c = text[at];
        if (c == '"') at += string_size(text.substr(at)) - 1;
        if (c == '[' || c == '{') ++depth;
        if ((c == ']' || c == '}') && --depth == 0) return at + 1;
    }
    return text.size();
}

/// Consumes a value and any preceding whitespace, commas and colons.
std::string_view take_value(std::string_view& text) {
    while (!text.empty() && (is_space(text[0]) || text[0] == ',' || text[0] == ':'))
        text.remove_prefix(1);
    if (text.starts_with(']') || text.starts_with('}')) return {};
    const std::string_view value = text.substr(0, value_size(text));
    text.remove_prefix(value.size());
    return value;
}

/// Consumes the four hex digits after \u.
char32_t take_unit(std::string_view& text) {
    const std::string_view digits = text.substr(0, 4);
    std::uint32_t unit = 0;
    std::from_chars(digits.begin(), digits.end(), unit, 16);
    text.remove_prefix(digits.size());
    return unit;
}

bool is_key(std::string_view quoted, std::string_view key) {
    if (quoted.contains('\\')) return string_in(quoted) == key;
    return quoted.size() == key.size() + 2 && quoted.substr(1, key.size()) == key;
}

}  // namespace

JsonKind kind_of(std::string_view json) {
    const auto first = std::ranges::find_if_not(json, is_space);
    switch (first == json.end() ? 'n' : *first) {
        case '{':
            return JsonKind::kObject;
        case '[':
            return JsonKind::kArray;
        case '"':
            return JsonKind::kString;
        case 't':
        case 'f':
            return JsonKind::kBoolean;
        case 'n':
            return JsonKind::kNull;
        default:
            return JsonKind::kNumber;
    }
}

std::string_view name_of(JsonKind kind) {
    constexpr std::array kNames = {"null", "string", "number", "boolean", "array", "object"};
    return kNames.at(static_cast<std::size_t>(kind));
}

JsonChildren::JsonChildren(std::string_view json)
    : rest_(is_scalar(kind_of(json)) ? "" : json.substr(json.find_first_of("[{") + 1)),
      is_object_(kind_of(json) == JsonKind::kObject) {}

std::optional<JsonChild> JsonChildren::next() {
    JsonChild child;
    if (is_object_) child.key = take_value(rest_);
    child.value = take_value(rest_);
    if (child.value.empty()) return std::nullopt;
    return child;
}

std::vector<JsonChild> children_of(std::string_view json) {
    std::vector<JsonChild> all;
    for (JsonChildren children(json); const auto child = children.next();) all.push_back(*child);
    return all;
}

std::size_t count_children(std::string_view json) {
    std::size_t count = 0;
    for (JsonChildren children(json); children.next();) ++count;
    return count;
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
            text += kEscapes.contains(letter) ? kEscaped[kEscapes.find(letter)] : letter;
            continue;
        }
        char32_t code = take_unit(rest);
        if (!is_character(code) && rest.starts_with("\\u")) {
            rest.remove_prefix(2);
            code = join_surrogates(code, take_unit(rest));
        }
        append_utf8(text, code);
    }
}

void append_string(std::string& to, std::string_view text) {
    to += '"';
    for (const char c : text) {
        const auto byte = static_cast<std::uint8_t>(c);
        if (byte >= ' ' && c != '"' && c != '\\')
            to += c;
        else if (kEscaped.contains(c))
            to.append({'\\', kEscapes[kEscaped.find(c)]});
        else
            to.append("\\u").append(hex(byte, 4));
    }
    to += '"';
}

std::optional<std::string> as_text(std::string_view json) {
    const JsonKind kind = kind_of(json);
    if (kind == JsonKind::kNull) return std::nullopt;
    return kind == JsonKind::kString ? string_in(trim(json)) : std::string(trim(json));
}

std::optional<std::int32_t> index_in(std::string_view step) {
    while (!step.empty() && is_space(step[0])) step.remove_prefix(1);
    if (step.starts_with('+')) step.remove_prefix(1);
    return parse_as<std::int32_t>(step);
}

std::optional<std::string_view> member_of(std::string_view json, std::string_view key) {
    if (kind_of(json) != JsonKind::kObject) return std::nullopt;
    std::optional<std::string_view> found;
    for (JsonChildren children(json); const auto child = children.next();)
        if (is_key(child->key, key)) found = child->value;
    return found;
}

std::optional<std::string_view> element_of(std::string_view json, std::int64_t index) {
    if (kind_of(json) != JsonKind::kArray) return std::nullopt;
    if (index < 0) index += static_cast<std::int64_t>(count_children(json));
    for (JsonChildren children(json); const auto child = children.next();)
        if (index-- == 0) return child->value;
    return std::nullopt;
}

std::optional<std::string_view> value_at(std::string_view json, std::span<const Step> path) {
    std::optional<std::string_view> value = trim(json);
    for (const Step& step : path) {
        if (!value || !step) return std::nullopt;
        const auto index = kind_of(*value) == JsonKind::kArray ? index_in(*step) : std::nullopt;
        value = index ? element_of(*value, *index) : member_of(*value, *step);
    }
    return value;
}

std::string without_nulls(std::string_view json) {
    std::string kept;
    std::size_t last_string = 0;  // in `kept`
    for (std::size_t at = 0; at < json.size(); ++at) {
        const char c = json[at];
        if (c == '"') {
            last_string = kept.size();
            kept += json.substr(at, string_size(json.substr(at)));
            at += kept.size() - last_string - 1;
        } else if (c == 'n' && kept.ends_with(':')) {
            kept.resize(std::min(last_string, kept.size()));
            at += 3;
        } else if (!is_space(c)) {
            // A removed member may have left a comma.
            if (c == ',' && (kept.ends_with(',') || kept.ends_with('{'))) continue;
            if (c == '}' && kept.ends_with(',')) kept.pop_back();
            kept += c;
        }
    }
    return kept;
}

}  // namespace dlog::builtins
