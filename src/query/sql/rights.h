/// What a session of SQL may do, and with whom it shares a process of the engine.
#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <string_view>

#include "access/principal.h"
#include "access/rule.h"
#include "access/rules.h"
#include "node/core.h"

namespace dlog::sql {

/// A caller's rights to topics, as they were at one moment. Made on a core, which outlives it.
class Rights {
  public:
    Rights(const node::Core& core, access::Caller caller);

    [[nodiscard]] const access::Caller& caller() const { return caller_; }
    /// The same for callers to whom the same rules apply: 32 hexadecimal digits. It is empty for
    /// those who may do everything.
    [[nodiscard]] std::string name() const;
    /// Whether the rules allowed it at that moment.
    [[nodiscard]] bool may(access::Operation operation, std::string_view topic) const;
    /// False if a rule that allowed something is gone since `earlier`, or one that denies is new.
    [[nodiscard]] bool includes(const Rights& earlier) const;

  private:
    void add_rules_of(const std::string& principal);

    const access::Policy* policy_;
    access::Caller caller_;
    access::Rules rules_;
    bool may_all_ = false;
    /// The rules that apply, each as a text that names no principal.
    std::set<std::string> allowing_;
    std::set<std::string> denying_;
};

/// Estimates how many sets of rights the callers of this node have: one for each user or role with
/// rules about topics, and one for those who may do everything.
[[nodiscard]] std::size_t count_sets_of_rights(const node::Core& core);

}  // namespace dlog::sql
