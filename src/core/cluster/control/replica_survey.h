/// Collects the state of partition replicas before an unclean recovery.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "consensus/raft/journal.h"
#include "consensus/raft/unclean_recovery_rules.h"
#include "node/metadata_snapshot.h"
#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::control {

struct Survey {
    struct Partition {
        std::vector<consensus::raft::ReplicaReport> reports;
        /// A live node that may have a replica but did not respond, or that knows a different
        /// replica assignment. If set, a recovery could miss the most up-to-date replica.
        std::optional<NodeId> unsure;
    };
    /// In the order of the request.
    std::vector<Partition> partitions;
    /// The start counter of each node that responded, used to detect a later restart.
    std::map<NodeId, LeaderEpoch> node_epochs;
};

/// Must be called on the controller core. `view` must contain all `groups`.
[[nodiscard]] port::Task<Survey> survey_replicas(node::Core* home, node::MetadataPtr view,
                                                 std::vector<consensus::raft::GroupId> groups);

/// Handles the kSurveyCall RPC.
[[nodiscard]] port::Task<std::optional<Buffer>> answer_survey_call(node::Core& core,
                                                                   Buffer question);

}  // namespace dlog::control
