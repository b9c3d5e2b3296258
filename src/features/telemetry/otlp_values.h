/// The messages that OTLP's signals share: attributes, resources and scopes (common.proto and
/// resource.proto of opentelemetry-proto).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "telemetry/intake.h"
#include "telemetry/protobuf.h"

namespace dlog::telemetry {

/// Values nested more deeply in arrays and maps become null.
inline constexpr int kValueDepthMax = 32;

/// Returns the string in an AnyValue. Other types are converted to JSON, or to base64 for bytes, in
/// `storage`.
[[nodiscard]] std::string_view text_of_value(std::string_view any_value, std::string& storage);

/// Appends a KeyValue as a member of a JSON object, and begins the object if `out` is empty.
void append_attribute(std::string& out, std::string_view key_value);

/// Closes an object or array, unless it was never opened.
inline void end_unless_empty(std::string& out, char bracket) {
    if (!out.empty()) out += bracket;
}

/// Returns the KeyValues in field `number` as a JSON object, or an empty string if there are none.
[[nodiscard]] std::string attributes_of(std::string_view message, std::uint32_t number);

/// An all-zero id is invalid (W3C Trace Context §3.2.2).
[[nodiscard]] inline bool is_id(std::string_view bytes, std::size_t size) {
    return bytes.size() == size && bytes.find_first_not_of('\0') != std::string_view::npos;
}

/// Returns an empty view for an invalid id.
[[nodiscard]] inline std::string_view id_or_none(std::string_view bytes, std::size_t size) {
    return is_id(bytes, size) ? bytes : std::string_view();
}

/// The resource and instrumentation scope of a span or log line.
struct Origin {
    std::string service;
    std::string resource;  ///< JSON
    std::string scope;     ///< JSON

    void set_resource(std::string_view message);
    void set_scope(std::string_view message);
};

/// Calls `take(origin, item)` for each span or log record, and stops if the request becomes too
/// large. Both signals have the same structure: resources are in field 1, and each resource and
/// scope has its description in field 1 and its children in field 2.
template <class Take>
void for_each_item(std::string_view request, Intake& intake, Take take) {
    Origin origin;
    for_each_field(request, 1, [&](std::string_view of_resource) {
        if (intake.is_too_large()) return;
        origin.set_resource(last_field(of_resource, 1));
        intake.spend(origin.resource.size());
        for_each_field(of_resource, 2, [&](std::string_view of_scope) {
            if (intake.is_too_large()) return;
            origin.set_scope(last_field(of_scope, 1));
            intake.spend(origin.scope.size());
            for_each_field(of_scope, 2, [&](std::string_view item) {
                if (!intake.is_too_large()) take(origin, item);
            });
        });
    });
}

}  // namespace dlog::telemetry
