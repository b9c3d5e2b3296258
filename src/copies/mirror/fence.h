/// Stops the producers of topics in a DLog cluster.
#pragma once

#include <string>
#include <vector>

#include "client/cluster.h"
#include "mirror/origin.h"
#include "mirror/sites.h"
#include "port/task.h"

namespace dlog::mirror {

struct Fence {
    std::string topic;
    Origin origin;
};

/// Sets each topic's `mirror.source`.
[[nodiscard]] port::Task<Result<void>> set_origins(client::Cluster& cluster,
                                                   std::vector<Fence> fences);

/// Makes the topics copies, and ends the transactions that this cluster's producers have open in
/// them. A producer has a moment to commit; then its transaction is aborted. Afterwards the logs
/// stand still. It is safe to repeat.
[[nodiscard]] port::Task<Result<void>> fence_topics(client::Cluster& cluster,
                                                    std::vector<Fence> fences);

}  // namespace dlog::mirror
