/// Asks the replicas of partitions for their state, before a rescue.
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
        /// A node that lives and may have a replica has not answered, or knows other replicas than
        /// the asker. A rescue now could pass over the best replica.
        std::optional<NodeId> unsure;
    };
    /// In the order in which they were asked for.
    std::vector<Partition> partitions;
    /// The start of each node that has answered.
    std::map<NodeId, LeaderEpoch> node_epochs;
};

/// On the controller's core. `view` has all `groups`.
[[nodiscard]] port::Task<Survey> survey_replicas(node::Core* home, node::ViewPtr view,
                                                 std::vector<consensus::raft::GroupId> groups);

/// Answers kSurveyCall.
[[nodiscard]] port::Task<std::optional<Buffer>> answer_survey_call(node::Core& core,
                                                                   Buffer question);

}  // namespace dlog::control
