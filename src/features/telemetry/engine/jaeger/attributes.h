/// Reads the attributes of spans, resources, events and links, which `dlog_traces` stores as JSON.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::jaeger {

enum class ValueKind : std::uint8_t { kNull, kString, kBool, kInteger, kDouble, kArray, kObject };

/// A value that starts like a number but is not a finite number counts as a string.
[[nodiscard]] ValueKind value_kind(std::string_view json);
/// Returns a string unquoted, null as an empty string, and any other value as its JSON.
[[nodiscard]] std::string value_text(std::string_view json);

struct Attribute {
    std::string key;
    std::string_view json;
};

/// Returns the members of a JSON object, or an empty list for any other value.
[[nodiscard]] std::vector<Attribute> attributes_in(std::string_view object);
/// Returns the JSON of a member; empty if the member is absent.
[[nodiscard]] std::string_view member_json(std::string_view object, std::string_view key);
/// Returns the `value_text` of a member; empty if the member is absent.
[[nodiscard]] std::string member_text(std::string_view object, std::string_view key);
/// The time of an event in nanoseconds since 1970; 0 if it has none.
[[nodiscard]] std::int64_t event_time_ns(std::string_view event);

}  // namespace dlog::jaeger
