#include "telemetry/rows.h"

#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/bytes.h"
#include "telemetry/json_values.h"

namespace dlog::telemetry {

namespace {

constexpr std::uint64_t kNsPerMs = 1'000'000;
/// Rows are highly repetitive, so the fastest level compresses them just as well.
constexpr int kCompressionLevel = 1;

void begin_row(std::string& row, std::uint64_t unix_ns) {
    row = "{\"timestamp\":";
    append_time(row, unix_ns);
}

}  // namespace

void append_labels(std::string& out, std::span<const Label> labels) {
    out += '{';
    for (const Label& label : labels) {
        if (label.value.empty()) continue;
        append_separator(out);
        append_text(out, label.name);
        out += ':';
        append_text(out, label.value);
    }
    out += '}';
}

Rows::Rows(Table table)
    : table_(table),
      builder_({.compression = codec::Compression::kZstd, .level = kCompressionLevel}) {}

bool Rows::add(const Span& span, bool keeps_trace) {
    DLOG_ASSERT(table_ == Table::kTraces || table_ == Table::kPending);
    DLOG_ASSERT(span.trace_id.size() == kTraceIdBytes, span.trace_id.size());
    // Repetitive members are adjacent, so that they compress as one match.
    begin_row(row_, span.start_ns);
    append_name(row_, "duration_ms");
    append_double(row_, static_cast<double>(span.duration_ns) / kNsPerMs);
    append_hex_member(row_, "trace_id", span.trace_id);
    append_hex_member(row_, "span_id", span.span_id);
    append_hex_member(row_, "parent_span_id", span.parent_span_id);
    append_text_member(row_, "service", span.service);
    append_json_member(row_, "resource", span.resource);
    append_json_member(row_, "scope", span.scope);
    append_text_member(row_, "status", span.status);
    append_text_member(row_, "kind", span.kind);
    append_text_member(row_, "span_name", span.name);
    append_json_member(row_, "attributes", span.attributes);
    append_text_member(row_, "status_message", span.status_message);
    append_json_member(row_, "events", span.events);
    append_json_member(row_, "links", span.links);
    append_text_member(row_, "trace_state", span.trace_state);
    row_ += '}';
    if (table_ == Table::kTraces) return append(time_of_ns(span.start_ns), row_);
    const record::RecordHeader keep{.key = as_bytes(kKeepHeader), .value = std::nullopt};
    return append(time_of_ns(span.start_ns), row_, span.trace_id, {&keep, keeps_trace ? 1U : 0U});
}

bool Rows::add(const Sample& sample) {
    DLOG_ASSERT(table_ == Table::kMetrics && sample.time.ms >= 0, sample.time.ms);
    begin_row(row_, static_cast<std::uint64_t>(sample.time.ms) * kNsPerMs);
    append_text_member(row_, "name", sample.name);
    append_json_member(row_, "labels", sample.labels);
    if (sample.is_stale) {
        append_json_member(row_, "is_stale", "true");
    } else if (!sample.histogram.empty()) {
        append_json_member(row_, "histogram", sample.histogram);
    } else if (sample.value) {
        // A query of `value` must not take an increment for a cumulative sample.
        append_name(row_, sample.delta_id ? "delta" : "value");
        append_double(row_, *sample.value);
    }
    if (sample.delta_id && !sample.is_stale) {
        append_name(row_, "delta_id");
        append_integer(row_, *sample.delta_id);
    }
    append_json_member(row_, "exemplars", sample.exemplars);
    row_ += '}';
    return append(sample.time, row_);
}

bool Rows::add(const MetricInfo& info) {
    DLOG_ASSERT(table_ == Table::kMetadata && !info.name.empty());
    row_ = "{";
    append_text_member(row_, "name", info.name);
    append_text_member(row_, "type", info.type);
    append_text_member(row_, "unit", info.unit);
    append_text_member(row_, "help", info.help);
    row_ += '}';
    // Metric metadata has no time of its own, so the topic uses LogAppendTime.
    return append(kNoTimestamp, row_, info.name);
}

bool Rows::add(const LogLine& line) {
    DLOG_ASSERT(table_ == Table::kLogs);
    begin_row(row_, line.time_ns);
    // SQL timestamps have only microsecond precision.
    if (const auto extra_ns = static_cast<std::int32_t>(line.time_ns % 1'000); extra_ns != 0) {
        append_name(row_, "extra_ns");
        append_integer(row_, extra_ns);
    }
    append_text_member(row_, "service", line.service);
    append_json_member(row_, "resource", line.resource);
    append_json_member(row_, "scope", line.scope);
    append_text_member(row_, "severity", line.severity);
    if (line.severity_number != 0) {
        append_name(row_, "severity_number");
        append_integer(row_, line.severity_number);
    }
    append_text_member(row_, "severity_text", line.severity_text);
    append_text_member(row_, "event_name", line.event_name);
    append_text_member(row_, "message", line.message);
    append_json_member(row_, "attributes", line.attributes);
    append_hex_member(row_, "trace_id", line.trace_id);
    append_hex_member(row_, "span_id", line.span_id);
    row_ += '}';
    return append(time_of_ns(line.time_ns), row_);
}

bool Rows::add(Timestamp time, std::string_view json) {
    return append(time, json);
}

bool Rows::append(Timestamp time, std::string_view json, std::string_view key,
                  std::span<const record::RecordHeader> headers) {
    const std::size_t size = json.size() + key.size();
    offered_bytes_ += size;
    if (size > kRowBytesMax) return false;
    if (builder_.size_bytes() + size > kRowBytesMax) close_batch();
    builder_.append(time, key.empty() ? std::nullopt : std::optional(as_bytes(key)), as_bytes(json),
                    headers);
    return true;
}

void Rows::close_batch() {
    if (builder_.record_count() == 0) return;
    auto batch = builder_.build();
    DLOG_ASSERT(batch.has_value());  // Compression fails only if memory runs out.
    batches_.push_back(*std::move(batch));
}

std::vector<Buffer> Rows::finish() {
    close_batch();
    return std::exchange(batches_, {});
}

}  // namespace dlog::telemetry
