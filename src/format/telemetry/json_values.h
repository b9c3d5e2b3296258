/// Appends the JSON values that telemetry's records are made of.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace dlog::telemetry {

/// Text in quotes. Bytes that are not UTF-8 become U+FFFD.
void append_text(std::string& out, std::string_view text);
/// Bytes as hexadecimal digits in quotes.
void append_hex(std::string& out, std::string_view bytes);
/// A time of RFC 3339 in quotes, with as many groups of three digits as it needs.
void append_time(std::string& out, std::uint64_t unix_ns);
/// The shortest number that reads back the same. JSON has none for NaN and the infinities, so these
/// are texts that SQL reads as DOUBLE.
void append_double(std::string& out, double number);
void append_integer(std::string& out, std::int64_t number);

/// Appends a comma, unless an object or array has just begun.
inline void append_separator(std::string& out) {
    if (!out.empty() && out.back() != '{' && out.back() != '[') out += ',';
}

/// Begins a member of an object. `name` needs no escapes.
inline void append_name(std::string& out, std::string_view name) {
    append_separator(out);
    out += '"';
    out += name;
    out += "\":";
}

// These append a whole member, or nothing if its value is empty.

void append_text_member(std::string& out, std::string_view name, std::string_view text);
void append_hex_member(std::string& out, std::string_view name, std::string_view bytes);
void append_json_member(std::string& out, std::string_view name, std::string_view json);

}  // namespace dlog::telemetry
