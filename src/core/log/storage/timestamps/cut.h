/// Computes the part of a partition that a snapshot sees.
#pragma once

#include <expected>
#include <optional>
#include <span>
#include <vector>

#include "base/hybrid_time.h"
#include "base/ids.h"
#include "storage/timestamps/commit_page.h"

namespace dlog::storage {

/// A transaction, identified by its producer and its first offset in the partition.
struct TransactionStart {
    Offset first_offset;
    ProducerId producer_id;
    auto operator<=>(const TransactionStart&) const = default;
};

/// A partition at one timestamp, like `xmax` and `xip` of a PostgreSQL snapshot. The visible
/// records are those before `end`, except those of aborted and excluded transactions.
struct PartitionCut {
    Offset end;
    /// The transactions that are open at `end` and had not committed at the timestamp, in ascending
    /// order. Each hides its producer's batches from its first offset on.
    std::vector<TransactionStart> excluded = {};
    /// The first offset of the first excluded transaction, or `end`.
    Offset stable = {};
    /// False if the batches at `end` were copied from another log, or have the timestamp 0.
    bool has_commit_times = true;
    /// Cuts are equal if they show the same batches in the same way.
    bool operator==(const PartitionCut& other) const {
        return end == other.end && excluded == other.excluded && stable == other.stable;
    }
};

/// The cut is unknown at the timestamps in [earliest, latest).
struct CommitGap {
    HybridTime earliest;
    HybridTime latest;
    bool operator==(const CommitGap&) const = default;
};

using CutResult = std::expected<PartitionCut, CommitGap>;

/// Takes consecutive pages of a commit index. The first must not start after the cut's end.
///
/// The cut is final if no batch can be appended at or before the timestamp any more, and every
/// transaction that committed up to the timestamp has its marker here. The caller ensures both.
class CutFinder {
  public:
    explicit CutFinder(HybridTime time) : time_(time) {}

    void add(const CommitPage& page);
    /// True if later pages cannot change the result.
    [[nodiscard]] bool is_done() const { return is_done_; }
    /// `open` are the transactions without a marker at the end of the log. Unless `is_done()`, the
    /// last page must have reached that end.
    [[nodiscard]] CutResult finish(std::span<const TransactionStart> open);

  private:
    HybridTime time_;
    PartitionCut cut_;
    std::optional<CommitGap> gap_;
    bool has_end_ = false;
    bool is_done_ = false;
};

}  // namespace dlog::storage
