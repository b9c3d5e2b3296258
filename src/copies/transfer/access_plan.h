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

    /// An accepted plan has all stages, even if they are empty.
    [[nodiscard]] bool is_rejected() const { return stages.empty(); }
};

/// `present` is the target's state, and must include ACLs and roles. The plan is rejected if
/// `caller` would lose a privilege on the cluster, a topic or a group.
[[nodiscard]] AccessPlan plan_access(const ClusterState& present, const ClusterState& wanted,
                                     const ClusterState& earlier,
                                     const client::CallerReport& caller);

/// Adds the ACLs, roles and users of `other` to `state`. After an incomplete application, the next
/// one must be able to remove those of both.
void merge_access(ClusterState& state, const ClusterState& other);

/// Takes the parts of `state` that could not be read from `earlier`, so that deletions in them are
/// detected once they are readable again.
void keep_unread_parts(ClusterState& state, const ClusterState& earlier);

}  // namespace dlog::transfer
