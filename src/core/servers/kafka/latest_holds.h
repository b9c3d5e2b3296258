/// Keeps a node with stale metadata from erasing what a new lock or legal hold protects.
#pragma once

#include "control/catalog_calls.h"
#include "node/core.h"
#include "port/task.h"

namespace dlog::kafka {

/// Returns true once this node knows all locks and holds that were acknowledged before the call.
[[nodiscard]] inline port::Task<bool> learn_latest_holds(node::Core* core) {
    if (core->shared.cluster == nullptr) co_return true;
    co_return co_await control::catch_up_with_controller(core,
                                                         core->ports.clock.now() + seconds(5));
}

}  // namespace dlog::kafka
