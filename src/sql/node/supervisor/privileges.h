/// The privileges of an SQL session. Sessions with equal privileges share an engine process.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "access/principal.h"
#include "access/rule.h"
#include "access/rules.h"
#include "access/tenant.h"
#include "node/core.h"

namespace dlog::supervisor {

/// A snapshot of a caller's privileges on topics and ACLs. The core must outlive it.
class Privileges {
  public:
    Privileges(const node::Core& core, access::Caller caller);

    [[nodiscard]] const access::Caller& caller() const { return caller_; }
    /// Returns a hash of the applicable ACLs as 32 hexadecimal digits, or an empty string if the
    /// caller has full privileges. For a tenant's user, the tenant's prefix precedes the hash.
    [[nodiscard]] std::string name() const;
    /// Returns whether the ACLs in this snapshot allow the operation.
    [[nodiscard]] bool may(access::Operation operation, std::string_view topic) const;
    [[nodiscard]] bool may_at_cluster(access::Operation operation) const;
    [[nodiscard]] std::string_view tenant() const { return access::tenant_of(caller_); }
    [[nodiscard]] bool administers_tenant() const { return administers_tenant_; }
    /// Returns whether the caller may create a topic under at least one name.
    [[nodiscard]] bool may_create_some() const;
    /// Returns whether this session may view and cancel the other's statements. The node's owner
    /// and `super.users` may do so for all sessions. Users with ALTER on the cluster may do so for
    /// all sessions except those of the owner and super users. Other users may do so only for their
    /// own sessions that have no additional privileges, because a compromised engine can send
    /// requests as any of its users. A tenant's administrator oversees the tenant's sessions.
    [[nodiscard]] bool oversees(const Privileges& other) const;
    /// Returns false if a privilege of `earlier` has been lost: one of its allow ACLs was removed,
    /// or a new deny ACL restricts one.
    [[nodiscard]] bool includes(const Privileges& earlier) const;
    /// True only if the same ACLs still apply to the caller. It is much faster than a new snapshot.
    [[nodiscard]] bool is_current(const node::Core& core) const;

  private:
    void add_rules_of(const std::string& principal);
    /// Returns whether the deny ACL overlaps any of the allow ACLs.
    [[nodiscard]] bool is_limited_by(const access::Rule& denying) const;

    const access::Policy* policy_;
    access::Caller caller_;
    access::Rules rules_;
    bool may_all_ = false;
    bool administers_tenant_ = false;
    /// The applicable ACLs, without principals and hosts, sorted and deduplicated.
    std::vector<access::Rule> allowing_;
    std::vector<access::Rule> denying_;
};

/// Formats a `Privileges::name` for the node's log.
[[nodiscard]] inline std::string_view shown_privileges(std::string_view name) {
    return name.empty() ? "all" : name;
}

/// Estimates the number of distinct privilege sets: one per user or role with an allow ACL on
/// topics, plus one for fully privileged callers. Tenants do not count.
[[nodiscard]] std::size_t count_sets_of_privileges(const node::Core& core);

}  // namespace dlog::supervisor
