/// The counters of one core, and their rendering in the Prometheus text format.
#pragma once

#include <array>
#include <bit>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "base/time.h"

namespace dlog::partition {
struct ShardMetrics;
}

namespace dlog::node {

class MetricSums;

/// Durations in buckets of powers of two, from 2^10 ns (1 us) to 2^34 ns (17 s).
class LatencyHistogram {
  public:
    static constexpr int kFirstBit = 10;
    static constexpr int kBuckets = 25;

    void record(Duration duration) {
        const auto ns = static_cast<std::uint64_t>(duration.ns < 0 ? 0 : duration.ns);
        // Bucket limits are inclusive, as in Prometheus.
        const int bit = static_cast<int>(std::bit_width(ns > 0 ? ns - 1 : 0));
        const int bucket = bit <= kFirstBit ? 0 : bit - kFirstBit;
        ++counts_[static_cast<std::size_t>(bucket < kBuckets ? bucket : kBuckets)];
        sum_ns_ += ns;
    }
    void add(const LatencyHistogram& other);
    /// Appends the `name_bucket`, `name_sum` and `name_count` lines with `label`, such as
    /// `api="Fetch"`.
    void render(std::string& out, std::string_view name, std::string_view label) const;
    [[nodiscard]] std::uint64_t count() const;
    /// The non-cumulative count of each bucket. The last one counts durations above all limits.
    [[nodiscard]] const std::array<std::uint64_t, kBuckets + 1>& counts() const { return counts_; }

  private:
    std::array<std::uint64_t, kBuckets + 1> counts_{};  // The last is the overflow bucket.
    std::uint64_t sum_ns_ = 0;
};

/// Appends the HELP and TYPE lines that precede a metric's values.
void append_head(std::string& out, std::string_view name, std::string_view type,
                 std::string_view help);
/// Formats a number of seconds for Prometheus.
[[nodiscard]] std::string seconds_text(double value);

inline constexpr std::size_t kApiKeysMax = 128;

/// The number of throttled responses, and their total throttle time.
struct ThrottleMetrics {
    std::uint64_t requests = 0;
    std::uint64_t milliseconds = 0;
};

/// Written by its core only; read by a coroutine that hops there.
struct CoreMetrics {
    std::array<std::uint64_t, kApiKeysMax> requests{};  // Indexed by API key.
    std::uint64_t broken_requests = 0;
    std::uint64_t oversized_requests = 0;
    std::uint64_t request_bytes = 0;
    std::uint64_t response_bytes = 0;
    std::uint64_t connections_accepted = 0;
    std::uint64_t connections_moved = 0;
    std::uint64_t connections_over_max = 0;
    std::uint64_t connections_over_ip_max = 0;
    std::uint64_t connections_over_ip_rate = 0;
    std::uint64_t connections_delayed = 0;
    /// Keyed by the negotiated parameters as labels: `version="TLSv1.3",cipher="…",group="…",…`.
    std::map<std::string, std::uint64_t> tls_connections;
    std::uint64_t tls_failures = 0;
    std::uint64_t stalled_connections = 0;
    std::uint64_t connections_not_signed_in = 0;
    std::uint64_t sign_ins = 0;
    std::uint64_t sign_ins_rejected = 0;
    std::uint64_t connections_open = 0;
    std::uint64_t produced_batches = 0;
    std::uint64_t produced_records = 0;
    std::uint64_t produced_bytes = 0;
    std::uint64_t produce_errors = 0;
    std::uint64_t rule_violations = 0;
    std::uint64_t fetched_bytes = 0;
    std::uint64_t fetch_errors = 0;
    ThrottleMetrics produce_throttles;
    ThrottleMetrics fetch_throttles;
    ThrottleMetrics request_time_throttles;
    ThrottleMetrics mutation_throttles;
    ThrottleMetrics request_rate_throttles;
    std::array<LatencyHistogram, kApiKeysMax> latencies;  // Indexed by API key.

    void add(const CoreMetrics& other);
};

/// The names of the supported APIs, indexed by API key; empty for unsupported keys.
using ApiNames = std::array<std::string_view, kApiKeysMax>;

/// Renders the sum over all cores in the Prometheus text format, version 0.0.4.
[[nodiscard]] std::string render_metrics(const CoreMetrics& sum, const ApiNames& apis);

/// Adds the metrics of one core's partitions.
void measure_shard(const partition::ShardMetrics& shard, MetricSums& sums);

}  // namespace dlog::node
