/// Brings one partition of a recovered topic up to its source's manifest.
#pragma once

#include <expected>
#include <string>

#include "node/core.h"
#include "partition/partition.h"
#include "port/stop_signal.h"
#include "port/task.h"

namespace dlog::tierrecovery {

/// Runs one round on the partition's leader. Returns true if the topic is promoted and its list is
/// complete, so that no further round is needed. The error is a message for the operator. A round
/// is safe to repeat, and ends soon after `stopping` is raised.
[[nodiscard]] port::Task<std::expected<bool, std::string>> catch_up(
    node::Core* core, partition::PartitionPtr log, const port::StopSignal* stopping);

}  // namespace dlog::tierrecovery
