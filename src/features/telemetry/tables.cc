#include "telemetry/tables.h"

#include "base/assert.h"
#include "base/system_topics.h"

namespace dlog::telemetry {

namespace {

constexpr Duration kHour = seconds(3'600);
constexpr Duration kDay = kHour * 24;

constexpr std::string_view kSpanColumns =
    "timestamp TIMESTAMP WITH TIME ZONE, trace_id TEXT, span_id TEXT, parent_span_id TEXT, "
    "span_name TEXT, service TEXT, kind TEXT, duration_ms DOUBLE, status TEXT, "
    "status_message TEXT, attributes JSON, resource JSON, scope JSON, events JSON, links JSON, "
    "trace_state TEXT";
constexpr std::string_view kSampleColumns =
    "timestamp TIMESTAMP WITH TIME ZONE, name TEXT, labels JSON, value DOUBLE, is_stale BOOLEAN, "
    "exemplars JSON, histogram JSON, delta_id BIGINT, delta DOUBLE";
constexpr std::string_view kLogColumns =
    "timestamp TIMESTAMP WITH TIME ZONE, severity TEXT, service TEXT, message TEXT, "
    "trace_id TEXT, span_id TEXT, event_name TEXT, severity_number INTEGER, severity_text TEXT, "
    "attributes JSON, resource JSON, scope JSON, extra_ns INTEGER";
constexpr std::string_view kMetadataColumns =
    "name TEXT PRIMARY KEY, type TEXT, unit TEXT, help TEXT";

using Settings = std::vector<std::pair<std::string, std::string>>;

/// Retention deletes whole segments, so a segment spans much less than the retention time.
Settings signal_settings(Table table, std::string_view columns) {
    return {{"schema", std::string(columns)},
            {"columns", "always"},
            {"cleanup.policy", "delete"},
            {"message.timestamp.type", "CreateTime"},
            // Prevents a Kafka client from writing oversized rows that would break all users'
            // queries.
            {"max.decompressed.message.bytes", std::to_string(2 << 20)},
            {"retention.ms", std::to_string(retention_of(table).ms())},
            {"segment.ms", std::to_string((kHour * 6).ms())}};
}

}  // namespace

std::string_view topic_of(Table table) {
    switch (table) {
        case Table::kTraces:
            return "dlog_traces";
        case Table::kMetrics:
            return "dlog_metrics";
        case Table::kLogs:
            return "dlog_logs";
        case Table::kMetadata:
            return "dlog_metrics_metadata";
        case Table::kPending:
            return kPendingSpansTopicName;
    }
    DLOG_UNREACHABLE();
}

Duration retention_of(Table table) {
    // Prometheus keeps samples for 15 days too.
    return kDay * (table == Table::kMetrics ? 15 : 7);
}

Settings settings_of(Table table) {
    switch (table) {
        case Table::kTraces: {
            Settings settings = signal_settings(table, kSpanColumns);
            settings.emplace_back("indexes", "dlog_traces_trace_id_idx btree (trace_id)");
            return settings;
        }
        case Table::kMetrics: {
            Settings settings = signal_settings(table, kSampleColumns);
            settings.emplace_back("clustering.columns", "name,labels,timestamp");
            return settings;
        }
        case Table::kLogs:
            return signal_settings(table, kLogColumns);
        case Table::kMetadata:
            return {{"schema", std::string(kMetadataColumns)},
                    {"model", "table"},
                    {"max.decompressed.message.bytes", std::to_string(2 << 20)},
                    {"cleanup.policy", "compact"},
                    {"message.timestamp.type", "LogAppendTime"}};
        case Table::kPending:
            // Retention is disabled: only the tail sampler deletes spans, after it has kept or
            // dropped them.
            return {{"columns", "never"},
                    {"cleanup.policy", "delete"},
                    {"message.timestamp.type", "CreateTime"},
                    {"retention.ms", "-1"},
                    {"retention.bytes", "-1"},
                    {"segment.bytes", std::to_string(64 << 20)}};
    }
    DLOG_UNREACHABLE();
}

}  // namespace dlog::telemetry
