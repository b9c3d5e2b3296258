/// Fences topics in a DLog cluster, so that they reject producers.
#pragma once

#include <string>
#include <vector>

#include "client/cluster.h"
#include "client/mirror_origin.h"
#include "mirror/clusters.h"
#include "port/task.h"

namespace dlog::mirror {

struct Fence {
    std::string topic;
    client::MirrorOrigin origin;
};

/// Sets each topic's `mirror.source`.
[[nodiscard]] port::Task<Result<void>> set_origins(client::Cluster& cluster,
                                                   std::vector<Fence> fences);

/// Like `set_origins`, but returns only once no mirror can append with the previous origins.
[[nodiscard]] port::Task<Result<void>> fence_mirrors(client::Cluster& cluster,
                                                     std::vector<Fence> fences);

/// Makes the topics read-only mirror topics, and ends the transactions that this cluster's
/// producers have open in them. A producer gets a short grace period to commit before its
/// transaction is aborted. Afterwards the logs no longer grow. Safe to retry.
[[nodiscard]] port::Task<Result<void>> fence_topics(client::Cluster& cluster,
                                                    std::vector<Fence> fences);

}  // namespace dlog::mirror
