/// The metrics of topics, groups and the disk, in Prometheus' text format.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "access/principal.h"
#include "monitor/snapshot.h"
#include "monitor/visible_scope.h"
#include "port/disk.h"
#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::observe {

/// One node's share of a topic.
struct TopicNumbers {
    monitor::Topic topic;
    std::uint64_t records_in = 0;
    std::uint64_t bytes_in = 0;
    std::uint64_t bytes_out = 0;
    std::uint64_t size_bytes = 0;
};

/// All that one node reports.
struct NodeNumbers {
    std::vector<TopicNumbers> topics = {};
    /// The groups that it coordinates, and a look with their commits. Null if there are none.
    std::vector<std::string> groups = {};
    monitor::LookPtr look = {};
};

/// Pure. Leaves out all that `sight` does not see.
[[nodiscard]] std::string render_topic_metrics(const NodeNumbers& numbers,
                                               const monitor::Sight& sight);

using TakeLook = std::function<port::Task<monitor::LookPtr>()>;
/// `home` is core 0 of a node that serves. The text is made on the pool.
[[nodiscard]] port::Task<std::string> topic_metrics_text(node::Core* home, TakeLook take_look,
                                                         access::Caller caller);

[[nodiscard]] std::string render_disk_metrics(const port::SpaceInfo& space);
/// Empty if the system does not tell.
[[nodiscard]] port::Task<std::string> disk_metrics_text(node::Core* home);

}  // namespace dlog::observe
