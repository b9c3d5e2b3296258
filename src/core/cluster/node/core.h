/// The state that one core of a node holds.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/ids.h"
#include "metadata/controller.h"
#include "node/data_directory.h"
#include "node/metadata_snapshot.h"
#include "node/metrics.h"
#include "node/node_config.h"
#include "node/parts.h"
#include "partition/byte_rate.h"
#include "partition/shard.h"
#include "port/ports.h"
#include "port/retry.h"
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

/// State shared by all cores of a node. It is immutable once the node accepts connections, except
/// for the atomics, and `dir.meta.is_refilling`, `missed_rescue` and `move_throttle` of core 0.
struct NodeShared {
    DataDirectory dir;
    /// Null for a standalone node.
    replicas::Cluster* cluster = nullptr;
    /// The voters of the metadata log as known at startup; empty if they come from this node's own
    /// log.
    std::vector<NodeId> controllers;
    /// An unclean recovery of the cluster that happened without this node. The node rejoins the
    /// recovered cluster at its next start.
    ControllerRecovery missed_rescue;
    /// The listeners, with the ports actually bound.
    std::vector<Listener> listeners;
    control::Controller* controller = nullptr;  ///< Owned by kControllerCore.
    std::vector<Core*> cores;
    std::shared_ptr<partition::CleanerBudget> cleaner_budget;
    partition::ByteRate catch_up;
    /// The autopilot's limit for `catch_up`, which applies unless the operator has set one.
    struct {
        double bytes_per_second = 0;
        Instant until;
    } move_throttle;
    // The inputs of node/health.h.
    std::atomic<Instant> metadata_lease_end = Instant{};
    std::atomic<bool> has_failed_disk = false;
};

/// Accessed only on its own core, except for `ports.spawn`, which a coroutine uses to hop back to
/// this core.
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
    /// Returns the state of a retry loop that ends at shutdown.
    [[nodiscard]] port::Retry retry(RetryPolicy policy) { return {ports.clock, stopping, policy}; }
    /// Returns this core's component of type `T`, for example `part<coordinators::Groups>()`.
    template <class T>
    [[nodiscard]] T& part() const {
        return parts.get<T>();
    }
    /// Returns the error code for a partition that is not open on this core. That is `gone` if its
    /// topic was deleted after the request arrived; otherwise the partition could not be opened
    /// yet, or is on other nodes.
    [[nodiscard]] protocol::ErrorCode missing_error(
        TopicId topic,
        protocol::ErrorCode gone = protocol::ErrorCode::kUnknownTopicOrPartition) const {
        if (view == nullptr || view->find(topic) == nullptr) return gone;
        // In a cluster, other nodes hold the partition, or will lead it if this node is slow to
        // open its replica.
        return shared.cluster == nullptr ? protocol::ErrorCode::kKafkaStorageError
                                         : protocol::ErrorCode::kNotLeaderOrFollower;
    }

    port::Ports ports;
    const NodeConfig& config;
    NodeShared& shared;
    partition::Shard shard;
    MetadataPtr view;
    /// Null for a standalone node.
    control::ClusterSide* cluster_side = nullptr;
    CoreMetrics metrics;
    /// Scratch memory of the codecs, for validating and recompressing batches.
    record::ReaderScratch scratch;
    /// This core's block of unassigned producer ids.
    metadata::ProducerIdBlock producer_ids;

    /// Long polls of other cores that watch partitions of this one.
    std::unordered_map<std::uint64_t, port::Notifier*> fetch_watches;
    std::uint64_t next_fetch_watch = 0;

    /// Held by everything that shutdown must wait for: connections and background tasks.
    port::Gate work;
    /// Raised when shutdown begins; ends all waits for new records.
    port::StopSignal stopping;

    /// The core's components. Declared last, because they use all the members above until they are
    /// destroyed.
    Parts parts;
};

}  // namespace dlog::node
