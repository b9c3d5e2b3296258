/// The rights of an SQL session. Sessions with equal rights share a process of the engine.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "access/principal.h"
#include "access/rule.h"
#include "access/rules.h"
#include "node/core.h"

namespace dlog::supervisor {

/// A caller's rights to topics and to the rules, as they were at one moment. Made on a core, which
/// outlives it.
class Rights {
  public:
    Rights(const node::Core& core, access::Caller caller);

    [[nodiscard]] const access::Caller& caller() const { return caller_; }
    /// Returns a hash of the rules that apply, as 32 hexadecimal digits. Returns an empty text if
    /// the caller may do everything.
    [[nodiscard]] std::string name() const;
    /// Whether the rules allowed it at that moment.
    [[nodiscard]] bool may(access::Operation operation, std::string_view topic) const;
    [[nodiscard]] bool may_at_cluster(access::Operation operation) const;
    /// Whether there is a name with which the caller might create a topic.
    [[nodiscard]] bool may_create_some() const;
    /// Whether this session may see the other one's statements, and end them. The owner and
    /// `super.users` oversee all, and those who may alter the cluster oversee all but these.
    /// Anybody else oversees the same user's sessions that have no further rights: an engine that
    /// was taken over can ask in the name of each of its users.
    [[nodiscard]] bool oversees(const Rights& other) const;
    /// False if a rule of `earlier` that allowed something is gone, or a new rule denies some of
    /// it.
    [[nodiscard]] bool includes(const Rights& earlier) const;

  private:
    void add_rules_of(const std::string& principal);
    /// Whether the rule, which denies, takes something away from those that allow.
    [[nodiscard]] bool is_limited_by(const access::Rule& denying) const;

    const access::Policy* policy_;
    access::Caller caller_;
    access::Rules rules_;
    bool may_all_ = false;
    /// The rules that apply, without their principals and hosts: in order, each once.
    std::vector<access::Rule> allowing_;
    std::vector<access::Rule> denying_;
};

/// Returns a `Rights::name` as the node's log shows it.
[[nodiscard]] inline std::string_view shown_rights(std::string_view name) {
    return name.empty() ? "all" : name;
}

/// Estimates how many sets of rights the callers of this node have: one for each user or role that
/// is allowed something with topics, and one for those who may do everything.
[[nodiscard]] std::size_t count_sets_of_rights(const node::Core& core);

}  // namespace dlog::supervisor
