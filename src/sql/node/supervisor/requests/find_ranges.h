/// Takes snapshots and cuts for an SQL session.
#pragma once

#include "contract/error.h"
#include "contract/log.h"
#include "port/task.h"
#include "supervisor/requests/node_log.h"
#include "wire/ipc/messages/log.h"

namespace dlog::supervisor {

/// See `contract::Log::ranges_at`. It checks the user's read privilege, and calls the leaders
/// without a Kafka client. If the request names one partition, the ranges of the others are empty.
[[nodiscard]] port::Task<contract::Result<contract::SnapshotRanges>> find_ranges(
    NodeLog* log, const ipc::FindRanges* request);

/// Serves the maintenance session. Row stores and column files follow each partition's stable end
/// periodically, and a snapshot would poll all nodes and renew read leases each time. So only
/// `ranges_at` takes one there.
[[nodiscard]] port::Task<contract::Result<contract::SnapshotRanges>> find_background_ranges(
    NodeLog* log, const ipc::FindRanges* request);

}  // namespace dlog::supervisor
