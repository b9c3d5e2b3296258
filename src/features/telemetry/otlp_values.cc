#include "telemetry/otlp_values.h"

#include <cmath>

#include "base/bytes.h"
#include "crypto/digest/base64.h"
#include "telemetry/json_values.h"
#include "telemetry/rows.h"

namespace dlog::telemetry {

namespace {

constexpr std::uint32_t kStringValue = bytes_field(1);
constexpr std::uint32_t kBoolValue = varint_field(2);
constexpr std::uint32_t kIntValue = varint_field(3);
constexpr std::uint32_t kDoubleValue = fixed64_field(4);
constexpr std::uint32_t kArrayValue = bytes_field(5);
constexpr std::uint32_t kMapValue = bytes_field(6);
constexpr std::uint32_t kBytesValue = bytes_field(7);

/// Two request bytes can expand to eight bytes of JSON, so output stops once it exceeds the row
/// limit.
bool is_full(const std::string& out) {
    return out.size() > Rows::kRowBytesMax;
}

void append_value(std::string& out, std::string_view any_value, int depth);

void append_member(std::string& out, std::string_view key_value, int depth) {
    if (is_full(out)) return;
    std::string_view key;
    std::string_view value;
    for (Message message = open_message(key_value); message.next();) {
        switch (message.tag_and_type()) {
            case bytes_field(1):
                key = take_bytes(message);
                break;
            case bytes_field(2):
                value = take_bytes(message);
                break;
            default:
                message.skip();
        }
    }
    append_separator(out);
    append_text(out, key);
    out += ':';
    append_value(out, value, depth);
}

/// Appends ".0" to a whole number, so that readers can still tell it is a double.
void append_fraction(std::string& out, double number) {
    const std::size_t start = out.size();
    append_double(out, number);
    if (std::isfinite(number) && out.find_first_of(".e", start) == std::string::npos) out += ".0";
}

/// Returns false if the current field of `message` has an unknown value type.
bool append_field(std::string& out, Message& message, int depth) {
    switch (message.tag_and_type()) {
        case kStringValue:
            append_text(out, take_bytes(message));
            return true;
        case kBoolValue:
            out += message.get_uint64() != 0 ? "true" : "false";
            return true;
        case kIntValue:
            append_integer(out, message.get_int64());
            return true;
        case kDoubleValue:
            append_fraction(out, message.get_double());
            return true;
        case kArrayValue:
            out += '[';
            for_each_field(take_bytes(message), 1, [&](std::string_view element) {
                if (is_full(out)) return;
                append_separator(out);
                append_value(out, element, depth + 1);
            });
            out += ']';
            return true;
        case kMapValue:
            out += '{';
            for_each_field(take_bytes(message), 1,
                           [&](std::string_view member) { append_member(out, member, depth + 1); });
            out += '}';
            return true;
        case kBytesValue:
            append_text(out, digest::to_base64(as_bytes(take_bytes(message))));
            return true;
        default:
            message.skip();
            return false;
    }
}

void append_value(std::string& out, std::string_view any_value, int depth) {
    for (Message message = open_message(any_value); depth < kValueDepthMax && message.next();) {
        if (append_field(out, message, depth)) return;
    }
    out += "null";
}

}  // namespace

std::string_view text_of_value(std::string_view any_value, std::string& storage) {
    Message message = open_message(any_value);
    if (!message.next()) return {};
    if (message.tag_and_type() == kStringValue) return take_bytes(message);
    storage.clear();
    append_value(storage, any_value, 0);
    // Bytes and non-finite numbers are quoted, and contain no escapes.
    const std::string_view json = storage;
    return json.starts_with('"') ? json.substr(1, json.size() - 2) : json;
}

void append_attribute(std::string& out, std::string_view key_value) {
    if (out.empty()) out += '{';
    append_member(out, key_value, 0);
}

std::string attributes_of(std::string_view message, std::uint32_t number) {
    std::string json;
    for_each_field(message, number, [&json](std::string_view one) { append_attribute(json, one); });
    end_unless_empty(json, '}');
    return json;
}

void Origin::set_resource(std::string_view message) {
    resource = attributes_of(message, 1);
    // The default service name in OpenTelemetry's semantic conventions.
    service = "unknown_service";
    for_each_field(message, 1, [this](std::string_view attribute) {
        if (last_field(attribute, 1) != "service.name") return;
        std::string storage;
        const std::string_view name = text_of_value(last_field(attribute, 2), storage);
        if (!name.empty()) service = name;
    });
}

void Origin::set_scope(std::string_view message) {
    scope = "{";
    append_text_member(scope, "name", last_field(message, 1));
    append_text_member(scope, "version", last_field(message, 2));
    append_json_member(scope, "attributes", attributes_of(message, 3));
    scope += '}';
    if (scope == "{}") scope.clear();
}

}  // namespace dlog::telemetry
