#include "telemetry/node/otlp/counts.h"

#include <string_view>

#include "node/metrics.h"

namespace dlog::otlp {

namespace {

/// In the order of `telemetry::Table`.
constexpr std::array<std::string_view, Counts::kSignalCount> kSignals = {"traces", "metrics",
                                                                         "logs"};
constexpr std::array<std::string_view, Counts::kRejectedCount> kRejections = {
    "broken", "too_large", "forbidden", "throttled", "unavailable"};

std::string label(std::string_view name, std::string_view value) {
    return std::string(name) + "=\"" + std::string(value) + '"';
}

void append_line(std::string& out, std::string_view name, const std::string& labels,
                 std::uint64_t value) {
    out += name;
    if (!labels.empty()) out += '{' + labels + '}';
    out += ' ' + std::to_string(value) + '\n';
}

}  // namespace

void Counts::add(telemetry::Table signal, const telemetry::Outcome& outcome) {
    const auto index = static_cast<std::size_t>(signal);
    accepted.at(index) += outcome.accepted;
    for (std::size_t reason = 0; reason < telemetry::kReasonCount; ++reason) {
        dropped[index][reason] += outcome.dropped[reason];
    }
}

std::string Counts::text() const {
    constexpr std::string_view kAccepted = "dlog_telemetry_accepted_total";
    constexpr std::string_view kDropped = "dlog_telemetry_dropped_total";
    constexpr std::string_view kRefused = "dlog_telemetry_refused_requests_total";
    constexpr std::string_view kSeries = "dlog_telemetry_series";
    constexpr std::string_view kSampled = "dlog_telemetry_sampled_spans_total";
    std::string out;
    node::append_head(out, kAccepted, "counter",
                      "Spans, data points and log lines that senders have written.");
    for (std::size_t signal = 0; signal < kSignalCount; ++signal) {
        append_line(out, kAccepted, label("signal", kSignals[signal]), accepted[signal]);
    }
    node::append_head(out, kDropped, "counter",
                      "Spans, data points and log lines that were dropped from accepted requests.");
    for (std::size_t signal = 0; signal < kSignalCount; ++signal) {
        for (std::size_t reason = 0; reason < telemetry::kReasonCount; ++reason) {
            append_line(out, kDropped,
                        label("signal", kSignals[signal]) + ',' +
                            label("reason", name_of(static_cast<telemetry::Reason>(reason))),
                        dropped[signal][reason]);
        }
    }
    node::append_head(out, kRefused, "counter", "Telemetry requests that were entirely rejected.");
    for (std::size_t reason = 0; reason < kRejectedCount; ++reason) {
        append_line(out, kRefused, label("reason", kRejections[reason]), refused[reason]);
    }
    node::append_head(out, kSeries, "gauge", "Series that count against telemetry.series.max.");
    append_line(out, kSeries, "", series);
    node::append_head(out, kSampled, "counter", "Spans that tail sampling has decided on.");
    append_line(out, kSampled, label("decision", "kept"), spans_kept);
    append_line(out, kSampled, label("decision", "discarded"), spans_discarded);
    return out;
}

}  // namespace dlog::otlp
