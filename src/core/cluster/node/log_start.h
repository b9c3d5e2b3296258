/// The log start offset that readers see. TRUNCATE only stores start offsets in the topic's
/// definition; the records stay in the log for time travel (control/reclaimer.h deletes them).
#pragma once

#include "base/hybrid_time.h"
#include "base/ids.h"
#include "partition/partition_types.h"

namespace dlog::partition {
class Partition;
}

namespace dlog::node {

struct Core;

/// Returns the log start under the definition that was in effect at `time`. A truncation counts
/// only up to the high watermark. Call it on the partition's core.
[[nodiscard]] Offset visible_start(const Core& owner, const partition::Partition& log,
                                   HybridTime time = kHybridTimeMax);

/// Returns the first offset that Fetch serves. A cut names its own start, which may precede a
/// TRUNCATE.
[[nodiscard]] Offset fetch_start(const Core& owner, const partition::Partition& log,
                                 partition::Isolation isolation);

}  // namespace dlog::node
