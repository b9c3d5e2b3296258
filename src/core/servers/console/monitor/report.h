/// The state of a cluster, and its rates between two snapshots. Rates are per second and sizes are
/// in bytes; -1 means that a size is unknown.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "console/monitor/snapshot.h"
#include "console/monitor/visible_scope.h"

namespace dlog::monitor {

struct NodeRow {
    NodeId id;
    std::string address;
    std::optional<bool> is_heard = {};
    std::size_t leads = 0;  ///< The number of partitions that the node leads.
    double records_in = 0;  ///< Records per second written to the partitions that it leads.
    std::optional<double> bytes_in = {};     ///< Record batch bytes received.
    std::optional<double> bytes_out = {};    ///< Record batch bytes sent.
    std::optional<double> cpu_percent = {};  ///< 100 is one full core.
    std::int64_t size_bytes = -1;
    std::int64_t free_bytes = -1;
};

struct TopicRow {
    std::string name;
    std::string model = {};  ///< If empty, this and the next two fields are unknown.
    bool is_verified = false;
    bool has_columns = false;
    std::size_t partitions = 0;
    std::int64_t records = 0;  ///< The sum of end offset minus start offset over all partitions.
    double records_in = 0;
    double bytes_in = 0;            ///< Growth of the leaders' files.
    double records_out = 0;         ///< Records per second committed by consumer groups.
    std::int64_t size_bytes = -1;   ///< On disk, summed over all replicas.
    std::int64_t remote_bytes = 0;  ///< In tiered storage.
};

struct GroupRow {
    std::string id;
    std::string state;
    std::size_t members = 0;
    std::int64_t lag = 0;
    double lag_change = 0;   ///< Negative while the group is catching up.
    double records_out = 0;  ///< Records per second committed by the group.
    /// True if the group's commits have not been observed long enough to show a trend.
    bool is_new = true;

    /// Returns true if the group has members and consumes more slowly than records are written. Lag
    /// that is only due to the commit interval does not count.
    [[nodiscard]] bool falls_behind() const;
};

/// Sorts the groups by their lag, the greatest first, and then by their ids.
void sort_by_lag(std::vector<GroupRow>& groups);

/// The requests of one API, summed over all nodes that were queried.
struct RequestRow {
    std::string api;
    double rate = 0;
    /// The latency from the last byte of a request to its response; unset if no request completed.
    std::optional<double> p50_ms = {};
    std::optional<double> p99_ms = {};
};

struct Report {
    Duration span;  ///< The time between the two snapshots.
    Timestamp wall;
    /// Totals over all topics.
    double records_in = 0;
    double records_out = 0;
    std::vector<NodeRow> nodes;
    std::vector<TopicRow> topics;
    std::vector<GroupRow> groups;
    /// The APIs that had requests between the two snapshots; empty if counters are unavailable.
    std::vector<RequestRow> requests;
    bool has_metrics = false;
    std::vector<std::string> complaints;
};

/// The snapshots from which a report is computed. None is null, and they may be identical.
struct Snapshots {
    /// Older snapshots, oldest first. A consumer group's rate is measured against the first one
    /// that has its commits, because clients commit only every few seconds and a short interval is
    /// unreliable.
    std::vector<SnapshotPtr> earlier;
    SnapshotPtr before;
    SnapshotPtr now;
};

/// Whether a report has a row for each topic. Its totals cover all topics either way.
enum class TopicRows : std::uint8_t { kAll, kNone };

/// Computes a report. All records of a new partition count as written since `before`. New groups
/// have no rates yet.
[[nodiscard]] Report compare(const Snapshots& looks, VisibleScope& scope,
                             TopicRows rows = TopicRows::kAll);
/// Computes a report for a user who may see everything.
[[nodiscard]] Report compare(const SnapshotPtr& before, const SnapshotPtr& now);

}  // namespace dlog::monitor
