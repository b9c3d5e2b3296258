/// The interface through which a partition reads the records that are only in tiered storage
/// (KIP-405). `tierreader` implements it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/buffer.h"
#include "base/hybrid_time.h"
#include "base/ids.h"
#include "base/time.h"
#include "partition/partition_types.h"
#include "port/task.h"
#include "storage/aborted_transactions.h"
#include "storage/timestamps/commit_page.h"

namespace dlog::partition {

/// Batches of one remote segment.
struct RemoteBatches {
    /// Whole, contiguous and verified batches, as they were uploaded. The buffer may be shared.
    Buffer batches;
    /// From the same remote segment: at least the aborted transactions that have a record or their
    /// marker in `batches`. The partition uses the producer id and both offsets to select them.
    std::vector<storage::AbortedTransaction> aborted = {};
};

/// The part of a remote segment that a timestamp search must read.
struct RemoteScan {
    Offset from;  ///< No earlier record of the segment matches.
    Offset end;   ///< The end of the segment.
};

/// Owned by one core, and called on it for the partitions of that core.
///
/// Every call ends within a bounded time, and promptly once the node is stopping. A call fails if
/// the list or an object is unavailable or corrupt, or if no listed segment has an offset that it
/// needs. The implementation logs the cause and the object's name. The partition reports every
/// failure as kRemoteFailed, unless the log start has passed the offset meanwhile.
///
/// A call covers offsets below the partition's local log start offset, which this node may have
/// learned from another replica. So a cached list that ends too early must be refreshed, and must
/// never be taken to mean that there are no such records.
class RemoteLog {
  public:
    virtual ~RemoteLog() = default;

    /// Reads the batch that contains `from`, and then as many as fit in `max_bytes`, end at or
    /// before `limit`, and are in the same remote segment. `limit` is a batch boundary after
    /// `from`. The partition runs the reads of a Fetch in the background and keeps their results.
    [[nodiscard]] virtual port::Task<Result<RemoteBatches>> read(PartitionKey key, Offset from,
                                                                 Offset limit,
                                                                 std::size_t max_bytes) = 0;

    /// Finds the first segment that overlaps [from, to) and whose maximum timestamp is at least
    /// `time`, or nullopt if there is none. The partition reads and decodes the records.
    [[nodiscard]] virtual port::Task<Result<std::optional<RemoteScan>>> find_time(PartitionKey key,
                                                                                  Timestamp time,
                                                                                  Offset from,
                                                                                  Offset to) = 0;
    /// Returns the maximum timestamp of the segments that overlap [from, to), or kNoTimestamp.
    [[nodiscard]] virtual port::Task<Result<Timestamp>> max_timestamp(PartitionKey key, Offset from,
                                                                      Offset to) = 0;

    /// Returns the first offset of the first segment that overlaps [from, to) and has a commit
    /// index entry whose `latest` is after `time`. Returns `to` if there is none.
    [[nodiscard]] virtual port::Task<Result<Offset>> find_commit_time(PartitionKey key,
                                                                      HybridTime time, Offset from,
                                                                      Offset to) = 0;
    /// Returns a commit index page that contains `from`, with its transactions and `first_open`.
    /// It may start earlier. The entries of another cluster's segments have `is_copy` set. If
    /// the entries at `from` were never uploaded, the page is empty, and starts where that gap
    /// ends.
    [[nodiscard]] virtual port::Task<Result<storage::CommitPage>> read_index(PartitionKey key,
                                                                             Offset from) = 0;

    /// Counts the read_committed records in [from, to), whose bounds may be inside segments. Never
    /// waits: returns nullopt unless the exact count follows from what is in memory.
    [[nodiscard]] virtual std::optional<std::int64_t> count_committed(const PartitionKey& key,
                                                                      Offset from, Offset to) = 0;
};

}  // namespace dlog::partition
