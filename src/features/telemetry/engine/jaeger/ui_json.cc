#include "telemetry/engine/jaeger/ui_json.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/json.h"
#include "base/parse_number.h"
#include "builtins/json_parts.h"
#include "telemetry/engine/jaeger/attributes.h"

namespace dlog::jaeger {

namespace {

/// JavaScript rounds larger integers, so they are sent as strings.
constexpr std::int64_t kSafeIntegerMax = (std::int64_t{1} << 53) - 1;

struct Tag {
    std::string key;
    std::string_view type;
    std::string json;
};

Tag text_tag(std::string key, std::string_view text) {
    return {std::move(key), "string", json_string(text)};
}

Tag tag_of(Attribute attribute) {
    const ValueKind kind = value_kind(attribute.json);
    std::string json(attribute.json);
    if (kind == ValueKind::kBool) return {std::move(attribute.key), "bool", std::move(json)};
    if (kind == ValueKind::kDouble) return {std::move(attribute.key), "float64", std::move(json)};
    if (kind != ValueKind::kInteger) return text_tag(std::move(attribute.key), value_text(json));
    const std::int64_t number = parse_as<std::int64_t>(json).value_or(0);
    const bool is_safe = number >= -kSafeIntegerMax && number <= kSafeIntegerMax;
    return {std::move(attribute.key), "int64", is_safe ? json : json_string(json)};
}

std::vector<Tag> tags_of(std::string_view object) {
    std::vector<Tag> tags;
    for (Attribute& attribute : attributes_in(object)) tags.push_back(tag_of(std::move(attribute)));
    return tags;
}

void sort_by_key(std::vector<Tag>& tags) {
    std::ranges::sort(tags, {}, [](const Tag& tag) { return std::tie(tag.key, tag.json); });
}

std::string tags_json(const std::vector<Tag>& tags) {
    return json_array(tags, [](const Tag& tag) {
        return json_object(
            {{"key", json_string(tag.key)}, {"type", json_string(tag.type)}, {"value", tag.json}});
    });
}

std::string span_tags_json(const Span& span) {
    std::vector<Tag> tags = tags_of(span.attributes);
    const auto add = [&tags](const char* key, std::string_view text) {
        if (!text.empty()) tags.push_back(text_tag(key, text));
    };
    add("otel.scope.name", member_text(span.scope, "name"));
    add("otel.scope.version", member_text(span.scope, "version"));
    add("span.kind", span.kind);
    if (span.status != "unset") add("otel.status_code", upper_ascii(span.status));
    if (span.status == "error") tags.push_back({"error", "bool", "true"});
    add("otel.status_description", span.status_message);
    add("w3c.tracestate", span.trace_state);
    sort_by_key(tags);
    return tags_json(tags);
}

std::string log_json(const builtins::JsonChild& event) {
    std::vector<Tag> fields = tags_of(member_json(event.value, "attributes"));
    const auto is_name = [](const Tag& tag) { return tag.key == "event"; };
    const std::string name = member_text(event.value, "name");
    if (!name.empty() && std::ranges::none_of(fields, is_name)) {
        fields.push_back(text_tag("event", name));
    }
    sort_by_key(fields);
    const auto first = std::ranges::find_if(fields, is_name);
    if (first != fields.end()) std::rotate(fields.begin(), first, first + 1);
    return json_object({{"timestamp", std::to_string(event_time_ns(event.value) / 1'000)},
                        {"fields", tags_json(fields)}});
}

struct Reference {
    bool is_child = false;
    std::string trace_id;
    std::string span_id;
};

/// The first reference is the parent span, if it belongs to the same trace.
std::vector<Reference> references_of(const Span& span) {
    std::vector<Reference> references;
    const bool has_parent = !span.parent_span_id.empty();
    if (has_parent) references.push_back({true, span.trace_id, span.parent_span_id});
    for (const builtins::JsonChild& link : builtins::children_of(span.links)) {
        const std::string_view attributes = member_json(link.value, "attributes");
        Reference reference{
            .is_child = member_text(attributes, "opentracing.ref_type") == "child_of",
            .trace_id = member_text(link.value, "trace_id"),
            .span_id = member_text(link.value, "span_id")};
        if (reference.trace_id.find_first_not_of('0') == std::string::npos) continue;
        if (has_parent && reference.trace_id == span.trace_id &&
            reference.span_id == span.parent_span_id) {
            references[0] = std::move(reference);
        } else {
            references.push_back(std::move(reference));
        }
    }
    const auto parent = std::ranges::min_element(references, {}, [&span](const Reference& each) {
        return each.trace_id != span.trace_id ? 2 : each.is_child ? 0 : 1;
    });
    if (parent != references.end()) std::iter_swap(parent, references.begin());
    return references;
}

std::string reference_json(const Reference& reference) {
    return json_object({{"refType", json_string(reference.is_child ? "CHILD_OF" : "FOLLOWS_FROM")},
                        {"traceID", json_string(short_trace_id(reference.trace_id))},
                        {"spanID", json_string(reference.span_id)}});
}

std::string process_json(const Span& span) {
    std::vector<Tag> tags = tags_of(span.resource);
    std::erase_if(tags, [](const Tag& tag) { return tag.key == "service.name"; });
    sort_by_key(tags);
    return json_object({{"serviceName", json_string(span.service)}, {"tags", tags_json(tags)}});
}

std::string ui_span_json(const Span& span, const std::string& process_id,
                         const std::set<std::string_view>& span_ids) {
    std::vector<std::string> warnings;
    if (!span.warning.empty()) warnings.push_back(span.warning);
    if (!span.parent_span_id.empty() && !span_ids.contains(span.parent_span_id)) {
        warnings.push_back("invalid parent span IDs=" + span.parent_span_id +
                           "; skipping clock skew adjustment");
    }
    return json_object(
        {{"traceID", json_string(short_trace_id(span.trace_id))},
         {"spanID", json_string(span.span_id)},
         {"operationName", json_string(span.name)},
         {"references", json_array(references_of(span), reference_json)},
         {"startTime", std::to_string(span.start_us)},
         {"duration", std::to_string(span.duration.ns / 1'000)},
         {"tags", span_tags_json(span)},
         {"logs", json_array(builtins::children_of(span.events), log_json)},
         {"processID", process_id},
         {"warnings", warnings.empty() ? "null" : json_array(warnings, json_string)}});
}

}  // namespace

std::string_view short_trace_id(std::string_view id) {
    return id.size() == 32 && id.starts_with("0000000000000000") ? id.substr(16) : id;
}

std::string ui_json(const Trace& trace) {
    DLOG_ASSERT(!trace.empty());
    std::set<std::string_view> span_ids;
    for (const Span& span : trace) span_ids.insert(span.span_id);
    std::map<std::pair<std::string_view, std::string_view>, std::string> process_ids;
    std::string processes;
    std::string spans = json_array(trace, [&](const Span& span) {
        const auto [known, is_new] = process_ids.try_emplace({span.service, span.resource});
        if (is_new) {
            known->second = json_string('p' + std::to_string(process_ids.size()));
            processes += (processes.empty() ? "" : ",") + known->second + ':' + process_json(span);
        }
        return ui_span_json(span, known->second, span_ids);
    });
    const std::string& warning = trace[0].warning;
    return json_object(
        {{"traceID", json_string(short_trace_id(trace[0].trace_id))},
         {"spans", std::move(spans)},
         {"processes", '{' + processes + '}'},
         {"warnings", warning.empty() ? "null" : json_array({json_string(warning)})}});
}

}  // namespace dlog::jaeger
