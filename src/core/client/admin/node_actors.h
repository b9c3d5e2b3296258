/// Lists the node's own actors: live views, continuous queries, pipelines and partitions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::client {

struct NodeActor {
    std::string kind;
    std::string name;  ///< TOPIC:PARTITION for a partition
    std::string status;
    std::optional<std::int64_t> leader = {};
    std::optional<std::int64_t> lag = {};  ///< in offsets
    std::string error = {};
};

/// Lists the actors of a feature.
using NodeActorSource = port::Task<Result<std::vector<NodeActor>>> (*)(Cluster& cluster);

/// Returns those that the user may describe, partitions last. It sends a request for each topic.
[[nodiscard]] port::Task<Result<std::vector<NodeActor>>> find_node_actors(
    Cluster& cluster, std::vector<NodeActorSource> sources);

[[nodiscard]] std::string node_actor_json(const NodeActor& actor);

}  // namespace dlog::client
