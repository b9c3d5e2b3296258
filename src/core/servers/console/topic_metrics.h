/// The metrics of topics, groups and the disk, in Prometheus' text format.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "access/principal.h"
#include "console/monitor/snapshot.h"
#include "console/monitor/visible_scope.h"
#include "port/disk.h"
#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::console {

/// The metrics of one topic's partitions on one node.
struct TopicNumbers {
    monitor::Topic topic;
    std::uint64_t records_in = 0;
    std::uint64_t bytes_in = 0;
    std::uint64_t bytes_out = 0;
    std::uint64_t size_bytes = 0;
};

/// All topic and group metrics that one node reports.
struct NodeNumbers {
    std::vector<TopicNumbers> topics = {};
    /// The groups that this node coordinates, and a snapshot with their committed offsets. The
    /// snapshot is null if there are no groups.
    std::vector<std::string> groups = {};
    monitor::SnapshotPtr look = {};
};

/// Omits everything that is not visible in `scope`. Performs no I/O.
[[nodiscard]] std::string render_topic_metrics(const NodeNumbers& numbers,
                                               const monitor::VisibleScope& scope);

using TakeSnapshot = std::function<port::Task<monitor::SnapshotPtr>()>;
/// `home` must be core 0 of a serving node. The text is rendered on the thread pool.
[[nodiscard]] port::Task<std::string> topic_metrics_text(node::Core* home,
                                                         TakeSnapshot take_snapshot,
                                                         access::Caller caller);

[[nodiscard]] std::string render_disk_metrics(const port::SpaceInfo& space);
/// Returns an empty string if the disk space cannot be determined.
[[nodiscard]] port::Task<std::string> disk_metrics_text(node::Core* home);

}  // namespace dlog::console
