#include "telemetry/engine/jaeger/attributes.h"

#include "base/parse_number.h"
#include "builtins/json_parts.h"
#include "wire/api/times.h"

namespace dlog::jaeger {

using builtins::JsonKind;

ValueKind value_kind(std::string_view json) {
    const JsonKind kind = builtins::kind_of(json);
    if (kind == JsonKind::kNull) return ValueKind::kNull;
    if (kind == JsonKind::kArray) return ValueKind::kArray;
    if (kind == JsonKind::kObject) return ValueKind::kObject;
    if (json == "true" || json == "false") return ValueKind::kBool;
    if (parse_as<std::int64_t>(json)) return ValueKind::kInteger;
    return api::parse_number(json) ? ValueKind::kDouble : ValueKind::kString;
}

std::string value_text(std::string_view json) {
    return builtins::as_text(json).value_or("");
}

std::vector<Attribute> attributes_in(std::string_view object) {
    std::vector<Attribute> attributes;
    if (builtins::kind_of(object) != JsonKind::kObject) return attributes;
    for (builtins::JsonChildren members(object); const auto member = members.next();) {
        attributes.push_back({builtins::string_in(member->key), member->value});
    }
    return attributes;
}

std::string_view member_json(std::string_view object, std::string_view key) {
    return builtins::member_of(object, key).value_or("");
}

std::string member_text(std::string_view object, std::string_view key) {
    return value_text(member_json(object, key));
}

std::int64_t event_time_ns(std::string_view event) {
    return api::parse_rfc3339_ns(member_text(event, "timestamp")).value_or(0);
}

}  // namespace dlog::jaeger
