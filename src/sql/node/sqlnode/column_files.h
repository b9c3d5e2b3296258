/// Counts a node's column files for ListRanges, without starting an SQL engine.
#pragma once

#include "node/core.h"
#include "port/task.h"
#include "protocol/messages/list_ranges.h"

namespace dlog::sqlnode {

/// Adds the column file counts of all engines to each partition for which `response` has an offset
/// range.
[[nodiscard]] port::Task<void> count_column_files(node::Core* core,
                                                  protocol::ListRangesResponse* response);

}  // namespace dlog::sqlnode
