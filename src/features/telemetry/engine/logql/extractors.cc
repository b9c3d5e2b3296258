#include "telemetry/engine/logql/extractors.h"

#include <algorithm>
#include <cstddef>
#include <string>

#include "base/split.h"
#include "base/trim.h"
#include "builtins/json_parts.h"

namespace dlog::logql {

namespace {

using builtins::JsonKind;

/// Members nested more deeply are skipped.
constexpr int kDepthMax = 16;
constexpr std::string_view kWhitespace = " \t\r\n";

void add_members(std::string_view object, const std::string& prefix, int depth, bool keeps_arrays,
                 Line& line) {
    if (depth == kDepthMax || prefix.size() > Line::kNameBytesMax) return;
    for (builtins::JsonChildren members(object); const auto member = members.next();) {
        const std::string key = prefix + builtins::string_in(member->key);
        const JsonKind kind = builtins::kind_of(member->value);
        if (kind == JsonKind::kObject) {
            add_members(member->value, key + '_', depth + 1, keeps_arrays, line);
        } else if (kind != JsonKind::kArray || keeps_arrays) {
            line.extract(label_name_of(key), builtins::as_text(member->value).value_or(""));
        }
    }
}

/// Checks only the outer braces and the start of the first key, as Loki does.
bool looks_like_object(std::string_view text) {
    if (text.size() < 2 || !text.starts_with('{') || !text.ends_with('}')) return false;
    const char first = trim(text.substr(1))[0];
    return first == '"' || first == '}';
}

void extract_json(const Extractor& extractor, Line& line) {
    const std::string_view text = trim(line.text());
    const bool is_indexed = !extractor.fields.empty() && text.starts_with('[');
    if (!is_indexed && !looks_like_object(text)) {
        return line.fail("JSONParserErr", "the line is not a JSON object");
    }
    if (extractor.fields.empty()) return extract_members(text, false, line);
    for (const Extractor::Field& field : extractor.fields) {
        const auto value = builtins::value_at(text, field.path);
        if (value) line.extract(field.label, builtins::as_text(*value).value_or(""));
    }
}

/// An unterminated string consumes the rest of the line and yields no value.
std::string take_logfmt_value(std::string_view& text) {
    if (!text.starts_with('"'))
        return std::string(take_front(text, text.find_first_of(kWhitespace)));
    std::size_t end = 1;
    while (end < text.size() && text[end] != '"') end += text[end] == '\\' ? 2U : 1U;
    const bool is_closed = end < text.size();
    const std::string_view quoted = take_front(text, end + 1);
    return is_closed ? builtins::string_in(quoted) : std::string();
}

/// Tokens that are not `key=value` pairs are skipped.
void extract_logfmt(const Extractor& extractor, Line& line) {
    for (std::string_view text = trim(line.text()); !text.empty(); text = trim(text)) {
        const std::string_view key = take_front(text, text.find_first_of("= \t\r\n"));
        if (!text.starts_with('=')) continue;
        text.remove_prefix(1);
        const std::string value = take_logfmt_value(text);
        if (value.empty() || key.contains('"')) continue;
        if (extractor.fields.empty()) line.extract(label_name_of(key), value);
        for (const Extractor::Field& field : extractor.fields) {
            if (field.path[0] == key) line.extract(field.label, value);
        }
    }
}

}  // namespace

void extract(const Extractor& extractor, Line& line) {
    return extractor.is_json ? extract_json(extractor, line) : extract_logfmt(extractor, line);
}

void extract_members(std::string_view object, bool keeps_arrays, Line& line) {
    if (builtins::kind_of(object) == JsonKind::kObject)
        add_members(object, {}, 0, keeps_arrays, line);
}

}  // namespace dlog::logql
