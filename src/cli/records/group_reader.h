/// `dlog consume --group` reads as a member of a consumer group.
#pragma once

#include "cli/records/consume_plan.h"
#include "port/task.h"

namespace dlog::cli {

/// Joins the group, prints records from the assigned partitions, commits the printed offsets, and
/// leaves. Stops on the same conditions as a standalone consumer, or on a signal. Returns the exit
/// code.
[[nodiscard]] port::Task<int> read_in_group(Session& session, ConsumePlan plan);

}  // namespace dlog::cli
