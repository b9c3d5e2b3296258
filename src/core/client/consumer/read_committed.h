/// Reads only the records of committed transactions (KIP-98).
#pragma once

#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "record/batch.h"
#include "record/error.h"

namespace dlog::client {

/// The isolation level. The values are those of the protocol.
enum class Isolation : std::uint8_t {
    kReadUncommitted = 0,
    /// Skips aborted transactions, and stops at the first open transaction.
    kReadCommitted = 1,
    /// DLog extension, for Fetch only. Skips aborted transactions, and reads past open ones, which
    /// the reader's `CutFilter` must exclude.
    kReadCut = 100,
};

/// Selects the batches that a snapshot sees in one partition (client/snapshot.h).
struct CutFilter {
    struct Excluded {
        Offset first;
        ProducerId producer;
    };
    Offset end{INT64_MAX};
    /// Each hides its producer's batches from `first` on.
    std::vector<Excluded> excluded = {};

    [[nodiscard]] bool hides(const record::BatchHeader& header) const;
};

/// Finds the batches of aborted transactions in one partition of a Fetch response. The broker lists
/// every aborted transaction that the response may contain. Each covers all batches of its producer
/// from its first offset to the next abort marker.
class AbortedTransactions {
  public:
    /// Adds a transaction of `producer` that begins at `first`. Call it before `must_skip`.
    void add(ProducerId producer, Offset first) { begun_.emplace_back(first, producer); }

    /// Returns true for aborted batches and control batches, which read_committed consumers skip.
    /// Call it with every whole batch of the response, in order. Fails with kCorruptRecord if a
    /// marker is invalid.
    [[nodiscard]] record::Result<bool> must_skip(const record::BatchHeader& header, ByteView batch);

  private:
    std::vector<std::pair<Offset, ProducerId>> begun_;
    std::size_t next_ = 0;  ///< index into `begun_`, once that is sorted
    bool is_sorted_ = false;
    std::set<ProducerId> aborted_;  ///< producers whose batches are aborted at this point
};

}  // namespace dlog::client
