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

/// Says which records of transactions are read. The numbers are the protocol's.
enum class Isolation : std::uint8_t {
    kReadUncommitted = 0,
    /// Only those of committed transactions, up to the first transaction that is still open.
    kReadCommitted = 1,
};

/// Finds the batches of aborted transactions in one partition of a Fetch answer. The broker lists
/// every aborted transaction that the answer may contain: from its first offset on, all batches of
/// its producer belong to it, up to the next abort marker.
class AbortedTransactions {
  public:
    /// Adds a transaction of `producer` that begins at `first`. Call it before `must_skip`.
    void add(ProducerId producer, Offset first) { begun_.emplace_back(first, producer); }

    /// True if a reader of committed records must not see this batch: it is aborted, or a control
    /// batch. Call it with every whole batch of the answer in order. Returns kCorruptRecord if a
    /// marker is invalid.
    [[nodiscard]] record::Result<bool> must_skip(const record::BatchHeader& header, ByteView batch);

  private:
    std::vector<std::pair<Offset, ProducerId>> begun_;
    std::size_t next_ = 0;  ///< the next one of `begun_`, once that is sorted
    bool is_sorted_ = false;
    std::set<ProducerId> aborted_;  ///< producers whose batches are aborted at this point
};

}  // namespace dlog::client
