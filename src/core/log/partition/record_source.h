/// Fetches data from other replicas if the local copy is corrupt or has only placeholder batches.
#pragma once

#include <cstddef>
#include <optional>

#include "base/buffer.h"
#include "base/ids.h"
#include "port/task.h"

namespace dlog::partition {

struct PartitionKey;

/// Owned by one core.
class RecordSource {
  public:
    virtual ~RecordSource() = default;
    /// Fetches whole batches from another replica, starting with the one that contains `from`: at
    /// least one, then as many as fit in `max_bytes`, up to the committed offset `next`. Returns
    /// nullopt if no replica with the records responds.
    [[nodiscard]] virtual port::Task<std::optional<Buffer>> records(PartitionKey key, Offset from,
                                                                    Offset next,
                                                                    std::size_t max_bytes) = 0;
    /// Like `records`, for the result of another replica's `CommitTimes::export_page`.
    [[nodiscard]] virtual port::Task<std::optional<Buffer>> commit_page(PartitionKey key,
                                                                        Offset from,
                                                                        Offset next) = 0;
};

}  // namespace dlog::partition
