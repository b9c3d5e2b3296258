/// Unclean recovery of a cluster that has lost a majority of its controllers. An operator stops one
/// remaining node, the survivor, and marks its data directory. On its next start it is the only
/// controller and uses its local metadata. Every other node detects this when it connects to a
/// recovered node, restarts, and copies the survivor's metadata.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "port/ports.h"
#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::control {

/// The contents of a stopped node's data directory that matter for unclean recovery.
struct DirectorySurvey {
    struct Partition {
        std::string topic;
        std::int32_t number = 0;
        std::vector<NodeId> replicas;
        /// The log end offset of the local replica; empty if there is no local replica.
        std::optional<Offset> end = {};
    };
    NodeId node;
    std::string cluster_id;
    std::vector<NodeId> nodes;
    /// The node with the highest epoch, and then the highest end offset, has the most recent
    /// metadata.
    LeaderEpoch metadata_epoch;
    Offset metadata_end;
    /// True if the node was still rebuilding its replicas from other nodes.
    bool is_refilling = false;
    bool has_encrypted_topics = false;
    std::vector<Partition> partitions;
};

/// Inspects the data directory of a stopped node. Returns an error message if the node cannot be
/// the survivor.
[[nodiscard]] port::Task<std::expected<DirectorySurvey, std::string>> survey_dir(
    port::Ports ports, std::string data_dir);
/// Marks a directory accepted by `survey_dir` as the survivor's. Only one file is replaced, so the
/// change is atomic.
[[nodiscard]] port::Task<std::expected<void, std::string>> mark_survivor(port::Ports ports,
                                                                         std::string data_dir);

// The functions below run on the controller core of a running node.

/// Makes the first metadata change after an unclean recovery, on the surviving node, before that
/// node serves any request.
[[nodiscard]] port::Task<std::expected<void, std::string>> take_over(node::Core* home);
/// Checks the cluster name in a peer's handshake. If it shows a later unclean recovery of this
/// cluster, the node requests a restart. If it shows a conflicting recovery, the node raises an
/// alarm.
void detect_recovery(node::Core& home, std::string_view cluster_name);
/// Persists a recovery detected by `detect_recovery` to the data directory. Called at the end of
/// shutdown.
[[nodiscard]] port::Task<void> save_missed_recovery(node::Core* home);

}  // namespace dlog::control
