/// Authorization of topics by name, including the reserved names of hidden topics.
#pragma once

#include <string_view>
#include <vector>

#include "access/principal.h"
#include "access/rules.h"
#include "metadata/state.h"

namespace dlog::node {

/// True if `principal` is the caller, or one of its roles.
[[nodiscard]] bool acts_as(const metadata::State& state, const access::Caller& caller,
                           std::string_view principal);

/// Like `Rules::may`, except for a reserved name (metadata/catalog/hidden_names.h), to which ACLs
/// do not apply. A hidden topic is open to cluster administrators (Alter on the cluster), and to
/// its owner as far as the ACLs on its last name allow. Those ACLs alone are not enough, because
/// they may have been granted for a later topic with that name.
///
/// A view's state table has rows that the view hides, and a prefix ACL for the view covers it. So
/// besides an ACL, only the view's owner and administrators may change it, and others may read it
/// only if they may read all inputs of the view. Likewise, only its owner and administrators may
/// change the topic of a function or trigger, whose records decide what is processed again.
[[nodiscard]] bool may_use_topic(const metadata::State& state, const access::Policy& policy,
                                 const access::Caller& caller, access::Operation operation,
                                 std::string_view name);

/// Whether a privilege on the cluster suffices to create or delete the topic. It does not for the
/// super users' topics, or for `_schemas`, on whose settings all users depend.
[[nodiscard]] bool is_covered_by_cluster(std::string_view name);

/// Returns the dropped topics that the caller may describe, most recently dropped first.
[[nodiscard]] std::vector<metadata::TopicPtr> list_dropped_topics(const metadata::State& state,
                                                                  const access::Policy& policy,
                                                                  const access::Caller& caller);

}  // namespace dlog::node
