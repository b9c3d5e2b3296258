/// A partition's ended transactions (KIP-98): the ranges of aborted records, and the end markers
/// above the high watermark.
#pragma once

#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "base/hybrid_time.h"
#include "base/ids.h"
#include "storage/record_count.h"

namespace dlog::storage {

/// A transaction whose end marker was appended.
struct EndedTransaction {
    ProducerId producer_id;
    Offset first_offset;   ///< of the transaction's first record in this partition
    Offset marker_offset;  ///< of its end marker
    bool is_commit = false;
    std::int64_t record_count = kNotCounted;
    HybridTime commit_time = {};  ///< from its end marker
};

/// An entry of Kafka's transaction index. Between the two offsets all transactional batches of the
/// producer are aborted.
struct AbortedTransaction {
    ProducerId producer_id;
    Offset first_offset;
    Offset marker_offset;
    /// The last stable offset after the marker. No transaction that aborts later begins before it.
    Offset last_stable_offset;
    /// The number of its records in this partition, or kNotCounted after compaction.
    std::int64_t record_count = kNotCounted;
    bool operator==(const AbortedTransaction&) const = default;
};

/// The transactions that have ended in a log. Aborted ones are held in memory and in checkpoints,
/// 40 bytes each (docs/decisions/0016-aborted-transactions.md); a log without transactions has
/// neither. Owned by the partition's core.
class EndedTransactions {
  public:
    EndedTransactions() = default;
    /// `aborted` must be sorted by marker offset.
    explicit EndedTransactions(std::vector<AbortedTransaction> aborted)
        : aborted_(std::move(aborted)) {}

    /// Markers must be added in offset order. `first_open` is the first offset of the oldest
    /// transaction that is still open.
    void add(const EndedTransaction& ended, std::optional<Offset> first_open);
    /// Drops transactions whose marker is at or after `end`.
    void truncate_end(Offset end);
    /// Drops aborted transactions whose marker is before `start`.
    void truncate_start(Offset start);
    /// Reports that records before `high_watermark` will never be truncated.
    void committed(Offset high_watermark);
    /// Drops the aborted transactions with these markers (sorted), whose records were compacted
    /// away.
    void forget_aborted(std::span<const Offset> markers);
    /// Compaction may have removed aborted records in [from, to).
    void compacted(Offset from, Offset to);

    /// Returns the start of the oldest transaction whose marker is at or above `high_watermark`.
    /// Such a marker can still be lost, so readers must not see the transaction as ended.
    [[nodiscard]] std::optional<Offset> first_uncommitted(Offset high_watermark) const;
    /// The aborted transactions that may have records or a marker in [from, to).
    [[nodiscard]] std::vector<AbortedTransaction> aborted_in(Offset from, Offset to) const;
    [[nodiscard]] const std::vector<AbortedTransaction>& aborted() const { return aborted_; }
    /// Counts the aborted records in [from, to). Returns nullopt if a count is unknown, or if an
    /// aborted transaction crosses either bound.
    [[nodiscard]] std::optional<std::int64_t> count_aborted(Offset from, Offset to) const;

  private:
    std::vector<AbortedTransaction> aborted_;  ///< sorted by the offset of the end marker
    /// Sorted by marker offset; some markers may be committed by now. A vector, because the list is
    /// short and an empty deque takes 600 bytes.
    std::vector<EndedTransaction> uncommitted_;
};

}  // namespace dlog::storage
