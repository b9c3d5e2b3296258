/// Ranges up to the last stable offsets, which involve only the partitions' leaders.
#pragma once

#include <cstdint>
#include <span>

#include "contract/error.h"
#include "contract/log.h"
#include "node/metadata_snapshot.h"
#include "port/task.h"
#include "supervisor/requests/node_log.h"

namespace dlog::supervisor {

/// Each partition is independent of the others. A negative `partition` means all partitions.
[[nodiscard]] port::Task<contract::Result<contract::SnapshotRanges>> find_untimed_ranges(
    NodeLog* log, std::span<const node::TopicView* const> topics, std::int32_t partition);

}  // namespace dlog::supervisor
