/// Appends JSON values for telemetry records.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace dlog::telemetry {

/// Appends a JSON string. Invalid UTF-8 becomes U+FFFD.
void append_text(std::string& out, std::string_view text);
/// Appends bytes as a quoted hex string.
void append_hex(std::string& out, std::string_view bytes);
/// Appends a quoted RFC 3339 timestamp with 3, 6 or 9 fractional digits, as needed.
void append_time(std::string& out, std::uint64_t unix_ns);
/// Appends the shortest round-trip form. JSON has no NaN or infinity, so those become strings that
/// SQL can cast to DOUBLE.
void append_double(std::string& out, double number);
void append_integer(std::string& out, std::int64_t number);

/// Appends a comma, unless an object or array has just begun.
inline void append_separator(std::string& out) {
    if (!out.empty() && out.back() != '{' && out.back() != '[') out += ',';
}

/// Starts an object member. `name` must not need escaping.
inline void append_name(std::string& out, std::string_view name) {
    append_separator(out);
    out += '"';
    out += name;
    out += "\":";
}

// These functions append a whole member, or nothing if its value is empty.

void append_text_member(std::string& out, std::string_view name, std::string_view text);
void append_hex_member(std::string& out, std::string_view name, std::string_view bytes);
void append_json_member(std::string& out, std::string_view name, std::string_view json);

}  // namespace dlog::telemetry
