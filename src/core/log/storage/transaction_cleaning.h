/// The transaction state that compaction needs (KIP-98, KIP-534): which records were aborted, and
/// which transactions still have batches when their end marker is reached.
#pragma once

#include <span>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "base/ids.h"
#include "storage/aborted_transactions.h"

namespace dlog::storage {

/// Finds aborted records by producer and offset.
class AbortedRecords {
  public:
    AbortedRecords() = default;
    /// `aborted` must be sorted by marker offset.
    explicit AbortedRecords(std::span<const AbortedTransaction> aborted);
    /// True if the transactional batch at `offset`, whose transaction has ended, was aborted.
    [[nodiscard]] bool contains(ProducerId producer, Offset offset) const;

  private:
    std::unordered_map<ProducerId, std::vector<AbortedTransaction>, IdHash> by_producer_;
};

/// The transactions for which a compaction round has seen a batch but no end marker yet. A round
/// starts at the first segment. An emptied batch counts too, because a replica that reads it opens
/// a transaction and needs the marker.
class BegunTransactions {
  public:
    void met_batch(ProducerId producer) { producers_.insert(producer); }
    /// Ends the producer's transaction, and returns whether it had a batch.
    bool met_marker(ProducerId producer) { return producers_.erase(producer) > 0; }

  private:
    std::unordered_set<ProducerId, IdHash> producers_;
};

}  // namespace dlog::storage
