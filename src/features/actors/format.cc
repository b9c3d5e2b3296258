#include "actors/format.h"

#include <utility>

#include "base/ascii.h"
#include "base/json.h"
#include "base/json_cursor.h"
#include "base/json_tree.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/text.h"

namespace dlog::actors {

std::optional<std::string> compact_json(std::string_view text) {
    if (!is_json_text(text)) return std::nullopt;
    std::string compact;
    while (!text.empty()) {
        const std::size_t size = text[0] == '"' ? json_value_size(text) : 1;
        if (text[0] == '"') {
            compact += json_string(string_in(text.substr(0, size)));
        } else if (!is_space(text[0])) {
            compact += text[0];
        }
        text.remove_prefix(size);
    }
    return compact;
}

Members::Members(std::string_view object) {
    const std::string compact = compact_json(object).value_or("");
    if (!compact.starts_with('{')) return;
    JsonChildren children(compact);
    while (const auto child = children.next()) {
        if (child->value != "null") values[string_in(child->key)] = child->value;
    }
}

std::string Members::json(std::string_view name, std::string_view otherwise) const {
    const auto found = values.find(name);
    return found == values.end() ? std::string(otherwise) : found->second;
}

std::string Members::text(std::string_view name) const {
    const std::string value = json(name);
    return value.starts_with('"') ? string_in(value) : value;
}

std::int64_t Members::number(std::string_view name) const {
    return parse_prefix<std::int64_t>(json(name));
}

std::expected<void, std::string> check_key(std::string_view key) {
    constexpr std::size_t kKeyBytesMax = 1024;
    if (key.empty() || key.size() > kKeyBytesMax || key.contains('\0') || !is_utf8(key))
        return unexpected("an actor's key must be 1 to 1024 bytes of UTF-8 without NUL");
    return {};
}

std::expected<std::string, std::string> message_value(std::string_view type,
                                                      std::string_view body) {
    const auto compact = compact_json(body);
    if (!compact) return unexpected("the message's body is not valid JSON");
    return json_object({{type, *compact}});
}

std::optional<Reply> parse_reply(std::string_view value) {
    Reply reply{.json = compact_json(value).value_or("")};
    JsonChildren children(reply.json);
    while (const auto child = children.next()) {
        if (child->key == R"("ok")") {
            reply.result = std::string(child->value);
            return reply;
        }
        if (child->key == R"("error")") {
            const Members error(child->value);
            reply.error_code = error.text("code");
            reply.error_message = error.text("message");
            return reply;
        }
    }
    return std::nullopt;
}

std::optional<ActorRow> parse_actor_row(std::string_view value) {
    const std::string compact = compact_json(value).value_or("");
    if (!compact.starts_with('{')) return std::nullopt;
    ActorRow row;
    std::string fields;
    JsonChildren children(compact);
    while (const auto child = children.next()) {
        const std::string name = string_in(child->key);
        if (name == "actor_version") row.version = parse_prefix<std::int64_t>(child->value, 1);
        if (name == "actor_runtime") row.runtime = Members(child->value);
        if (name.starts_with("actor_")) continue;
        if (!fields.empty()) fields += ',';
        fields.append(child->key).append(":").append(child->value);
    }
    row.fields = '{' + fields + '}';
    return row;
}

bool is_replayed_header(std::string_view name) {
    return name != kRequestHeader && name != "actor-reply-to" && name != "actor-error-code" &&
           name != "actor-error" && name != "actor-attempts";
}

}  // namespace dlog::actors
