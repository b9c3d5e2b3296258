/// The counters of one node, and how they have grown between two looks.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace dlog::monitor {

/// The number of values up to `limit`.
struct Bucket {
    double limit = 0;  ///< +inf for the last
    double count = 0;  ///< including those of the buckets before

    bool operator==(const Bucket&) const = default;
};

struct RequestCounts {
    std::string api;
    double count = 0;
    /// In seconds, ascending. Empty if no request was answered.
    std::vector<Bucket> latencies = {};
};

/// All count from the node's start.
struct Counters {
    double bytes_in = 0;   ///< of record batches
    double bytes_out = 0;  ///< of record batches
    double cpu_seconds = 0;
    std::vector<RequestCounts> requests = {};
};

/// By how much a counter grew. If it is lower than before, its node has restarted and it counts
/// from 0.
[[nodiscard]] double growth(double before, double now);
/// The new counts of a histogram. If `before` is empty, these are all that it has counted.
[[nodiscard]] std::vector<Bucket> growth(const std::vector<Bucket>& before,
                                         std::vector<Bucket> now);

/// Adds the counts of another node. Does nothing if the limits differ.
void merge(std::vector<Bucket>& into, const std::vector<Bucket>& more);

/// The value that the share `q` (0 to 1) of what was counted does not exceed, supposing that a
/// bucket's values are spread evenly in it; nothing when nothing was counted. Beyond the last
/// finite limit it is that limit.
[[nodiscard]] std::optional<double> quantile(const std::vector<Bucket>& buckets, double q);

}  // namespace dlog::monitor
