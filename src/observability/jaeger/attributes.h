/// The attributes of spans, resources, events and links, which the table has as JSON.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::jaeger {

enum class ValueKind : std::uint8_t { kNull, kString, kBool, kInteger, kDouble, kArray, kObject };

/// If a value begins like a number but is no finite one, it counts as a string.
[[nodiscard]] ValueKind value_kind(std::string_view json);
/// A string without its quotes, nothing for null, and any other value as its JSON.
[[nodiscard]] std::string value_text(std::string_view json);

struct Attribute {
    std::string key;
    std::string_view json;
};

/// The members of an object. Any other value has none.
[[nodiscard]] std::vector<Attribute> attributes_in(std::string_view object);
/// The JSON of a member; empty if there is none.
[[nodiscard]] std::string_view member_json(std::string_view object, std::string_view key);
/// The `value_text` of a member; empty if there is none.
[[nodiscard]] std::string member_text(std::string_view object, std::string_view key);
/// The time of an event in nanoseconds since 1970; 0 if it has none.
[[nodiscard]] std::int64_t event_time_ns(std::string_view event);

}  // namespace dlog::jaeger
