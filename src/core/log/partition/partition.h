/// One replica of a partition. Appending, flushing, committing and reading are separate steps.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "partition/consensus.h"
#include "partition/decode_offload.h"
#include "partition/partition_directory.h"
#include "partition/partition_state.h"
#include "partition/partition_types.h"
#include "port/sync.h"
#include "port/task.h"
#include "storage/error.h"
#include "storage/fwd.h"
#include "storage/log_config.h"
#include "storage/segment.h"
#include "storage/segment_scanner.h"

namespace dlog::record {
struct RunBatch;
}

namespace dlog::partition {

class CommitTimes;
class TieredLog;
struct ShardServices;

/// Owned by one core: every call and the release of the last reference must happen there. A waiting
/// call fails with kClosed when the partition closes.
///
/// It accepts appends and tracks the leader and the high watermark. It delegates the rest to
/// components (log_writer.h, log_reader.h, log_cleaner.h, ...) that share one PartitionState.
class Partition : public std::enable_shared_from_this<Partition> {
  public:
    /// This replica leads in `epoch`. With kNoEpoch, there is no leader until a Consensus sets one.
    Partition(ShardServices& services, PartitionKey key, PartitionDirectory dir,
              std::unique_ptr<storage::Log> log, LeaderEpoch epoch);
    Partition(const Partition&) = delete;
    Partition& operator=(const Partition&) = delete;
    ~Partition();

    [[nodiscard]] const PartitionKey& key() const { return state_.key; }
    [[nodiscard]] LeaderEpoch leader_epoch() const { return state_.leadership.epoch; }
    /// An unreplicated partition is always its own leader.
    [[nodiscard]] const Leadership& leadership() const { return state_.leadership; }
    /// False if reads may be stale because another replica may have become leader.
    [[nodiscard]] bool may_serve_reads() const {
        return state_.consensus == nullptr || state_.consensus->may_serve_reads();
    }
    [[nodiscard]] bool has_other_replicas() const;
    /// Returns the expiry of the read lease: no other replica becomes leader before then, unless
    /// `bounds()` is signalled first. The time is in the past if this replica may not serve reads.
    [[nodiscard]] Instant promise_reads();
    /// On a leader: the number of replicas that can take an append now.
    [[nodiscard]] std::size_t live_replicas() const;
    [[nodiscard]] const storage::LogConfig& config() const;
    void set_config(const storage::LogConfig& config);

    /// Appends a batch from `record::validate_for_produce` or `record::build_end_marker`. Assigns
    /// offsets and the leader epoch in the caller's buffer, and queues the write. Never waits. A
    /// duplicate of an idempotent producer's recent batch gets its original offsets. `keys` are the
    /// batch's keys, if already extracted. A mirror topic rejects new records with kReadOnly.
    /// The batch gets a timestamp above `above`, which must come from a node's clock.
    [[nodiscard]] Result<Admitted> append(Buffer batch, Timestamp now,
                                          const storage::BatchKeys* keys = nullptr,
                                          HybridTime above = {});

    /// Appends batches from the source log of a topic with mirror.source. They must continue this
    /// log (`record::split_copy`). Only their leader epoch is changed, in place. Never waits. The
    /// result covers the log up to its end, even if `batches` is empty.
    [[nodiscard]] Result<Admitted> append_copy(std::span<record::RunBatch> batches);
    /// Extends the log to `end` with offsets that are only in tiered storage, on every replica.
    /// Never waits. Fails with kOffsetOutOfRange if the log has local records and the list ends
    /// before `end`, or unless `end` is 0 to `record::kCopiedOffsetsMax` after the log end.
    [[nodiscard]] Result<Admitted> append_remote(Offset end);

    /// Waits until the log up to `admitted` is committed: synced (or in the page cache under
    /// write.caching) on as many replicas as the topic requires. Fails with kStorageFull,
    /// kStorageFailed or kClosed if the append was lost. After kTimedOut or kNotLeader it may still
    /// be committed.
    [[nodiscard]] port::Task<Result<void>> committed(Admitted admitted, Instant deadline = kNever);
    /// Like `committed`, for a transaction marker, which is synced even under write.caching. Its
    /// coordinator forgets the transaction, so without the marker that would stay open for good.
    [[nodiscard]] port::Task<Result<void>> marker_synced(Admitted admitted, Instant deadline);
    /// Like `committed`, but never waits: nullopt while it is undecided.
    [[nodiscard]] std::optional<Result<void>> outcome_of(const Admitted& admitted) const {
        return outcome_of(admitted, state_.high_watermark);
    }
    /// Returns an Admitted that covers the log up to its current end.
    [[nodiscard]] Admitted whole_log() const;
    /// Waits until this replica has stored the append, without waiting for others (acks=1).
    [[nodiscard]] port::Task<Result<void>> stored(Admitted admitted);

    /// The timestamps of the log's batches (commit_times.h).
    [[nodiscard]] CommitTimes& commit_times() const;
    /// The partition's side of tiered storage (tiered_log.h).
    [[nodiscard]] TieredLog& tier() const;

    /// Returns true if the partition has state for the producer. If not, its next batch may have
    /// any sequence number (KAFKA-5793).
    [[nodiscard]] bool knows_producer(ProducerId producer) const;
    /// True if `append` would acknowledge the batch as a retry, without writing it.
    [[nodiscard]] bool is_duplicate(ByteView batch) const;
    /// Call it after a retriable rejection, so that pipelined batches cannot overtake the retry.
    void expect_sequence_gaps();

    // Conditional records (docs/guides/models/conditional-records.md): the leader checks a batch's
    // conditions immediately before it appends the batch.

    /// True if the key index is built and is updated on every append.
    [[nodiscard]] bool knows_keys() const;
    /// Builds the key index by scanning the log. After kTimedOut the scan continues; call again.
    [[nodiscard]] port::Task<Result<void>> learn_keys(Instant deadline);
    /// Returns the secret for the key hashes in this partition's `storage::BatchKeys`.
    [[nodiscard]] storage::HashKey key_secret();
    /// Returns the unmet conditions of the records in `batch`. Requires `knows_keys()`. Empty for a
    /// duplicate, and for a batch that `append` would reject anyway.
    [[nodiscard]] std::vector<storage::Unmet> judge(ByteView batch,
                                                    const storage::BatchKeys& keys) const;
    /// Returns the latest record of `key`, committed or not. Requires `knows_keys()`.
    [[nodiscard]] storage::KeyStatus status_of(ByteView key);

    /// Returns committed batches, starting with the one that contains `request.from`, or a later
    /// one if compaction emptied those in between. Empty at the high watermark. Records that only
    /// other replicas or tiered storage hold are fetched from there. `read_now` never waits: it
    /// returns nullopt if the data is not in memory, and `read` then reads it.
    [[nodiscard]] std::optional<Result<ReadResult>> read_now(const ReadRequest& request);
    [[nodiscard]] port::Task<Result<ReadResult>> read(ReadRequest request);
    /// Like `read`, but returns one buffer with at least one batch if any exists. With a limit, it
    /// reads past the high watermark. Returns kOutOfReach if no replica with the records responds.
    [[nodiscard]] port::Task<Result<Buffer>> read_records(ReadRequest request);

    /// Signalled when the high watermark, the log start or the leadership changed, an append was
    /// lost, or the partition closed.
    [[nodiscard]] port::Notifier& progress() { return state_.progress; }
    /// Signalled when the readable range changes or a read lease ends early. Listeners run before
    /// any producer gets its response, and must not modify the partition.
    [[nodiscard]] port::Notifier& bounds() { return state_.bounds; }
    [[nodiscard]] bool is_closed() const { return state_.is_closed; }

    /// The first offset that a client can read.
    [[nodiscard]] Offset log_start_offset() const;
    /// The offsets from the log start to this one are only in tiered storage (KIP-405).
    [[nodiscard]] Offset local_log_start_offset() const;
    [[nodiscard]] Offset high_watermark() const { return state_.high_watermark; }
    /// Returns the start of the oldest open transaction, at most the high watermark. All
    /// transactions before it have a committed end marker. It advances with the high watermark.
    [[nodiscard]] Offset last_stable_offset() const { return state_.last_stable_offset(); }
    /// Counts the read_committed records from the log start, or a later `from`, to `end`. Returns
    /// nullopt if that would require reading them, or if `end` is past the last stable offset.
    [[nodiscard]] std::optional<std::int64_t> count_committed(Offset end, Offset from = {}) const;
    /// Returns the end of the log as visible at the given isolation level.
    [[nodiscard]] Offset readable_to(Isolation isolation) const {
        return state_.readable_to(isolation);
    }
    /// True if this producer epoch has transactional records here without an end marker.
    [[nodiscard]] bool has_open_transaction(ProducerId producer, ProducerEpoch epoch) const;
    [[nodiscard]] Offset log_end_offset() const;
    [[nodiscard]] PartitionStatus status() const;
    /// Sorted by producer id.
    [[nodiscard]] std::vector<ProducerStatus> producers() const;
    [[nodiscard]] std::int64_t producer_count() const;
    /// False if no known transaction has written to this partition.
    [[nodiscard]] bool has_transactions() const;

    /// Returns the first committed record with a timestamp at or after `time`, or offset kNoOffset.
    /// Batches that are expensive to decode are searched through `offload`. Records before `from`
    /// are ignored.
    [[nodiscard]] port::Task<Result<TimestampOffset>> offset_for_timestamp(Timestamp time,
                                                                           Offload offload,
                                                                           Offset from = {});
    /// The committed record with the largest timestamp (KIP-734).
    [[nodiscard]] port::Task<Result<TimestampOffset>> offset_of_max_timestamp(Offload offload,
                                                                              Offset from = {});
    /// Deletes the records before `before` (default: the high watermark) and returns the new,
    /// durable log start offset. The start never moves backwards. Returns kOffsetOutOfRange above
    /// the high watermark.
    [[nodiscard]] port::Task<Result<Offset>> delete_records(std::optional<Offset> before);
    /// Leader only: waits until no future leader's log can start before `start`.
    [[nodiscard]] port::Task<Result<void>> start_committed(Offset start, Instant deadline);

    /// The largest epoch not above `epoch` and where it ends (KIP-101, KIP-320).
    [[nodiscard]] Result<EpochEnd> end_of_epoch(LeaderEpoch epoch) const;
    /// The epoch under which `offset` was written.
    [[nodiscard]] LeaderEpoch epoch_of(Offset offset) const;

    // The functions below serve components that keep their own files in the partition directory.

    /// Hold this while writing to the directory; `drain` waits for it. Do not call after `close`.
    [[nodiscard]] port::Gate::Hold use_dir() { return state_.work.enter(); }
    /// Keeps the records from `start` on for `holder`. `delete_records` can still delete them.
    void keep_from(Holder holder, Offset start);

    // The partition's Raft replica calls the functions below.

    /// Lets `consensus` control the high watermark and the leadership. The partition must have been
    /// opened with kNoEpoch, so nothing is committed and there is no leader yet.
    void join(Consensus& consensus);
    /// Detaches the consensus. Afterwards nothing is committed, and no read is current.
    void leave();
    void set_leadership(const Leadership& leadership);
    /// Advances the high watermark to `end`. A lower value is ignored.
    void set_committed(Offset end) { state_.set_committed(end); }
    /// Returns the synced offset, or the written offset under write.caching.
    [[nodiscard]] Offset stored_offset() const { return state_.stored_offset(); }
    /// Returns the offset up to which the log is durable, even under write.caching.
    [[nodiscard]] Offset synced_offset() const;
    /// Waits until the whole log is durable. Fails if a write or a sync fails.
    [[nodiscard]] port::Task<Result<void>> sync();
    /// Returns the first segment's base offset. Unlike the log start, it is always a batch
    /// boundary.
    [[nodiscard]] Offset first_offset() const;
    /// The epochs that wrote records here, ascending.
    [[nodiscard]] std::span<const storage::EpochStart> epochs() const;

    // Only followers call the functions below, one at a time and with no concurrent append. After
    // an error, appends are rejected until a call succeeds.

    /// Queues one of the leader's batches unchanged (see Log::append_replicated; record::split_run
    /// has validated it). Never waits. Returns kCorrupt if it does not continue the log, and
    /// kStorageFailed while a truncation is incomplete. Call `commit_times().replicated`
    /// afterwards.
    [[nodiscard]] Result<Admitted> append_replicated(const Buffer& batch);
    /// Durably removes all records from `end` on, including a whole batch that contains `end`. A
    /// crash before it returns may leave some or all of them. `end` must be between the high
    /// watermark and the log end, so a failed call can be repeated. Errors: kOffsetOutOfRange
    /// outside the log; kCorrupt, with nothing changed, if corruption before `end` hides its
    /// position; kStorageFull; kStorageFailed.
    [[nodiscard]] port::Task<Result<void>> truncate_to(Offset end);
    /// True if a crash could restore records that were truncated, including after a failed write.
    /// Call `truncate_to(log_end_offset())` before appending different records at those offsets.
    [[nodiscard]] bool has_unsynced_truncation() const;
    /// Empties the log and restarts it at `start`, because the leader has nothing older (Kafka's
    /// truncateFullyAndStartAt). `start` must be committed and not below the high watermark. The
    /// reset is crash-atomic. `state` is empty or from the leader's `TieredLog::install_state`.
    [[nodiscard]] port::Task<Result<void>> reset_to(Offset start, Buffer state = {});

    // The Shard, which manages a core's partitions, calls the functions below.

    /// Evicts old batches from the cache of recent batches, and returns the number of bytes still
    /// cached.
    std::size_t evict_tail(std::size_t target_bytes);
    /// Starts a checkpoint when one is worth writing; under write.caching also a sync.
    void housekeep();
    /// Deletes segments that are past retention (if tiered: local retention) or the log start.
    [[nodiscard]] port::Task<void> apply_retention();
    /// Returns the compaction priority: the dirty ratio if it exceeds min.cleanable.dirty.ratio, a
    /// higher value after max.compaction.lag.ms, or 0 if no compaction is needed.
    [[nodiscard]] port::Task<double> compaction_urgency();
    /// Runs one compaction round over as many keys as fit in the offset map. Returns true if it
    /// completed. Otherwise the partition backs off exponentially.
    [[nodiscard]] port::Task<bool> compact();
    /// Checks one chunk of the sealed segments for corruption, starting at `from`. Returns nullopt
    /// at their end.
    [[nodiscard]] port::Task<std::optional<Scrubbed>> scrub(Offset from);
    /// Returns the known corrupt ranges, which are not served.
    [[nodiscard]] std::vector<storage::Corruption> damages() const;
    /// Overwrites a corrupt range with another replica's bytes. Returns false if they do not fit
    /// the range or the write fails.
    [[nodiscard]] port::Task<bool> repair(storage::Corruption corruption, Buffer bytes);
    /// True if corruption stopped the last compaction round.
    [[nodiscard]] bool is_uncleanable() const;
    /// Rejects further appends and wakes all waiters.
    void close();
    /// Call after `close`. Waits for all operations to finish. With `is_clean`, also flushes the
    /// log and writes a clean-shutdown checkpoint.
    [[nodiscard]] port::Task<void> drain(bool is_clean);

  private:
    struct Parts;

    [[nodiscard]] std::optional<Result<void>> outcome_of(const Admitted& admitted,
                                                         Offset reached) const;
    [[nodiscard]] bool is_new_leader() const;
    [[nodiscard]] bool may_follow_gap(ByteView batch) const;
    [[nodiscard]] Result<Admitted> append_run(std::span<record::RunBatch> batches);
    void note_appended(std::size_t tail_held_before);

    PartitionState state_;
    ShardServices& services_;
    storage::Log& log_;
    std::unique_ptr<Parts> parts_;
    Instant accepts_since_;  ///< When this replica last began to accept appends.
    Instant gaps_close_at_;
    bool is_drained_ = false;
};
using PartitionPtr = std::shared_ptr<Partition>;

}  // namespace dlog::partition
