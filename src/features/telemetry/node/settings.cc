#include "telemetry/node/settings.h"

#include <cstdint>

namespace dlog::telemetry {

// NOLINTNEXTLINE(readability-function-size): a table without logic.
std::vector<daemon::ConfigKey> feature_settings() {
    using daemon::KeyType;
    return {
        {.name = "otlp",
         .type = KeyType::kBoolean,
         .default_value = "false",
         .value_name = "true|false",
         .documentation = "Enables the OpenTelemetry listeners `otlp.grpc` and `otlp.http` for "
                          "traces, metrics and logs."},
        {.name = "otlp.grpc",
         .type = KeyType::kPlace,
         .default_value = "127.0.0.1:4317",
         .value_name = "[SCHEME://]HOST:PORT",
         .documentation = "The OTLP/gRPC listener. Setting it enables the listener even without "
                          "`otlp`. Schemes and authentication work as for `http`."},
        {.name = "otlp.http",
         .type = KeyType::kPlace,
         .default_value = "127.0.0.1:4318",
         .value_name = "[SCHEME://]HOST:PORT",
         .documentation = "The OTLP/HTTP listener. It works like `otlp.grpc`."},
        {.name = "telemetry.label.values.max",
         .type = KeyType::kInteger,
         .default_value = "10000",
         .value_name = "N",
         .documentation = "Maximum distinct values per label of a metric within an hour. Samples "
                          "with further values are dropped, and the sender is notified.",
         .minimum = 1},
        {.name = "telemetry.series.max",
         .type = KeyType::kInteger,
         .default_value = "1000000",
         .value_name = "N",
         .documentation =
             "Maximum number of distinct time series that this node accepts within an hour.",
         .minimum = 1,
         .maximum = 1'000'000'000},
        {.name = "telemetry.clients.bytes.per.second",
         .type = KeyType::kBytes,
         .default_value = "16384",
         .value_name = "BYTES",
         .documentation = "The rate at which this node stores the metrics that Kafka clients push, "
                          "after compression. One principal may use half of it.",
         .minimum = 1},
        {.name = "telemetry.histograms.classic",
         .type = KeyType::kBoolean,
         .default_value = "true",
         .value_name = "true|false",
         .documentation = "Also stores each native or exponential histogram as classic `_bucket`, "
                          "`_sum` and `_count` series."},
        {.name = "telemetry.traces.keep.percent",
         .type = KeyType::kInteger,
         .default_value = "100",
         .value_name = "PERCENT",
         .documentation = "Below 100, tail sampling keeps all traces with an error or a slow span, "
                          "and this percentage of the others.",
         .maximum = 100},
        {.name = "telemetry.traces.slow.ms",
         .type = KeyType::kInteger,
         .default_value = "1000",
         .value_name = "N",
         .documentation = "The duration at which tail sampling treats a span as slow.",
         .maximum = INT32_MAX},
        {.name = "telemetry.traces.wait.ms",
         .type = KeyType::kInteger,
         .default_value = "30000",
         .value_name = "N",
         .documentation =
             "How long tail sampling buffers a span to wait for the rest of its trace.",
         .maximum = 3'600'000},
        {.name = "observe",
         .type = KeyType::kBoolean,
         .default_value = "false",
         .value_name = "true|false",
         .documentation = "Writes the node's own metrics, logs and spans to the topics "
                          "dlog_metrics, dlog_logs and dlog_traces."},
        {.name = "observe.interval.ms",
         .type = KeyType::kInteger,
         .default_value = "15000",
         .value_name = "MS",
         .documentation = "The interval between samples of the node's own metrics.",
         .minimum = 1'000,
         .maximum = 240'000},
        {.name = "observe.traces",
         .type = KeyType::kInteger,
         .default_value = "2",
         .value_name = "N",
         .documentation = "Traces kept per core per second for each kind of request: failed, slow "
                          "and random. Clients can request ten times as many. 0 disables tracing.",
         .maximum = 100},
        {.name = "observe.verification",
         .type = KeyType::kBoolean,
         .default_value = "false",
         .value_name = "true|false",
         .documentation = "Creates the `observe` topics with `verification=true` if they do not "
                          "exist, so that their records have inclusion proofs."},
        {.name = "alerts.rules",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "FILE,...",
         .documentation = "Alerting and recording rule files in Prometheus format, or `builtin` "
                          "for DLog's own rules. Reloaded when they change."},
        {.name = "alerts.alertmanager",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "URL,...",
         .documentation = "Alertmanager URLs that alerts are sent to."},
        {.name = "alerts.webhook",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "URL,...",
         .documentation = "Webhook URLs that receive alerts in Alertmanager's format."},
        {.name = "alerts.external.labels",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "NAME=VALUE,...",
         .documentation = "Labels added to every outgoing alert."},
        {.name = "alerts.external.url",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "URL",
         .documentation = "The external URL of the HTTP listener, for links in alerts."},
    };
}

}  // namespace dlog::telemetry
