/// The audit of what a part of the node refuses by itself, so that no request is sent.
#pragma once

#include <string_view>

#include "access/principal.h"
#include "guard/core_guard.h"
#include "node/core.h"

namespace dlog::kafka {

/// The caller may not alter the cluster, which `action` takes. The call is made on `core`.
inline void note_inner_refusal(node::Core& core, const access::Caller& caller,
                               std::string_view client_id, std::string_view action) {
    core.part<guard::CoreGuard>().audit.note({.event = "refusal",
                                              .caller = &caller,
                                              .client_id = client_id,
                                              .action = action,
                                              .resources = "cluster:kafka-cluster",
                                              .outcome = "alter is not allowed"});
}

}  // namespace dlog::kafka
