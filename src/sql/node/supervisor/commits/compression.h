/// Compresses the batches of a large commit, as a Kafka producer would.
#pragma once

#include <vector>

#include "node/core.h"
#include "port/task.h"
#include "supervisor/commits/records.h"

namespace dlog::supervisor {

/// Compresses with zstd in the compute pool. It leaves a small commit alone, for which latency
/// matters more than size, and also topics whose leaders choose the codec or encrypt the values.
/// Call it before the first attempt to write the batches.
[[nodiscard]] port::Task<void> compress_batches(node::Core* core,
                                                std::vector<CommitBatch*> batches);

}  // namespace dlog::supervisor
