/// Tracks the last batches of idempotent and transactional producers (KIP-98). Detects duplicates,
/// sequence gaps, stale epochs and open transactions by Kafka 4's rules.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <unordered_map>

#include "base/ids.h"
#include "base/time.h"
#include "record/batch.h"
#include "record/end_marker.h"
#include "storage/aborted_transactions.h"
#include "storage/error.h"

namespace dlog::storage {

/// A recent batch of a producer, kept to detect duplicates.
struct ProducerBatch {
    std::int32_t last_sequence = 0;
    std::int32_t offset_delta = 0;  ///< last offset - first offset
    Offset last_offset;
    Timestamp timestamp;
    bool operator==(const ProducerBatch&) const = default;
    [[nodiscard]] std::int32_t first_sequence() const;
};

/// No end marker of the producer is known.
inline constexpr std::int32_t kNoCoordinatorEpoch = -1;

/// One producer's state: its epoch and its last five batches, oldest first.
struct ProducerState {
    static constexpr std::size_t kBatchesMax = 5;
    ProducerEpoch epoch;
    /// True if this log has received every sequence number of the producer's epoch, up to the
    /// latest.
    bool is_whole = false;
    Timestamp last_timestamp = kNoTimestamp;
    std::uint8_t batch_count = 0;
    std::array<ProducerBatch, kBatchesMax> batches;
    Offset marker_offset = kNoOffset;  ///< of its last end marker
    std::int32_t coordinator_epoch = kNoCoordinatorEpoch;
    /// The first offset of the open transaction, or kNoOffset.
    Offset transaction_start = kNoOffset;
    /// The record count of its open transaction, or kNotCounted.
    std::int64_t transaction_records = 0;
    bool operator==(const ProducerState&) const = default;
    [[nodiscard]] bool has_open_transaction() const { return transaction_start != kNoOffset; }
};

/// The original location of a duplicate batch.
struct EarlierAppend {
    Offset base_offset = kNoOffset;  ///< kNoOffset if it is older than the remembered batches.
    Offset next_offset;              ///< One past its last record, or an upper bound of that.
    Timestamp timestamp = kNoTimestamp;
};

using ProducerMap = std::unordered_map<ProducerId, ProducerState, IdHash>;

/// The producer states of a partition. Owned by the partition's core. The log keeps Undo records,
/// so that it can restore earlier states when it rolls back.
class ProducerTable {
  public:
    /// The earlier states of the producers changed since a rollback point; nullopt for a new
    /// producer.
    using Undo = std::unordered_map<ProducerId, std::optional<ProducerState>, IdHash>;

    /// Returns the original append of a duplicate, or nullopt if the batch may be appended. Kafka
    /// detects only the last five batches and permanently rejects older ones. Older duplicates are
    /// detected here too, because after a leader change a client may resend them after newer
    /// batches.
    [[nodiscard]] Result<std::optional<EarlierAppend>> check(
        const record::BatchHeader& header) const;
    /// Rejects a marker whose producer or coordinator has been fenced by a newer epoch.
    [[nodiscard]] Result<void> check(const record::EndMarker& marker) const;
    /// Applies a batch that passed `check` or was replayed from the log. Saves the previous state
    /// in `undo` unless that is null.
    void update(const record::BatchHeader& header, Timestamp now, Undo* undo);
    /// Applies the end marker at `offset`. Returns the ended transaction if it has records in this
    /// partition.
    std::optional<EndedTransaction> update(const record::EndMarker& marker, Offset offset,
                                           Timestamp now, Undo* undo);
    void apply(const Undo& undo);
    /// Removes producers that have been idle for `expiration_ms` and have no open transaction.
    std::size_t expire(Timestamp now, std::int64_t expiration_ms);

    [[nodiscard]] const ProducerMap& states() const { return states_; }
    void restore(ProducerId id, const ProducerState& state);
    /// A mirror's source may have deleted an end marker before it was copied, which would block
    /// read_committed consumers forever. If the marker does arrive, its records are already
    /// deleted.
    void end_deleted_transactions(Offset log_start);
    /// False if no producer has written in a transaction.
    [[nodiscard]] bool has_transactions() const { return has_transactions_; }
    /// Returns the first offset of the oldest open transaction.
    [[nodiscard]] std::optional<Offset> first_open() const;
    /// The producer of each open transaction, by the transaction's first offset.
    [[nodiscard]] const std::map<Offset, ProducerId>& open() const { return open_; }

  private:
    /// Returns the producer's state for modification, after saving it in `undo`.
    ProducerState& change(ProducerId id, ProducerEpoch epoch, Undo* undo);
    void note_start(ProducerId id, Offset before, Offset after);

    ProducerMap states_;
    std::map<Offset, ProducerId> open_;
    bool has_transactions_ = false;
};

}  // namespace dlog::storage
