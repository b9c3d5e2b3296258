/// Finds the copies of functions and triggers that cannot resume exactly once.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/time.h"
#include "transfer/topics.h"

namespace dlog::transfer {

/// The snapshot at which each copy ends, by topic name. A copy without one has no entry.
using CopySnapshots = std::map<std::string, Timestamp>;

/// Returns the names of the pipelines among `copies` whose own topic, input and outputs do not all
/// end at one snapshot. A trigger also needs the topic of its function, which names the outputs.
/// The caller must give them the setting `schema::kUnalignedPipeline` before it promotes them.
[[nodiscard]] std::vector<std::string> unaligned_pipelines(
    const std::vector<TopicDefinition>& copies, const CopySnapshots& snapshots);

/// Returns the warning about one of those pipelines.
[[nodiscard]] std::string unaligned_note(const std::string& pipeline);

}  // namespace dlog::transfer
