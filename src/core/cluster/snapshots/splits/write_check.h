/// Decides whether the leader of a partition with a hash range appends a batch.
#pragma once

#include <cstdint>

#include "base/bytes.h"

namespace dlog::node {
struct Core;
}
namespace dlog::partition {
class Partition;
}

namespace dlog::splits {

enum class WriteVerdict : std::uint8_t {
    kAppend,
    /// The producer must retry: a change is in progress, or the leader may not know of one.
    kRetry,
    /// The batch is not in the log, and never will be. A producer may send its records elsewhere.
    /// If it is transactional, it only means that the transaction must abort.
    kSealed,
};

/// Call it on the partition's core, in the event loop turn of the append. `batch` must be valid.
[[nodiscard]] WriteVerdict check_write(node::Core& owner, const partition::Partition& log,
                                       ByteView batch);

}  // namespace dlog::splits
