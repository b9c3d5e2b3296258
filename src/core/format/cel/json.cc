#include "cel/json.h"

#include <cstdint>
#include <string>

#include "base/json_cursor.h"
#include "base/parse_number.h"

namespace dlog::cel {

namespace {

/// Returns the content of a valid string.
std::string_view json_content(std::string_view quoted, bool has_escapes, Evaluation& evaluation) {
    const std::string_view content(quoted.begin() + 1, quoted.end() - 1);
    if (!has_escapes) return content;
    char* const memory = evaluation.allocate<char>(content.size()).data();
    evaluation.charge(content.size() / 2);
    return unescape_json(content, memory);
}

Value json_failure(const JsonCursor& cursor, Evaluation& evaluation) {
    if (evaluation.is_exhausted()) return exhausted();
    if (cursor.is_too_deep()) return Value::error("the JSON is nested too deeply");
    return error_about("the JSON is invalid at byte ", std::to_string(cursor.position() + 1),
                       evaluation);
}

Value read_json_number(std::string_view text, Evaluation& evaluation) {
    if (const auto number = parse_as<std::int64_t>(text)) return Value::integer(*number);
    evaluation.charge(4 + text.size());
    if (const auto number = parse_as<std::uint64_t>(text)) return Value::unsigned_integer(*number);
    if (const auto number = parse_as<double>(text)) return Value::real(*number);
    return error_about("the number is out of range: ", text, evaluation);
}

Value read_json_container(std::string_view text, char opener, Evaluation& evaluation) {
    const auto elements = split_json(text, opener, evaluation);
    if (!elements) return elements.error();
    if (opener == '{') return Value::object(evaluation.keep(JsonObject(*elements)));
    const std::span<Value> values = evaluation.allocate<Value>(elements->size());
    for (std::size_t i = 0; i < values.size(); ++i) {
        values[i] = read_json((*elements)[i].text, evaluation);
        if (values[i].is_error()) return values[i];
    }
    return Value::list(values);
}

}  // namespace

std::expected<std::span<const JsonElement>, Value> split_json(std::string_view text, char opener,
                                                              Evaluation& evaluation) {
    if (!evaluation.charge_bytes(2 * text.size())) return std::unexpected(exhausted());
    JsonCursor cursor(text);
    if (cursor.peek() != opener) {
        return std::unexpected(error_about(
            opener == '{' ? "not a JSON object: " : "not a JSON array: ", text, evaluation));
    }
    Growing<JsonElement> elements;
    const bool is_valid = cursor.take_children([&](std::string_view key) {
        JsonElement element;
        if (!key.empty()) element.name = json_content(key, cursor.has_escapes(), evaluation);
        element.text = cursor.take_value(kJsonDepthMax - 1);
        if (element.text.empty() || !evaluation.charge(1)) return false;
        elements.push(element, evaluation);
        return true;
    });
    if (!is_valid || !cursor.is_at_end()) return std::unexpected(json_failure(cursor, evaluation));
    return elements.all();
}

Value read_json(std::string_view text, Evaluation& evaluation) {
    if (!evaluation.charge_bytes(text.size())) return exhausted();
    switch (text.front()) {
        case '{':
        case '[':
            return read_json_container(text, text.front(), evaluation);
        case '"':
            return Value::string(json_content(text, text.contains('\\'), evaluation));
        case 't':
        case 'f':
            return Value::boolean(text.front() == 't');
        case 'n':
            return {};
        default:
            return read_json_number(text, evaluation).in(Value::Form::kLenient);
    }
}

Value Value::json(std::string_view text, Evaluation& evaluation) {
    JsonCursor cursor(text);
    const char first = cursor.peek();
    if (first == '{' || first == '[') return read_json_container(text, first, evaluation);
    if (!evaluation.charge_bytes(2 * text.size())) return exhausted();
    const std::string_view scalar = cursor.take_value(0);
    if (scalar.empty() || !cursor.is_at_end()) return json_failure(cursor, evaluation);
    return read_json(scalar, evaluation);
}

std::expected<std::string_view, Value> JsonObject::text_of(std::string_view key,
                                                           Evaluation& evaluation) const {
    if (!evaluation.charge_bytes(members_.size() * (2 + key.size() / 16)))
        return std::unexpected(exhausted());
    std::string_view text;
    for (const JsonElement& member : members_) {
        if (member.name != key) continue;
        if (!text.empty())
            return std::unexpected(error_about("a JSON member is repeated: ", key, evaluation));
        text = member.text;
    }
    return text;
}

bool JsonObject::find(std::string_view key, Value& found, Evaluation& evaluation) const {
    const auto text = text_of(key, evaluation);
    if (text && text->empty()) return false;
    found = text ? read_json(*text, evaluation) : text.error();
    return true;
}

Value JsonObject::keys(Evaluation& evaluation) const {
    const std::span<Value> keys = evaluation.allocate<Value>(members_.size());
    for (std::size_t i = 0; i < keys.size(); ++i) keys[i] = Value::string(members_[i].name);
    return Value::list(keys);
}

}  // namespace dlog::cel
