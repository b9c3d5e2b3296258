/// Audits actions that a node component takes or denies on its own, without a Kafka request that
/// would be audited.
#pragma once

#include <string_view>

#include "access/principal.h"
#include "guard/core_guard.h"
#include "node/audited_change.h"
#include "node/core.h"

namespace dlog::kafka {

/// Records that the caller lacks the Alter privilege on the cluster, which `action` requires. Call
/// it on `core`.
inline void note_inner_rejection(node::Core& core, const access::Caller& caller,
                                 std::string_view client_id, std::string_view action) {
    core.part<guard::CoreGuard>().audit.note({.event = "refusal",
                                              .caller = &caller,
                                              .client_id = client_id,
                                              .action = action,
                                              .resources = "cluster:kafka-cluster",
                                              .outcome = "alter is not allowed"});
}

/// Records that a query has failed for lack of a privilege. Its text is not recorded, because it
/// may contain values and passwords. Call it on `core`.
inline void note_denied_query(node::Core& core, const access::Caller& caller,
                              std::string_view client_id, std::string_view error) {
    core.part<guard::CoreGuard>().audit.note({.event = "refusal",
                                              .caller = &caller,
                                              .client_id = client_id,
                                              .action = "Query",
                                              .outcome = error});
}

/// Returns when the event is in the audit log. Call it on `core`.
[[nodiscard]] port::Task<void> audit_inner_change(node::Core* core, access::Caller caller,
                                                  std::string_view client_id,
                                                  node::AuditedChange change);

}  // namespace dlog::kafka
