/// Runs a round (`streaming/view_refresh.h`) over materialized views of several owners. No engine
/// has the privileges for that.
///
/// 1. Lock the requested views and all views upstream of them, in `live::refresh_order`.
/// 2. Take a snapshot.
/// 3. Refresh each view in a session of its owner as soon as its inputs are done, and unlock it.
///
/// A user who may read a view can thus cause its refresh, but cannot keep it locked: a wait for
/// another lock is bounded, and a refresh waits only for the view's own inputs.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "contract/error.h"
#include "port/task.h"
#include "statements/live/round.h"
#include "supervisor/requests/node_log.h"
#include "supervisor/service.h"

namespace dlog::supervisor {

/// See `contract::Node::refresh_views`. Runs on the core of `log`, for the session `process`.
[[nodiscard]] port::Task<contract::Result<live::Round>> run_view_round(
    Service* service, NodeLog* log, std::int32_t process, std::vector<std::string> views);

}  // namespace dlog::supervisor
