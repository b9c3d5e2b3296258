/// Truncates a restored partition before its first record with a later timestamp. This serves
/// `--record-time`, and records without commit timestamps: those of Apache Kafka, and copied ones.
/// Each partition is cut by itself, so it can divide a transaction.
#pragma once

#include <map>
#include <set>
#include <utility>

#include "backup/ending.h"
#include "backup/manifest.h"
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

/// Finds the cutoff in a partition's segments, which must be passed in order. A transaction that is
/// open at the cutoff gets its eventual outcome, because SQL shows its records if it was committed.
class RecordTimeFinder {
  public:
    RecordTimeFinder(const SavedPartition& saved, Timestamp time);

    /// Returns false if the segment's batches must be passed to `take`.
    [[nodiscard]] bool skip(const Contents& segment);
    /// Processes complete, validated batches.
    [[nodiscard]] record::Result<void> take(ByteView batches);
    /// False if no record is later than the time.
    [[nodiscard]] bool is_cut() const { return is_cut_; }
    /// The transactions with records after the cutoff, among the batches passed to `take`.
    [[nodiscard]] const TransactionSet& later() const { return later_; }
    /// The transactions in `undone` are aborted, even if they were committed later.
    [[nodiscard]] Ending finish(const TransactionSet& undone = {});

  private:
    struct Transaction {
        record::EndMarker marker;
        /// The epoch of the transaction's records. Its end marker has the next epoch.
        ProducerEpoch epoch;
        bool has_ended = false;
    };
    [[nodiscard]] record::Result<void> take_early(ByteView batch, record::BatchHeader header);
    void keep(const record::BatchHeader& header);
    void take_late(ByteView batch, const record::BatchHeader& header);

    const Offset start_;
    /// The producers whose last transaction is committed, although its marker is not saved.
    std::set<ProducerId> committed_;
    const Timestamp time_;
    Ending ending_;
    bool is_cut_ = false;
    /// The transactions that are open at the cutoff.
    std::map<ProducerId, Transaction> open_;
    TransactionSet later_;
    record::ReaderScratch scratch_;
};

}  // namespace dlog::backup
