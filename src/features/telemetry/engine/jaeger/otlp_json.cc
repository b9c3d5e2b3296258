#include "telemetry/engine/jaeger/otlp_json.h"

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <iterator>
#include <map>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "base/joined.h"
#include "base/json.h"
#include "builtins/json_parts.h"
#include "telemetry/engine/jaeger/attributes.h"

namespace dlog::jaeger {

namespace {

using builtins::children_of;
using builtins::JsonChild;

/// Values nested more deeply are written as JSON strings.
constexpr int kDepthMax = 16;

// The names of OTLP's enum values, starting at 1.
constexpr std::string_view kKinds[] = {"internal", "server", "client", "producer", "consumer"};
constexpr std::string_view kStatusCodes[] = {"ok", "error"};

std::string enum_json(std::span<const std::string_view> names, std::string_view name) {
    const auto found = std::ranges::find(names, name);
    return std::to_string(found == names.end() ? 0 : found - names.begin() + 1);
}

/// Protobuf's JSON mapping omits fields that have their default value.
std::string message_json(std::initializer_list<std::pair<std::string_view, std::string>> fields) {
    std::string json = "{";
    for (const auto& [name, value] : fields) {
        if (value == "\"\"" || value == "[]" || value == "0") continue;
        json += (json.size() > 1 ? "," : "") + json_string(name) + ':' + value;
    }
    return json + '}';
}

std::string attributes_json(std::string_view object, int depth = 0);

std::string any_value_json(std::string_view json, int depth) {
    const ValueKind kind = value_kind(json);
    if (kind == ValueKind::kNull) return "{}";
    if (kind == ValueKind::kBool) return json_object({{"boolValue", std::string(json)}});
    if (kind == ValueKind::kInteger) return json_object({{"intValue", json_string(json)}});
    if (kind == ValueKind::kDouble) return json_object({{"doubleValue", std::string(json)}});
    if (kind == ValueKind::kString || depth == kDepthMax) {
        return json_object({{"stringValue", json_string(value_text(json))}});
    }
    if (kind == ValueKind::kObject) {
        return json_object(
            {{"kvlistValue", message_json({{"values", attributes_json(json, depth + 1)}})}});
    }
    const std::string values = json_array(children_of(json), [depth](const JsonChild& element) {
        return any_value_json(element.value, depth + 1);
    });
    return json_object({{"arrayValue", message_json({{"values", values}})}});
}

std::string attributes_json(std::string_view object, int depth) {
    return json_array(attributes_in(object), [depth](const Attribute& attribute) {
        return json_object({{"key", json_string(attribute.key)},
                            {"value", any_value_json(attribute.json, depth)}});
    });
}

std::string time_json(std::int64_t ns) {
    return json_string(std::to_string(ns));
}

std::string event_json(const JsonChild& event) {
    return message_json({{"timeUnixNano", time_json(event_time_ns(event.value))},
                         {"name", json_string(member_text(event.value, "name"))},
                         {"attributes", attributes_json(member_json(event.value, "attributes"))}});
}

std::string link_json(const JsonChild& link) {
    return message_json({{"traceId", json_string(member_text(link.value, "trace_id"))},
                         {"spanId", json_string(member_text(link.value, "span_id"))},
                         {"traceState", json_string(member_text(link.value, "trace_state"))},
                         {"attributes", attributes_json(member_json(link.value, "attributes"))}});
}

/// OTLP has no field for warnings, so Jaeger puts them into an attribute.
std::string span_attributes_json(const Span& span) {
    std::string attributes = attributes_json(span.attributes);
    if (span.warning.empty()) return attributes;
    const std::string warning =
        json_object({{"key", json_string("@jaeger@warnings")},
                     {"value", any_value_json(json_array({json_string(span.warning)}), 0)}});
    return attributes.insert(1, attributes == "[]" ? warning : warning + ',');
}

std::string otlp_span_json(const Span* span) {
    const std::int64_t start_ns = span->start_us * 1'000;
    return message_json(
        {{"traceId", json_string(span->trace_id)},
         {"spanId", json_string(span->span_id)},
         {"traceState", json_string(span->trace_state)},
         {"parentSpanId", json_string(span->parent_span_id)},
         {"name", json_string(span->name)},
         {"kind", enum_json(kKinds, span->kind)},
         {"startTimeUnixNano", time_json(start_ns)},
         {"endTimeUnixNano", time_json(start_ns + span->duration.ns)},
         {"attributes", span_attributes_json(*span)},
         {"events", json_array(children_of(span->events), event_json)},
         {"links", json_array(children_of(span->links), link_json)},
         {"status", message_json({{"message", json_string(span->status_message)},
                                  {"code", enum_json(kStatusCodes, span->status)}})}});
}

/// The spans of one resource, keyed by the JSON of their scope.
using Scopes = std::map<std::string_view, std::vector<const Span*>>;

std::string scope_spans_json(const Scopes::value_type& spans) {
    const std::string_view scope = spans.first;
    return json_object(
        {{"scope",
          message_json({{"name", json_string(member_text(scope, "name"))},
                        {"version", json_string(member_text(scope, "version"))},
                        {"attributes", attributes_json(member_json(scope, "attributes"))}})},
         {"spans", json_array(spans.second, otlp_span_json)}});
}

/// Clients require `service.name`, so it is added if the resource lacks it.
std::string resource_json(std::string_view service, std::string_view resource) {
    std::string attributes = attributes_json(resource);
    if (member_json(resource, "service.name").empty()) {
        const std::string name =
            json_object({{"key", json_string("service.name")},
                         {"value", json_object({{"stringValue", json_string(service)}})}});
        attributes.insert(1, attributes == "[]" ? name : name + ',');
    }
    return json_object({{"attributes", std::move(attributes)}});
}

}  // namespace

std::string resource_spans_json(const Trace& trace) {
    std::map<std::pair<std::string_view, std::string_view>, Scopes> resources;
    for (const Span& span : trace) {
        resources[{span.service, span.resource}][span.scope].push_back(&span);
    }
    return joined(resources, ",", [](const auto& resource) {
        return json_object(
            {{"resource", resource_json(resource.first.first, resource.first.second)},
             {"scopeSpans", json_array(resource.second, scope_spans_json)}});
    });
}

}  // namespace dlog::jaeger
