/// Plans the ACL and role changes that are needed to apply a saved state to a cluster.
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

/// The steps run in the order of these fields, so the client gains its new privileges before it
/// loses old ones.
struct AccessPlan {
    std::vector<RoleStep> grants;
    /// Ordered with the client's own ACLs first, and DENY before ALLOW.
    std::vector<access::Rule> added;
    std::vector<access::Rule> removed;
    std::vector<RoleStep> revocations;
    Notes notes;
};

/// `present` is the target's state, and must include ACLs and roles. The plan is empty if `caller`
/// would lose a privilege on the cluster, a topic or a group.
[[nodiscard]] AccessPlan plan_access(const ClusterState& present, const ClusterState& wanted,
                                     const ClusterState& earlier,
                                     const client::CallerReport& caller);

}  // namespace dlog::transfer
