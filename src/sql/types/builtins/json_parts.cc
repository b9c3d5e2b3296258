#include "builtins/json_parts.h"

#include <algorithm>
#include <array>
#include <charconv>

#include "base/ascii.h"
#include "base/hex.h"
#include "base/json_text.h"
#include "base/parse_number.h"
#include "base/trim.h"

namespace dlog::builtins {
namespace {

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

void append_string(std::string& to, std::string_view text) {
    append_json_string(to, text, kHexDigits);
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
            kept += json.substr(at, json_value_size(json.substr(at)));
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
