/// Counts a node's column files for ListRanges, without starting an SQL engine.
#pragma once

#include "node/core.h"
#include "port/task.h"
#include "protocol/messages/list_ranges.h"

namespace dlog::kafka {

/// Adds the files of all engines to the partitions that `response` has a range for.
[[nodiscard]] port::Task<void> count_column_files(node::Core* core,
                                                  protocol::ListRangesResponse* response);

}  // namespace dlog::kafka
