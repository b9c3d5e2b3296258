/// Decides which rules and roles a cluster gets and loses when a state is applied to it.
#pragma once

#include <string>
#include <vector>

#include "access/rule.h"
#include "client/admin/access.h"
#include "transfer/cluster_state.h"

namespace dlog::transfer {

struct RoleStep {
    client::RoleChange change = client::RoleChange::kCreate;
    std::string role;
    std::string member = {};
    bool operator==(const RoleStep&) const = default;
};

/// The steps are taken in the order of the members. So the client gets its new rights before it
/// loses old ones.
struct AccessPlan {
    std::vector<RoleStep> grants;
    /// First those that concern the client, then those that deny.
    std::vector<access::Rule> added;
    std::vector<access::Rule> removed;
    std::vector<RoleStep> revocations;
    Notes notes;
};

/// Returns true for a super user and for the node's owner. No rule limits their rights.
[[nodiscard]] bool is_super_user(const client::CallerReport& caller);

/// `present` is the target's state, with its rules and roles. The plan has no steps if they would
/// take from `caller` a right to the cluster, to topics or to groups.
[[nodiscard]] AccessPlan plan_access(const ClusterState& present, const ClusterState& wanted,
                                     const ClusterState& earlier,
                                     const client::CallerReport& caller);

}  // namespace dlog::transfer
