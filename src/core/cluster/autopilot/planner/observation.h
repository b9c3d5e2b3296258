/// The planner's input: its settings, and the cluster as the controller saw it in one round. Rates
/// are in bytes per second, averaged since the previous round.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace dlog::planner {

enum class Mode : std::uint8_t { kOff, kPropose, kAct };

/// The comments name the broker settings, which have the defaults and descriptions.
struct Settings {
    Mode mode = Mode::kPropose;  ///< autopilot.mode
    Duration lost_after;         ///< autopilot.node.lost.ms
    std::size_t moves_max = 0;   ///< autopilot.moves.max
    double tolerance = 0;        ///< autopilot.balance.percent, as a fraction
    double imbalance_min = 0;    ///< autopilot.balance.min.bytes.per.second
    double disk_full = 1;        ///< autopilot.disk.full.percent, as a fraction
    bool limits_clients = true;  ///< autopilot.client.limits.enable
    /// auto.leader.rebalance.enable
    bool has_preferred_leaders = true;
    /// autopilot.pinned.topics: names, or prefixes that end with '*'.
    std::vector<std::string> pinned = {};
};

struct ClientLoad {
    /// "user ann", or "client-id loader" for an anonymous client. Empty for the sum of the clients
    /// that cannot be limited.
    std::string name;
    double share = 0;  ///< The fraction of the core's time.
    double requests_per_second = 0;
};

struct CoreLoad {
    double busy = 0;  ///< The fraction of the time in which the event loop was not idle.
    /// Empty if the core was too idle to measure its clients.
    std::vector<ClientLoad> clients = {};
};

struct Node {
    NodeId id;
    std::string rack = {};
    LeaderEpoch epoch = {};  ///< It changes when the node restarts.
    bool is_up = true;
    bool is_draining = false;
    bool is_filling = false;
    bool is_controller = false;
    /// True if the node has the metadata log, so that it can become a controller at once.
    bool has_metadata = true;
    /// If false, the remaining fields are unknown, and so are the rates of its partitions.
    bool has_report = true;
    std::int64_t total_bytes = 0;
    std::int64_t free_bytes = 0;
    std::int64_t log_bytes = 0;
    std::vector<CoreLoad> cores = {};
};

/// The most frequent key among a partition's latest records.
struct HotKey {
    double share = 0;    ///< Its fraction of their bytes.
    Offset offset = {};  ///< A record that has this key.
};

struct Partition {
    /// The preferred leader is first. During a reassignment, these are the target replicas.
    std::vector<NodeId> replicas;
    /// The replicas before the reassignment; empty unless one is in progress.
    std::vector<NodeId> former_replicas = {};
    std::int32_t revision = 0;
    /// It has a leader, which reaches a write quorum.
    bool can_commit = true;
    bool is_in_sync = true;
    /// The controller still restores its replicas after an unclean recovery.
    bool is_recovering = false;
    std::int64_t size_bytes = 0;  ///< The size of the largest replica.
    double produce_rate = 0;
    double fetch_rate = 0;
    /// Absent unless the keys were sampled in this round.
    std::optional<HotKey> hot_key = {};

    [[nodiscard]] bool is_moving() const { return !former_replicas.empty(); }
};

/// The thresholds of a topic whose partitions split and merge. A rate of 0 disables its rule.
struct RangePolicy {
    /// The open partitions in the order of their hash ranges. Empty while a change is in progress.
    std::vector<std::int32_t> open = {};
    double split_rate = 0;
    double merge_rate = 0;
    std::size_t open_min = 1;
    std::size_t open_max = 1;
};

struct Topic {
    TopicId id;
    std::string name;
    std::vector<Partition> partitions = {};
    RangePolicy ranges = {};
};

struct Observation {
    Instant now;
    std::vector<Node> nodes = {};
    std::vector<Topic> topics = {};
};

}  // namespace dlog::planner
