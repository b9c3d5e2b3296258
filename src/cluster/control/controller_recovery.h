/// The rescue of a cluster that has lost most of its controllers. A person stops one node that is
/// left, the survivor, and marks its data folder. At its next start it is the only controller, with
/// its own copy of the metadata. Every other node learns of that when it meets a node of the
/// rescued cluster, starts again, and copies the survivor's metadata.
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

/// The contents of a stopped node's data folder, as far as a rescue depends on them.
struct FolderSurvey {
    struct Partition {
        std::string topic;
        std::int32_t number = 0;
        std::vector<NodeId> replicas;
        /// Where the replica in this folder ends; empty if there is none.
        std::optional<Offset> end = {};
    };
    NodeId node;
    std::string cluster_id;
    std::vector<NodeId> nodes;
    /// Of several nodes, the one with the latest epoch and then the latest end knows most.
    LeaderEpoch metadata_epoch;
    Offset metadata_end;
    /// The node was still copying from the others.
    bool is_refilling = false;
    bool has_encrypted_topics = false;
    std::vector<Partition> partitions;
};

/// Reads the folder of a node that does not run. The reason in words if that cannot be a survivor.
[[nodiscard]] port::Task<std::expected<FolderSurvey, std::string>> survey_folder(
    port::Ports ports, std::string data_dir);
/// Makes the node of a folder that `survey_folder` has accepted the survivor. One file is replaced,
/// so a crash leaves all of it or nothing.
[[nodiscard]] port::Task<std::expected<void, std::string>> mark_survivor(port::Ports ports,
                                                                         std::string data_dir);

// On the controller's core of a node that runs.

/// The survivor's first change of the metadata, before it serves anybody.
[[nodiscard]] port::Task<std::expected<void, std::string>> take_over(node::Core* home);
/// Checks the cluster name in a peer's greeting. If it shows a later rescue of this cluster, the
/// node asks to be restarted. If it shows a rival rescue, the node raises an alarm.
void notice_rescue(node::Core& home, std::string_view cluster_name);
/// At the end of a stop: writes a rescue that was noticed to the data folder.
[[nodiscard]] port::Task<void> keep_missed_rescue(node::Core* home);

}  // namespace dlog::control
