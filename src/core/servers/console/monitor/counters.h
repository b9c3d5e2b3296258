/// The counters of one node, and their increase between two snapshots.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace dlog::monitor {

/// A histogram bucket: the number of values up to `limit`.
struct Bucket {
    double limit = 0;  ///< +inf for the last bucket.
    double count = 0;  ///< Cumulative: includes all earlier buckets.

    bool operator==(const Bucket&) const = default;
};

struct RequestCounts {
    std::string api;
    double count = 0;
    /// The latency histogram in seconds, ascending. Empty if no request has completed.
    std::vector<Bucket> latencies = {};
};

/// All counters are cumulative since the node started.
struct Counters {
    double bytes_in = 0;   ///< Bytes of record batches received.
    double bytes_out = 0;  ///< Bytes of record batches sent.
    double cpu_seconds = 0;
    std::vector<RequestCounts> requests = {};
};

/// Returns the increase of a counter. A lower value means that the node restarted, so it counts
/// from 0.
[[nodiscard]] double growth(double before, double now);
/// Returns the increase of each histogram bucket. If `before` is empty, returns `now`.
[[nodiscard]] std::vector<Bucket> growth(const std::vector<Bucket>& before,
                                         std::vector<Bucket> now);

/// Adds the counts of another node. Does nothing if the limits differ.
void merge(std::vector<Bucket>& into, const std::vector<Bucket>& more);

/// Estimates the `q` quantile (0 to 1), assuming that values are evenly distributed within a
/// bucket. Returns nullopt for an empty histogram. The result is capped at the last finite limit.
[[nodiscard]] std::optional<double> quantile(const std::vector<Bucket>& buckets, double q);

}  // namespace dlog::monitor
