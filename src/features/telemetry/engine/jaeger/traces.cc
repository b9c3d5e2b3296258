#include "telemetry/engine/jaeger/traces.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <iterator>
#include <set>
#include <tuple>
#include <utility>

#include "base/assert.h"
#include "base/decimal.h"
#include "base/joined.h"
#include "base/result.h"
#include "wire/api/sql_text.h"

namespace dlog::jaeger {

namespace {

using api::number_at;
using api::text_at;
using api::text_literal;
using contract::Chunk;
using contract::Result;

/// Limits the total size of the spans in one response.
constexpr std::size_t kSpanBytesMax = std::size_t{48} << 20;
/// Minimum size charged per attribute, because the response wraps each one in an object.
constexpr std::size_t kAttributeBytesMin = 24;
/// A span that is too large by itself keeps only the fields up to this size.
constexpr std::size_t kShortFieldBytes = 128;
/// Limits the lists of services, operations and dependencies. A longer list is not usable.
constexpr std::string_view kListLimit = " LIMIT 10000";
/// A search result includes spans that started up to this long before the search range.
constexpr std::int64_t kTraceAgeMaxUs = std::int64_t{3'600} * 1'000'000;
/// Start times are capped at the year 2103 and durations at a century, so that a span's end fits in
/// 64 bits of nanoseconds.
constexpr std::int64_t kStartUsMax = std::int64_t{4'200'000'000} * 1'000'000;
constexpr double kDurationMsMax = 3.2e12;

/// Names are truncated to keep the lists small.
constexpr std::string_view kServiceName = "left(service, 1000)";

constexpr std::string_view kTextColumns =
    "trace_id, span_id, parent_span_id, span_name, service, kind, status, status_message, "
    "trace_state, attributes, resource, scope, events, links";
constexpr std::string Span::* kTextMembers[] = {
    &Span::trace_id, &Span::span_id, &Span::parent_span_id, &Span::name,        &Span::service,
    &Span::kind,     &Span::status,  &Span::status_message, &Span::trace_state, &Span::attributes,
    &Span::resource, &Span::scope,   &Span::events,         &Span::links};

/// Calls `take` with each row.
template <class Take>
Result<void> for_each_row(api::Source& source, const std::string& sql, Take take) {
    return api::read_rows(source, sql, [&take](const Chunk& chunk) -> Result<void> {
        for (std::size_t row = 0; row < chunk.row_count; ++row) take(chunk, row);
        return {};
    });
}

Span span_at(const Chunk& chunk, std::size_t row) {
    DLOG_ASSERT(chunk.columns.size() == 2 + std::size(kTextMembers), chunk.columns.size());
    const auto duration_ms = number_at<double>(chunk, 1, row);
    Span span{.start_us =
                  std::clamp<std::int64_t>(number_at<std::int64_t>(chunk, 0, row), 0, kStartUsMax)};
    if (duration_ms > 0)
        span.duration.ns = std::llround(std::min(duration_ms, kDurationMsMax) * 1e6);
    std::size_t column = 2;
    for (const auto member : kTextMembers) span.*member = text_at(chunk, column++, row);
    return span;
}

std::size_t charged_bytes(const Span& span) {
    std::size_t bytes = sizeof span;
    for (const auto member : kTextMembers) {
        const std::string& text = span.*member;
        std::size_t attribute_count = 0;
        for (auto at = text.find(':', 1); at != std::string::npos; at = text.find(':', at + 1)) {
            if (text[at - 1] == '"') ++attribute_count;
        }
        bytes += std::max(text.size(), attribute_count * kAttributeBytesMin);
    }
    return bytes;
}

/// Groups spans into traces of kSpanBytesMax in total. Beyond that the largest trace loses its
/// latest span, so small traces stay complete and parents outlast their children.
class TraceCollector {
  public:
    void add(Span span) {
        Collected& trace = traces_[span.trace_id];
        const auto [added, is_new] = trace.spans.insert(std::move(span));
        if (is_new) resize(trace, trace.bytes + charged_bytes(*added));
        while (bytes_ > kSpanBytesMax) shrink(traces_.at(by_size_.rbegin()->second));
    }

    /// Returns an empty trace if the ID is unknown or already taken. Do not call `add` afterwards.
    Trace take(const std::string& id) {
        Collected& found = traces_[id];
        Trace trace;
        trace.reserve(found.spans.size());
        while (!found.spans.empty()) {
            trace.push_back(std::move(found.spans.extract(found.spans.begin()).value()));
        }
        if (trace.empty() || (found.omitted_count == 0 && !found.lacks_fields)) return trace;
        trace[0].warning = "the trace is truncated, because a response is limited to 48 MiB: " +
                           std::to_string(found.omitted_count) + " spans" +
                           (found.lacks_fields ? " and the long fields of a span" : "") +
                           " are omitted. Request this trace alone, or query dlog_traces with SQL";
        return trace;
    }

  private:
    /// Duplicate spans compare equal. A root span sorts before other spans with the same start.
    struct ByStart {
        static auto key(const Span& span) {
            return std::tuple(span.start_us, !span.parent_span_id.empty(),
                              std::tie(span.span_id, span.service, span.name));
        }
        bool operator()(const Span& left, const Span& right) const {
            return key(left) < key(right);
        }
    };
    struct Collected {
        std::set<Span, ByStart> spans;
        std::size_t bytes = 0;
        std::size_t omitted_count = 0;
        bool lacks_fields = false;
    };

    void shrink(Collected& trace) {
        Span last = std::move(trace.spans.extract(std::prev(trace.spans.end())).value());
        if (!trace.spans.empty()) {
            ++trace.omitted_count;
            return resize(trace, trace.bytes - charged_bytes(last));
        }
        for (const auto member : kTextMembers) {
            if ((last.*member).size() > kShortFieldBytes) std::string().swap(last.*member);
        }
        // A request has at most 1,500 traces, so the largest exceeds 32 KiB. Its only span must
        // therefore have had a long field, which was just removed.
        const std::size_t bytes = charged_bytes(last);
        DLOG_ASSERT(bytes < trace.bytes, bytes, traces_.size());
        trace.lacks_fields = true;
        trace.spans.insert(std::move(last));
        resize(trace, bytes);
    }

    void resize(Collected& trace, std::size_t bytes) {
        const std::string& id = trace.spans.begin()->trace_id;
        by_size_.erase({trace.bytes, id});
        by_size_.emplace(bytes, id);
        bytes_ = bytes_ - trace.bytes + bytes;
        trace.bytes = bytes;
    }

    std::map<std::string, Collected> traces_;
    std::set<std::pair<std::size_t, std::string>> by_size_;
    std::size_t bytes_ = 0;
};

std::string id_condition(const std::vector<std::string>& ids) {
    DLOG_ASSERT(!ids.empty());
    if (ids.size() == 1) return "trace_id = " + text_literal(ids[0]);
    return "trace_id IN (" + joined(ids, ", ", text_literal) + ')';
}

/// The query is kept simple, because planning it takes longer than the index lookup.
Result<std::vector<Trace>> read_where(api::Source& source, const std::vector<std::string>& ids,
                                      const std::string& condition) {
    TraceCollector collector;
    const std::string sql = "SELECT \"timestamp\", duration_ms, " + std::string(kTextColumns) +
                            " FROM dlog_traces WHERE " + condition;
    DLOG_TRY(for_each_row(source, sql, [&collector](const Chunk& chunk, std::size_t row) {
        collector.add(span_at(chunk, row));
    }));
    std::vector<Trace> traces;
    for (const std::string& id : ids) {
        if (Trace trace = collector.take(id); !trace.empty()) traces.push_back(std::move(trace));
    }
    return traces;
}

/// Returns the SQL for a tag that Jaeger derives from a span field; empty for any other key.
std::string_view field_of_tag(std::string_view key) {
    constexpr std::pair<std::string_view, std::string_view> kFields[] = {
        {"span.kind", "kind"},
        {"error", "CASE WHEN status = 'error' THEN 'true' END"},
        {"otel.status_code", "upper(nullif(status, 'unset'))"},
        {"otel.status_description", "status_message"},
        {"otel.scope.name", "(scope ->> 'name')"},
        {"otel.scope.version", "(scope ->> 'version')"},
        {"w3c.tracestate", "trace_state"}};
    for (const auto& [name, field] : kFields) {
        if (name == key) return field;
    }
    return {};
}

/// Matches the tag on the span, its process or any of its events, as Jaeger does.
std::string tag_condition(const std::string& key, const std::string& value) {
    std::string pointer = "/";  // RFC 6901
    for (const char c : key) pointer += c == '~' ? "~0" : c == '/' ? "~1" : std::string(1, c);
    const std::string wanted = text_literal(value);
    const auto tag_of = [&pointer](std::string_view object) {
        return "json_extract_string(" + std::string(object) + ", " + text_literal(pointer) + ')';
    };
    std::vector<std::string> ways;
    const std::string_view field = field_of_tag(key);
    if (!field.empty()) ways.push_back(std::string(field) + " = " + wanted);
    ways.push_back(tag_of("attributes") + " = " + wanted);
    ways.push_back(tag_of("resource") + " = " + wanted);
    ways.push_back(
        "list_contains(list_transform(json_extract(events, '$[*].attributes'), lambda a: " +
        tag_of("a") + "), " + wanted + ')');
    if (key == "event") {
        ways.push_back("list_contains(json_extract_string(events, '$[*].name'), " + wanted + ')');
    }
    return '(' + joined(ways, " OR ") + ')';
}

std::string search_condition(const Search& search) {
    const auto ms_text = [](Duration duration) {
        return decimal(static_cast<double>(duration.ns) / 1e6, 6) + "e0";
    };
    std::string sql = api::time_condition(search.first_us, search.last_us);
    if (!search.service.empty()) sql += " AND service = " + text_literal(search.service);
    if (!search.operation.empty()) sql += " AND span_name = " + text_literal(search.operation);
    if (search.duration_min.ns > 0) sql += " AND duration_ms >= " + ms_text(search.duration_min);
    if (search.duration_max.ns > 0) sql += " AND duration_ms <= " + ms_text(search.duration_max);
    for (const auto& [key, value] : search.tags) sql += " AND " + tag_condition(key, value);
    return sql;
}

}  // namespace

Result<std::vector<Trace>> read_traces(api::Source& source, const std::vector<std::string>& ids) {
    return read_where(source, ids, id_condition(ids));
}

Result<std::vector<Trace>> find_traces(api::Source& source, const Search& search) {
    DLOG_ASSERT(search.limit > 0, search.limit);
    std::vector<std::string> ids;
    DLOG_TRY(for_each_row(
        source,
        "SELECT trace_id FROM dlog_traces WHERE length(trace_id) = 32 AND " +
            search_condition(search) +
            " GROUP BY trace_id ORDER BY max(\"timestamp\") DESC, trace_id LIMIT " +
            std::to_string(search.limit),
        [&ids](const Chunk& chunk, std::size_t row) { ids.emplace_back(text_at(chunk, 0, row)); }));
    if (ids.empty()) return std::vector<Trace>();

    // Many traces together have too many spans for an index lookup. First find their time range
    // from two narrow columns, then read all columns for that range only.
    const std::string is_wanted = id_condition(ids) + " AND ";
    std::int64_t first_us = search.first_us - kTraceAgeMaxUs;
    std::int64_t last_us = INT64_MAX;
    DLOG_TRY(for_each_row(source,
                          "SELECT min(\"timestamp\"), max(\"timestamp\") FROM dlog_traces WHERE " +
                              is_wanted + api::time_condition(first_us, last_us),
                          [&](const Chunk& chunk, std::size_t row) {
                              first_us = number_at<std::int64_t>(chunk, 0, row);
                              last_us = number_at<std::int64_t>(chunk, 1, row);
                          }));
    return read_where(source, ids, is_wanted + api::time_condition(first_us, last_us));
}

Result<std::vector<std::string>> read_services(api::Source& source) {
    std::vector<std::string> services;
    DLOG_TRY(for_each_row(source,
                          "SELECT " + std::string(kServiceName) +
                              " FROM dlog_traces WHERE service IS NOT NULL GROUP BY service "
                              "ORDER BY 1" +
                              std::string(kListLimit),
                          [&services](const Chunk& chunk, std::size_t row) {
                              services.emplace_back(text_at(chunk, 0, row));
                          }));
    return services;
}

Result<std::vector<Operation>> read_operations(api::Source& source, std::string_view service,
                                               std::string_view kind) {
    std::string sql =
        "SELECT left(span_name, 1000), left(kind, 20) FROM dlog_traces "
        "WHERE service = " +
        text_literal(service);
    if (!kind.empty()) sql += " AND kind = " + text_literal(kind);
    sql += " GROUP BY span_name, kind ORDER BY 1, 2" + std::string(kListLimit);
    std::vector<Operation> operations;
    DLOG_TRY(for_each_row(source, sql, [&operations](const Chunk& chunk, std::size_t row) {
        operations.push_back(
            {std::string(text_at(chunk, 0, row)), std::string(text_at(chunk, 1, row))});
    }));
    return operations;
}

Result<std::vector<Dependency>> read_dependencies(api::Source& source, std::int64_t first_us,
                                                  std::int64_t last_us) {
    const auto spans_since = [last_us](std::int64_t since_us) {
        return "(SELECT trace_id, span_id, parent_span_id, " + std::string(kServiceName) +
               " AS service FROM dlog_traces WHERE " + api::time_condition(since_us, last_us) + ')';
    };
    const std::string sql =
        "SELECT p.service, c.service, count(DISTINCT c.trace_id || c.span_id) FROM " +
        spans_since(first_us) + " AS c JOIN " + spans_since(first_us - kTraceAgeMaxUs) +
        " AS p ON p.trace_id = c.trace_id AND p.span_id = c.parent_span_id "
        "WHERE p.service <> c.service GROUP BY 1, 2 ORDER BY 1, 2" +
        std::string(kListLimit);
    std::vector<Dependency> dependencies;
    DLOG_TRY(for_each_row(source, sql, [&dependencies](const Chunk& chunk, std::size_t row) {
        dependencies.push_back({.parent = std::string(text_at(chunk, 0, row)),
                                .child = std::string(text_at(chunk, 1, row)),
                                .call_count = number_at<std::int64_t>(chunk, 2, row)});
    }));
    return dependencies;
}

}  // namespace dlog::jaeger
