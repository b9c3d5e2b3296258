/// Ends a partition at a point in time, where SQL's AT (TIMESTAMP => …) ends it: before the first
/// record with a later timestamp.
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

/// DLog's producers take a new epoch for each transaction (KIP-890).
using TransactionSet = std::set<std::pair<ProducerId, ProducerEpoch>>;

/// Says how a restored partition ends.
struct Ending {
    /// The saved batches before this offset are restored as they are.
    Offset whole_end;
    /// These follow: the beginning of the batch that the time divides, and a marker for each
    /// transaction that is open there.
    std::vector<Buffer> tail = {};
    Offset end;
    /// The committed transactions that have records on both sides of the time.
    std::int32_t divided_transactions = 0;
    /// The last restored batch, if there is one.
    std::optional<BatchMark> last = {};
};

/// The ending of a partition that is restored whole.
[[nodiscard]] Ending whole_ending(const SavedPartition& saved);

/// Finds the cut in a partition's segments, which it must get in order. A transaction that is open
/// at the cut ends as it did later, because SQL shows its records if it was committed.
class CutFinder {
  public:
    CutFinder(const SavedPartition& saved, Timestamp time);

    /// Returns false if the segment's batches have to be given to `take`.
    [[nodiscard]] bool skip(const Contents& segment);
    /// Takes whole batches that have been checked.
    [[nodiscard]] record::Result<void> take(ByteView batches);
    /// The transactions that have records behind the cut, in the batches that were taken.
    [[nodiscard]] const TransactionSet& later() const { return later_; }
    /// The transactions in `undone` are aborted, even if they were committed later.
    [[nodiscard]] Ending finish(const TransactionSet& undone = {});

  private:
    struct Transaction {
        record::EndMarker marker;
        ProducerEpoch epoch;  ///< of its records; the marker has the next one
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
    /// The transactions that are open before the cut.
    std::map<ProducerId, Transaction> open_;
    TransactionSet later_;
    record::ReaderScratch scratch_;
};

}  // namespace dlog::backup
