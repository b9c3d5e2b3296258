/// The state that one core of a node holds.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/ids.h"
#include "metadata/controller.h"
#include "node/data_directory.h"
#include "node/metrics.h"
#include "node/node_config.h"
#include "node/parts.h"
#include "node/metadata_snapshot.h"
#include "partition/byte_rate.h"
#include "partition/shard.h"
#include "port/ports.h"
#include "port/spawn.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "protocol/error_code.h"
#include "record/reader.h"

namespace dlog::replicas {
class Cluster;
}

namespace dlog::control {
class ClusterSide;
class Controller;
}  // namespace dlog::control

namespace dlog::node {

struct Core;

inline constexpr CoreId kControllerCore{0};

/// Shared by all cores of a node. Everything is fixed before the first connection, but whether the
/// folder is refilling, and `missed_rescue`, which are core 0's.
struct NodeShared {
    DataFolder folder;
    /// Null for a node that is alone.
    replicas::Cluster* cluster = nullptr;
    /// The nodes that vote on the cluster's metadata, as known at the start; empty if this node's
    /// own log says so.
    std::vector<NodeId> controllers;
    /// A later rescue of the cluster than the folder's. The node joins it at its next start.
    ClusterRescue missed_rescue;
    /// With their real ports.
    std::vector<Listener> listeners;
    control::Controller* controller = nullptr;  ///< Lives on kControllerCore.
    std::vector<Core*> cores;
    std::shared_ptr<partition::CleanerBudget> cleaner_budget;
    partition::ByteRate catch_up;
};

/// Touched on its own core only, except `ports.spawn`, through which a coroutine on its way back
/// finds home.
struct Core {
    Core(const port::Ports& core_ports, const NodeConfig& node_config, NodeShared& node_shared)
        : ports(core_ports),
          config(node_config),
          shared(node_shared),
          shard(ports, {.data_dir = node_config.data_dir,
                        .tail_bytes = node_config.tail_bytes,
                        .max_open_files = node_config.open_files_max,
                        .retention_interval = node_config.retention_interval,
                        .checkpoint_interval = node_config.checkpoint_interval,
                        .scrub_interval = node_config.scrub_interval,
                        .cleaner = {.is_enabled = node_config.cleaner_enable,
                                    .budget = node_shared.cleaner_budget,
                                    .backoff = node_config.cleaner_backoff}}) {}
    Core(const Core&) = delete;
    Core& operator=(const Core&) = delete;

    [[nodiscard]] CoreId id() const { return ports.spawn.core(); }
    [[nodiscard]] Core& other(CoreId core) const { return *shared.cores[core.value]; }
    /// The part of that type, such as `part<coordinators::Groups>()`.
    template <class T>
    [[nodiscard]] T& part() const {
        return parts.get<T>();
    }
    /// The answer for a partition that the shard does not hold: `gone` when its topic was deleted
    /// since the request was taken; otherwise it cannot be opened so far, or is elsewhere.
    [[nodiscard]] protocol::ErrorCode missing_error(
        TopicId topic,
        protocol::ErrorCode gone = protocol::ErrorCode::kUnknownTopicOrPartition) const {
        if (view == nullptr || view->find(topic) == nullptr) return gone;
        // In a cluster others hold it, or will lead it when this node is late with its replica.
        return shared.cluster == nullptr ? protocol::ErrorCode::kKafkaStorageError
                                         : protocol::ErrorCode::kNotLeaderOrFollower;
    }

    port::Ports ports;
    const NodeConfig& config;
    NodeShared& shared;
    partition::Shard shard;
    ViewPtr view;
    /// Null for a node that is alone.
    control::ClusterSide* cluster_side = nullptr;
    CoreMetrics metrics;
    /// Working memory of codecs, for validating and recompressing batches.
    record::ReaderScratch scratch;
    /// Producer ids of this core that no client has yet.
    metadata::ProducerIdBlock producer_ids;

    /// Long polls of other cores that watch partitions of this one.
    std::unordered_map<std::uint64_t, port::Notifier*> fetch_watches;
    std::uint64_t next_fetch_watch = 0;

    /// Held by everything that a stop has to wait for: connections, and whatever runs beside them.
    port::Gate work;
    /// Raised when the node begins to stop: nobody waits for new records any longer.
    port::StopSignal stopping;

    /// Last, since they use all of the above until they are destroyed.
    Parts parts;
};

}  // namespace dlog::node
