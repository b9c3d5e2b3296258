/// Truncates a restored partition at a point in time. As with SQL's AT (TIMESTAMP => …), the cutoff
/// is before the first record with a later timestamp.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "backup/manifest.h"
#include "base/buffer.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "record/end_marker.h"
#include "record/error.h"
#include "record/reader.h"

namespace dlog::backup {

/// Identifies transactions by producer id and epoch. DLog's producers get a new epoch for each
/// transaction (KIP-890).
using TransactionSet = std::set<std::pair<ProducerId, ProducerEpoch>>;

/// Describes where a restore cuts off a partition, and the batches that it appends there.
struct Ending {
    /// The saved batches before this offset are restored unchanged.
    Offset whole_end;
    /// Appended after `whole_end`: the prefix of the batch that spans the cutoff, and a marker for
    /// each transaction that is open there.
    std::vector<Buffer> tail = {};
    Offset end;
    /// The number of committed transactions with records on both sides of the cutoff.
    std::int32_t divided_transactions = 0;
    /// The last restored batch, if there is one.
    std::optional<BatchMark> last = {};
};

/// Returns the ending of a partition that is restored in full.
[[nodiscard]] Ending whole_ending(const SavedPartition& saved);

/// Finds the cutoff in a partition's segments, which must be passed in order. A transaction that is
/// open at the cutoff gets its eventual outcome, because SQL shows its records if it was committed.
class CutFinder {
  public:
    CutFinder(const SavedPartition& saved, Timestamp time);

    /// Returns false if the segment's batches must be passed to `take`.
    [[nodiscard]] bool skip(const Contents& segment);
    /// Processes complete, validated batches.
    [[nodiscard]] record::Result<void> take(ByteView batches);
    /// The transactions with records after the cutoff, among the batches passed to `take`.
    [[nodiscard]] const TransactionSet& later() const { return later_; }
    /// The transactions in `undone` are aborted, even if they were committed later.
    [[nodiscard]] Ending finish(const TransactionSet& undone = {});

  private:
    struct Transaction {
        record::EndMarker marker;
        /// The epoch of the transaction's records. Its end marker has the next epoch.
        ProducerEpoch epoch;
        bool has_later_records = false;
        bool has_ended = false;
    };
    [[nodiscard]] record::Result<void> take_early(ByteView batch, record::BatchHeader header);
    void keep(const record::BatchHeader& header);
    void take_late(ByteView batch, const record::BatchHeader& header);

    const Offset start_;
    const Timestamp time_;
    Ending ending_;
    bool is_cut_ = false;
    /// The transactions that are open at the cutoff.
    std::map<ProducerId, Transaction> open_;
    TransactionSet later_;
    record::ReaderScratch scratch_;
};

}  // namespace dlog::backup
