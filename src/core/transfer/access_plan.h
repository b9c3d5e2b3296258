/// Plans the ACL and role changes that are needed to apply a saved state to a cluster.
#pragma once

#include <string>
#include <vector>

#include "access/rules.h"
#include "client/admin/access.h"
#include "transfer/cluster_state.h"

namespace dlog::transfer {

struct RoleStep {
    client::RoleChange change = client::RoleChange::kCreate;
    std::string role;
    std::string member = {};
    bool operator==(const RoleStep&) const = default;
    void apply_to(access::Rules& rules) const;
};

/// The changes run in the order of these fields.
struct AccessStage {
    std::vector<RoleStep> roles = {};
    std::vector<access::Rule> added = {};
    std::vector<access::Rule> removed = {};
};

/// The changes are not atomic, and any may fail. So access first only shrinks and then only grows:
/// no copied ACL ever gives anybody but the caller what both the old and the new state deny.
struct AccessPlan {
    std::vector<AccessStage> stages;
    Notes notes;
};

/// `present` is the target's state, and must include ACLs and roles. The plan has no stages if
/// `caller` would lose a privilege on the cluster, a topic or a group.
[[nodiscard]] AccessPlan plan_access(const ClusterState& present, const ClusterState& wanted,
                                     const ClusterState& earlier,
                                     const client::CallerReport& caller);

}  // namespace dlog::transfer
