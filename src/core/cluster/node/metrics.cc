#include "node/metrics.h"

#include <charconv>

#include "base/assert.h"
#include "node/metric_sums.h"
#include "partition/shard.h"

namespace dlog::node {

namespace {

/// Maps a member of CoreMetrics to a named counter or gauge.
struct Series {
    std::string_view name;
    std::string_view type;
    std::string_view help;
    std::uint64_t CoreMetrics::* member;
};

constexpr Series kSeries[] = {
    {"dlog_broken_requests_total", "counter", "Requests that could not be parsed.",
     &CoreMetrics::broken_requests},
    {"dlog_oversized_requests_total", "counter",
     "Frames that exceeded socket.request.max.bytes or were not requests. Each closed its "
     "connection.",
     &CoreMetrics::oversized_requests},
    {"dlog_request_bytes_total", "counter", "Bytes of request frames.",
     &CoreMetrics::request_bytes},
    {"dlog_response_bytes_total", "counter", "Bytes of responses.", &CoreMetrics::response_bytes},
    {"dlog_connections_accepted_total", "counter", "Connections accepted.",
     &CoreMetrics::connections_accepted},
    {"dlog_connections_moved_total", "counter",
     "Connections moved to the core that owns their partitions.", &CoreMetrics::connections_moved},
    {"dlog_connections_delayed_total", "counter",
     "Connections delayed by max.connection.creation.rate.", &CoreMetrics::connections_delayed},
    {"dlog_connections_stalled_total", "counter",
     "Connections closed because the client stopped reading or writing.",
     &CoreMetrics::stalled_connections},
    {"dlog_tls_failures_total", "counter",
     "Connections that ended before the TLS handshake completed.", &CoreMetrics::tls_failures},
    {"dlog_connections_not_signed_in_total", "counter",
     "Connections closed because the client did not authenticate, or not in time.",
     &CoreMetrics::connections_not_signed_in},
    {"dlog_sign_ins_total", "counter", "Successful authentications.", &CoreMetrics::sign_ins},
    {"dlog_sign_ins_refused_total", "counter", "Failed authentications.",
     &CoreMetrics::sign_ins_rejected},
    {"dlog_connections", "gauge", "Open connections.", &CoreMetrics::connections_open},
    {"dlog_produce_batches_total", "counter", "Record batches produced.",
     &CoreMetrics::produced_batches},
    {"dlog_produce_records_total", "counter", "Records produced.", &CoreMetrics::produced_records},
    {"dlog_produce_bytes_total", "counter", "Bytes of record batches produced.",
     &CoreMetrics::produced_bytes},
    {"dlog_produce_errors_total", "counter", "Per-partition errors in produce requests.",
     &CoreMetrics::produce_errors},
    {"dlog_rule_violations_total", "counter", "Records rejected by a topic's rule or constraints.",
     &CoreMetrics::rule_violations},
    {"dlog_fetch_bytes_total", "counter", "Bytes of record batches served.",
     &CoreMetrics::fetched_bytes},
    {"dlog_fetch_errors_total", "counter", "Per-partition errors in fetch requests.",
     &CoreMetrics::fetch_errors},
};

/// The limit that caused a connection to be rejected, as a label.
struct RejectionSeries {
    std::string_view limit;
    std::uint64_t CoreMetrics::* member;
};

constexpr RejectionSeries kRejections[] = {
    {"max.connections", &CoreMetrics::connections_over_max},
    {"max.connections.per.ip", &CoreMetrics::connections_over_ip_max},
    {"connection_creation_rate", &CoreMetrics::connections_over_ip_rate},
};

/// The kind of throttling, as a label.
struct ThrottleSeries {
    std::string_view quota;
    ThrottleMetrics CoreMetrics::* member;
};

constexpr ThrottleSeries kThrottles[] = {
    {"producer_byte_rate", &CoreMetrics::produce_throttles},
    {"consumer_byte_rate", &CoreMetrics::fetch_throttles},
    {"request_percentage", &CoreMetrics::request_time_throttles},
    {"controller_mutation_rate", &CoreMetrics::mutation_throttles},
    {"request_rate", &CoreMetrics::request_rate_throttles},
};

void render_rejections(std::string& out, const CoreMetrics& sum) {
    constexpr std::string_view kName = "dlog_connections_refused_total";
    append_head(out, kName, "counter", "Connections rejected, by the limit that was exceeded.");
    for (const RejectionSeries& series : kRejections) {
        out.append(kName).append("{limit=\"").append(series.limit).append("\"} ");
        out.append(std::to_string(sum.*series.member)).append("\n");
    }
}

void render_throttles(std::string& out, const CoreMetrics& sum) {
    const auto render = [&](std::string_view name, std::string_view help,
                            std::uint64_t ThrottleMetrics::* member) {
        append_head(out, name, "counter", help);
        for (const ThrottleSeries& series : kThrottles) {
            out.append(name).append("{quota=\"").append(series.quota).append("\"} ");
            out.append(std::to_string(sum.*series.member.*member)).append("\n");
        }
    };
    render("dlog_throttled_requests_total",
           "Requests throttled because the client exceeded its quota.", &ThrottleMetrics::requests);
    render("dlog_throttle_milliseconds_total", "Total time that clients were throttled.",
           &ThrottleMetrics::milliseconds);
}

void render_agreements(std::string& out, const CoreMetrics& sum) {
    constexpr std::string_view kName = "dlog_tls_connections_total";
    append_head(out, kName, "counter", "TLS connections, by negotiated parameters.");
    for (const auto& [labels, count] : sum.tls_connections) {
        out.append(kName).append("{").append(labels).append("} ");
        out.append(std::to_string(count)).append("\n");
    }
}

/// Histograms of unused APIs are omitted, because most nodes see only a few APIs.
void render_latencies(std::string& out, const CoreMetrics& sum, const ApiNames& apis) {
    constexpr std::string_view kName = "dlog_request_latency_seconds";
    append_head(out, kName, "histogram",
                "Time from a request's last byte to its response, including waits, by API.");
    for (std::size_t key = 0; key < apis.size(); ++key) {
        const LatencyHistogram& latencies = sum.latencies[key];
        if (latencies.count() == 0) continue;
        latencies.render(out, kName, "api=\"" + std::string(apis[key]) + "\"");
    }
}

}  // namespace

void append_head(std::string& out, std::string_view name, std::string_view type,
                 std::string_view help) {
    out.append("# HELP ").append(name).append(" ").append(help).append("\n# TYPE ");
    out.append(name).append(" ").append(type).append("\n");
}

std::string seconds_text(double value) {
    char text[32];
    const auto [end, error] = std::to_chars(text, text + sizeof(text), value);
    DLOG_ASSERT(error == std::errc{});
    return {text, end};
}

void LatencyHistogram::add(const LatencyHistogram& other) {
    for (std::size_t i = 0; i < counts_.size(); ++i) counts_[i] += other.counts_[i];
    sum_ns_ += other.sum_ns_;
}

std::uint64_t LatencyHistogram::count() const {
    std::uint64_t total = 0;
    for (const std::uint64_t count : counts_) total += count;
    return total;
}

void LatencyHistogram::render(std::string& out, std::string_view name,
                              std::string_view label) const {
    std::uint64_t below = 0;
    for (int i = 0; i < kBuckets; ++i) {
        below += counts_[static_cast<std::size_t>(i)];
        const double limit = static_cast<double>(std::uint64_t{1} << (kFirstBit + i)) * 1e-9;
        out.append(name).append("_bucket{").append(label).append(",le=\"");
        out.append(seconds_text(limit)).append("\"} ").append(std::to_string(below)).append("\n");
    }
    const std::string total = std::to_string(below + counts_.back());
    out.append(name).append("_bucket{").append(label).append(",le=\"+Inf\"} ");
    out.append(total).append("\n").append(name).append("_sum{").append(label).append("} ");
    out.append(seconds_text(static_cast<double>(sum_ns_) * 1e-9)).append("\n");
    out.append(name).append("_count{").append(label).append("} ").append(total).append("\n");
}

void CoreMetrics::add(const CoreMetrics& other) {
    for (std::size_t i = 0; i < requests.size(); ++i) requests[i] += other.requests[i];
    for (const Series& series : kSeries) this->*series.member += other.*series.member;
    for (const RejectionSeries& series : kRejections) this->*series.member += other.*series.member;
    for (const ThrottleSeries& series : kThrottles) {
        (this->*series.member).requests += (other.*series.member).requests;
        (this->*series.member).milliseconds += (other.*series.member).milliseconds;
    }
    for (const auto& [labels, count] : other.tls_connections) tls_connections[labels] += count;
    for (std::size_t i = 0; i < latencies.size(); ++i) latencies[i].add(other.latencies[i]);
}

std::string render_metrics(const CoreMetrics& sum, const ApiNames& apis) {
    std::string out;
    append_head(out, "dlog_requests_total", "counter", "Requests by API.");
    for (std::size_t key = 0; key < apis.size(); ++key) {
        if (apis[key].empty()) continue;
        out.append("dlog_requests_total{api=\"").append(apis[key]).append("\"} ");
        out.append(std::to_string(sum.requests[key])).append("\n");
    }
    for (const Series& series : kSeries) {
        append_head(out, series.name, series.type, series.help);
        out.append(series.name).append(" ").append(std::to_string(sum.*series.member));
        out.append("\n");
    }
    render_rejections(out, sum);
    render_agreements(out, sum);
    render_throttles(out, sum);
    render_latencies(out, sum, apis);
    return out;
}

void measure_shard(const partition::ShardMetrics& shard, MetricSums& sums) {
    sums.counter("dlog_log_appended_batches_total", "Batches appended to partitions.",
                 shard.appended_batches);
    sums.counter("dlog_log_syncs_total", "File sync (fsync) calls.", shard.syncs);
    sums.counter("dlog_log_synced_partitions_total", "Partitions covered by file sync calls.",
                 shard.synced_partitions);
    sums.counter("dlog_log_write_failures_total", "Failed disk writes.", shard.write_failures);
    sums.gauge("dlog_log_tail_bytes", "Memory used to cache the newest batches.",
               shard.tail_bytes_held);
    sums.gauge("dlog_partitions", "Partitions on this node.", shard.partitions);
    sums.gauge("dlog_segments", "Log segments on this node.", shard.segments);
    sums.gauge("dlog_log_damaged_ranges", "Corrupt ranges in log segments on disk.",
               shard.damaged_ranges);
    sums.counter("dlog_log_scrubbed_bytes_total",
                 "Bytes read by the scrubber to detect corruption.", shard.scrubbed_bytes);
    sums.counter("dlog_log_deleted_segments_total", "Segments removed by retention.",
                 shard.deleted_segments);
    sums.counter("dlog_log_cleaner_read_bytes_total", "Bytes read by compaction.",
                 shard.cleaner_read_bytes);
    sums.counter("dlog_log_cleaner_written_bytes_total", "Bytes written by compaction.",
                 shard.cleaner_written_bytes);
    sums.counter("dlog_log_cleaner_removed_records_total", "Records removed by compaction.",
                 shard.cleaner_removed_records);
    sums.counter("dlog_log_cleaner_rounds_total", "Compaction rounds, each for one partition.",
                 shard.cleaner_rounds);
    sums.counter("dlog_log_cleaner_failures_total",
                 "Failed compaction rounds. The partition is retried with exponential backoff.",
                 shard.cleaner_failures);
    sums.gauge("dlog_log_uncleanable_partitions",
               "Partitions whose last compaction round stopped at corrupt data.",
               shard.uncleanable_partitions);
    sums.gauge("dlog_log_corrupt_commit_index_files",
               "Commit index files found missing or corrupt since startup.",
               shard.corrupt_commit_files);
    sums.gauge("dlog_clock_skewed_cores",
               "Cores whose commit timestamps differ from the system clock by over a minute.",
               shard.has_wrong_clock ? 1 : 0);
}

}  // namespace dlog::node
