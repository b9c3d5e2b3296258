/// Reads a partition's commit timestamps for an SQL session.
#pragma once

#include "contract/error.h"
#include "port/task.h"
#include "supervisor/requests/node_log.h"
#include "wire/ipc/messages/log.h"

namespace dlog::supervisor {

/// See `contract::Log::commit_times`. It needs the privilege to read the topic.
[[nodiscard]] port::Task<contract::Result<ipc::CommitTimeList>> find_commit_times(
    NodeLog* log, ipc::FindCommitTimes request);

}  // namespace dlog::supervisor
