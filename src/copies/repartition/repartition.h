/// Copies a topic to one with another number of partitions, catches up, and takes over.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::repartition {

struct Plan {
    std::string from;
    std::string to;
    std::int32_t partition_count = 0;
    /// If false, it ends when it has caught up, and the old topic still takes writes.
    bool takes_over = true;
    /// The user confirms that only retention deletes records of the old topic.
    bool assumes_retention = false;
};

/// The work of one run.
struct Copied {
    std::uint64_t records = 0;
    std::uint64_t bytes = 0;
    /// Records that `Router` has found no partition for.
    std::uint64_t left_out = 0;
    /// The sequences that both topics' columns draw from.
    std::vector<std::string> sequences = {};
};

/// Called after each transaction, with the number of offsets that are known to be left.
using Observer = std::function<void(const Copied& copied, std::int64_t behind)>;

/// It is safe to interrupt and to repeat. Errors of the kind kRefused may have a hint on a second
/// line.
[[nodiscard]] port::Task<client::Result<Copied>> repartition(client::Cluster& cluster, Plan plan,
                                                             Observer observer);

}  // namespace dlog::repartition
