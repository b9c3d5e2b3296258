#include "sasl/json.h"

#include "base/json.h"
#include "base/json_cursor.h"
#include "base/json_tree.h"
#include "base/parse_number.h"

namespace dlog::sasl {

namespace {

/// Returns null if `path` does not exist.
const JsonValue* find(const JsonValue& object, std::string_view path) {
    if (const JsonValue* const found = object.find(path)) return found;
    const std::size_t dot = path.find('.');
    const JsonValue* const outer = dot == path.npos ? nullptr : object.find(path.substr(0, dot));
    return outer == nullptr ? nullptr : find(*outer, path.substr(dot + 1));
}

/// Also returns null if the value is of another kind.
const JsonValue* find(const JsonValue& object, std::string_view path, JsonValue::Kind kind) {
    const JsonValue* const found = find(object, path);
    return found != nullptr && found->is(kind) ? found : nullptr;
}

}  // namespace

std::optional<Json> Json::parse(std::string_view text) {
    if (text.size() > kBytesMax) return std::nullopt;
    auto parsed =
        parse_json(text, {.duplicates = JsonOptions::Duplicates::kKeepLast, .values_max = 250'000});
    if (!parsed || !parsed->is(JsonValue::Kind::kObject)) return std::nullopt;
    return Json(std::make_shared<const JsonValue>(*std::move(parsed)));
}

bool Json::has(std::string_view path) const {
    return find(*object_, path) != nullptr;
}

bool Json::is_null(std::string_view path) const {
    const JsonValue* const found = find(*object_, path);
    return found == nullptr || found->is(JsonValue::Kind::kNull);
}

std::optional<std::size_t> Json::length(std::string_view path) const {
    const JsonValue* const found = find(*object_, path, JsonValue::Kind::kArray);
    return found ? std::optional(found->children.size()) : std::nullopt;
}

std::optional<std::string> Json::text(std::string_view path) const {
    const JsonValue* const found = find(*object_, path, JsonValue::Kind::kString);
    return found ? std::optional(found->text) : std::nullopt;
}

std::optional<double> Json::number(std::string_view path) const {
    const JsonValue* const found = find(*object_, path, JsonValue::Kind::kNumber);
    return found ? std::optional(parse_prefix<double>(found->text)) : std::nullopt;
}

std::optional<std::vector<std::string>> Json::texts(std::string_view path) const {
    if (const auto single = text(path)) return std::vector{*single};
    const JsonValue* const found = find(*object_, path, JsonValue::Kind::kArray);
    if (found == nullptr) return std::nullopt;
    std::vector<std::string> texts;
    for (const JsonValue& one : found->children) {
        if (!one.is(JsonValue::Kind::kString)) return std::nullopt;
        texts.push_back(one.text);
    }
    return texts;
}

std::vector<Json> Json::objects(std::string_view path) const {
    std::vector<Json> objects;
    const JsonValue* const found = find(*object_, path, JsonValue::Kind::kArray);
    if (found == nullptr) return objects;
    for (const JsonValue& one : found->children) {
        if (one.is(JsonValue::Kind::kObject)) objects.push_back(Json({object_, &one}));
    }
    return objects;
}

std::vector<std::string> Json::members() const {
    constexpr std::size_t kDepthMax = 16;
    std::vector<std::string> members;
    for (const JsonValue& member : object_->children) {
        std::string text = json_string(member.name) + ':';
        append_json(text, member, MemberOrder::kSorted);
        if (json_depth(text) <= kDepthMax) members.push_back(std::move(text));
    }
    return members;
}

}  // namespace dlog::sasl
