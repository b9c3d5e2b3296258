/// Copies a topic to a new one with a different partition count, catches up, and cuts over.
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
    /// If false, the run ends once it has caught up, and the old topic stays writable.
    bool takes_over = true;
    /// The user confirms that only retention deletes records of the old topic.
    bool assumes_retention = false;
};

/// Statistics of one run.
struct Copied {
    std::uint64_t records = 0;
    std::uint64_t bytes = 0;
    /// The number of records for which `Router` found no partition.
    std::uint64_t left_out = 0;
    /// The SQL sequences that columns of both the old and the new topic use.
    std::vector<std::string> sequences = {};
};

/// Called after each transaction, with the number of offsets known to remain.
using Observer = std::function<void(const Copied& copied, std::int64_t behind)>;

/// Safe to interrupt and to retry. A kRefused error may have a hint on a second line.
[[nodiscard]] port::Task<client::Result<Copied>> repartition(client::Cluster& cluster, Plan plan,
                                                             Observer observer);

}  // namespace dlog::repartition
