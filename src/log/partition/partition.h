/// One replica of one partition on its owner core: appending, flushing, committing and serving as
/// separate steps.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "partition/consensus.h"
#include "partition/decoding.h"
#include "partition/partition_directory.h"
#include "partition/partition_state.h"
#include "partition/partition_types.h"
#include "port/disk.h"
#include "port/sync.h"
#include "port/task.h"
#include "storage/error.h"
#include "storage/fwd.h"
#include "storage/log_config.h"
#include "storage/scanner.h"
#include "storage/segment.h"

namespace dlog::record {
struct RunBatch;
}

namespace dlog::partition {

struct ShardServices;

/// Belongs to one core: every call, and the last release, happen there. A call that waits ends with
/// kClosed when the partition closes.
///
/// It takes appends, knows who leads and what is committed, and leaves the rest to its parts: each
/// has one task (log_writer.h, log_reader.h, log_cleaner.h and so on) over the same PartitionState.
class Partition : public std::enable_shared_from_this<Partition> {
  public:
    /// Led here in `epoch`; by kNoEpoch nowhere, until a consensus has joined and says where.
    Partition(ShardServices& services, PartitionKey key, PartitionFolder folder,
              std::unique_ptr<storage::Log> log, LeaderEpoch epoch);
    Partition(const Partition&) = delete;
    Partition& operator=(const Partition&) = delete;
    ~Partition();

    [[nodiscard]] const PartitionKey& key() const { return state_.key; }
    [[nodiscard]] LeaderEpoch leader_epoch() const { return state_.leadership.epoch; }
    /// A partition without other replicas is always led here.
    [[nodiscard]] const Leadership& leadership() const { return state_.leadership; }
    /// False when another may lead by now and what is read may be out of date.
    [[nodiscard]] bool may_serve_reads() const {
        return state_.consensus == nullptr || state_.consensus->may_serve_reads();
    }
    /// Returns the time until which no other replica will lead, unless `bounds` is notified before.
    /// It lies in the past if this replica may not serve reads now.
    [[nodiscard]] Instant promise_reads() {
        if (state_.is_closed || !leadership().is_here || !leadership().knows_committed) return {};
        return state_.consensus == nullptr ? kNever : state_.consensus->promise_reads();
    }
    /// On a leader: the number of replicas that can take an append now.
    [[nodiscard]] std::size_t live_replicas() const {
        return state_.consensus == nullptr ? 1 : state_.consensus->live_replicas();
    }
    [[nodiscard]] const storage::LogConfig& config() const;
    void set_config(const storage::LogConfig& config);

    /// Takes one batch that `record::validate_for_produce` accepted, or one of
    /// `record::build_end_marker`, gives it offsets and this leader's epoch (in place: the caller's
    /// frame is patched) and queues it for the disk. Never waits. A duplicate of an idempotent
    /// producer's recent batch is admitted with the offsets it got the first time. `keys` are those
    /// of the batch, if the caller has read them. A copy refuses new records with kReadOnly.
    [[nodiscard]] Result<Admitted> append(Buffer batch, Timestamp now,
                                          const storage::BatchKeys* keys = nullptr);

    /// Takes batches of another log that continue this one (`record::split_copy`), for a topic with
    /// mirror.source. They keep everything but their leader epoch, which is patched in place. Never
    /// waits. Returns the whole log; with no batches that is all it does.
    [[nodiscard]] Result<Admitted> append_copy(std::span<record::RunBatch> batches);

    /// Waits until everything up to `admitted` is committed: on stable storage, or in the system's
    /// cache under write.caching, and of as many replicas as the topic asks for. Fails when it was
    /// lost on the way (kStorageFull, kStorageFailed, kClosed), is undecided at the deadline
    /// (kTimedOut) or when its leader was deposed (kNotLeader): then it may still be committed.
    [[nodiscard]] port::Task<Result<void>> committed(Admitted admitted, Instant deadline = kNever);
    /// Like `committed`, but never waits: nullopt while it is undecided.
    [[nodiscard]] std::optional<Result<void>> outcome_of(const Admitted& admitted) const {
        return outcome_of(admitted, state_.high_watermark);
    }
    /// All of the log, as if its last batch had been appended now.
    [[nodiscard]] Admitted whole_log() const;
    /// Waits until this replica alone has it as safe as it keeps anything (acks=1).
    [[nodiscard]] port::Task<Result<void>> stored(Admitted admitted);

    /// If not, the producer's next batch may have any sequence number (KAFKA-5793).
    [[nodiscard]] bool knows_producer(ProducerId producer) const;

    // Conditional records (docs/conditional-records.md): the leader judges what a batch expects
    // right before it appends it.

    /// The latest record of each key is known, and every append is looked at.
    [[nodiscard]] bool knows_keys() const;
    /// Reads the log until the keys are known. kTimedOut: it goes on, ask again.
    [[nodiscard]] port::Task<Result<void>> learn_keys(Instant deadline);
    /// The key for the hashes in this partition's `storage::BatchKeys`.
    [[nodiscard]] storage::HashKey key_secret();
    /// The expectations of the records in `batch` that are not met; the keys are known. Empty for a
    /// batch that `append` has already, or refuses in any case.
    [[nodiscard]] std::vector<storage::Unmet> judge(ByteView batch,
                                                    const storage::BatchKeys& keys) const;

    /// Committed batches from the one that holds `request.from`, or from a later one where
    /// compaction left no records in between; empty at the high watermark. Records that only other
    /// replicas have come from there. When the bytes are in memory, `read_now` answers without
    /// waiting; otherwise it is nullopt and `read` goes to the disk.
    [[nodiscard]] std::optional<Result<ReadResult>> read_now(const ReadRequest& request);
    [[nodiscard]] port::Task<Result<ReadResult>> read(ReadRequest request);
    /// Like `read`, but as one piece that has a batch at least, where there is any; with a limit,
    /// of the whole log. kOutOfReach when no replica that has the records answers.
    [[nodiscard]] port::Task<Result<Buffer>> read_records(ReadRequest request);

    /// Signalled when the high watermark, the log start or the leadership changed, an append was
    /// lost, or the partition closed.
    [[nodiscard]] port::Notifier& progress() { return state_.progress; }
    /// Signalled when readers may find other records, or a promise of reads ends early. Its
    /// listeners know before any producer is answered. They take note, and change nothing here.
    [[nodiscard]] port::Notifier& bounds() { return state_.bounds; }
    [[nodiscard]] bool is_closed() const { return state_.is_closed; }

    [[nodiscard]] Offset log_start_offset() const;
    [[nodiscard]] Offset high_watermark() const { return state_.high_watermark; }
    /// Where the oldest open transaction begins, at most the high watermark. Before it every
    /// transaction has ended, and the end is committed. It moves when the high watermark does.
    [[nodiscard]] Offset last_stable_offset() const { return state_.last_stable_offset(); }
    /// How many records a reader of committed records finds from the log's start to `end`; nothing
    /// if only reading them can tell, or if `end` lies behind the last stable offset.
    [[nodiscard]] std::optional<std::int64_t> count_committed(Offset end) const;
    /// The offset up to which such a reader sees the log.
    [[nodiscard]] Offset readable_to(Isolation isolation) const {
        return state_.readable_to(isolation);
    }
    /// Records of a transaction of this producer's epoch are here, and no end marker yet.
    [[nodiscard]] bool has_open_transaction(ProducerId producer, ProducerEpoch epoch) const;
    [[nodiscard]] Offset log_end_offset() const;
    [[nodiscard]] PartitionStatus status() const;
    /// In order of id.
    [[nodiscard]] std::vector<ProducerStatus> producers() const;
    /// False if no transaction that is remembered has written here.
    [[nodiscard]] bool has_transactions() const;

    /// The first committed record whose timestamp is at or after `time`; offset kNoOffset when
    /// there is none. Expensive batches are searched by `offload`.
    [[nodiscard]] port::Task<Result<TimestampOffset>> offset_for_timestamp(Timestamp time,
                                                                           Offload offload);
    /// The committed record with the largest timestamp (KIP-734).
    [[nodiscard]] port::Task<Result<TimestampOffset>> offset_of_max_timestamp(Offload offload);
    /// Records before `before` (nothing: the high watermark) are deleted: the log's start is there,
    /// and stays there once this returns it. A start that lies behind `before` already stays.
    /// kOffsetOutOfRange above the high watermark.
    [[nodiscard]] port::Task<Result<Offset>> delete_records(std::optional<Offset> before);
    /// A leader's log starts at `start`: returns when no next leader's can start before it.
    [[nodiscard]] port::Task<Result<void>> start_committed(Offset start, Instant deadline);

    /// The largest epoch not above `epoch` and where it ends (KIP-101, KIP-320).
    [[nodiscard]] Result<EpochEnd> end_of_epoch(LeaderEpoch epoch) const;
    /// The epoch under which `offset` was written.
    [[nodiscard]] LeaderEpoch epoch_of(Offset offset) const;

    // For what is kept beside the log in its folder.

    /// Held while somebody else writes there: `drain` waits for that. Not taken once it is closed.
    [[nodiscard]] port::Gate::Hold use_folder() { return state_.work.enter(); }
    /// From now on neither retention nor compaction takes records from `start` on. Clients may
    /// still delete them.
    void keep_from(Offset start) { state_.kept_from = start; }

    // For its replica.

    /// From now on `consensus` decides what is committed and who leads: nothing and nobody so far.
    /// Of a partition that was opened with kNoEpoch.
    void join(Consensus& consensus);
    /// It decides no more.
    void leave();
    void set_leadership(const Leadership& leadership);
    /// Everything before `end` is committed; ignored when that is known.
    void set_committed(Offset end) { state_.set_committed(end); }
    /// Up to here the log may be counted on: on stable storage, or written under write.caching.
    [[nodiscard]] Offset stored_offset() const { return state_.stored_offset(); }
    /// Up to here the log is on stable storage, also under write.caching.
    [[nodiscard]] Offset synced_offset() const;
    /// Where the log's first segment begins: at a batch, which the log's start need not.
    [[nodiscard]] Offset first_offset() const;
    /// The epochs that wrote records here, ascending.
    [[nodiscard]] std::span<const storage::EpochStart> epochs() const;

    // For a follower. One of these at a time, and no append meanwhile:
    // after an error no append is taken until a call has succeeded.

    /// Takes one batch of the leader's as it is and queues it for the disk (see
    /// Log::append_replicated; record::split_run has checked it). Never waits. kCorrupt when it
    /// does not continue the log, kStorageFailed while a cut has not succeeded.
    [[nodiscard]] Result<Admitted> append_replicated(const Buffer& batch);
    /// Everything at or behind `end` goes: a batch that `end` lies in goes whole. When this
    /// returns, no crash brings any of it back; before, all or some of it may be there. `end` lies
    /// between the high watermark and the log's end, where it may be repeated after an error.
    /// kOffsetOutOfRange outside the log; kCorrupt, and nothing has changed, when damage before
    /// `end` hides where it lies; kStorageFull, kStorageFailed.
    [[nodiscard]] port::Task<Result<void>> truncate_to(Offset end);
    /// Records that were cut off behind the log's end, after a failed write too, could come back:
    /// before another history goes on there, `truncate_to(log_end_offset())` prevents that.
    [[nodiscard]] bool is_end_unsettled() const;
    /// The log begins anew, empty, at `start`, which is committed: the leader has nothing older
    /// (Kafka's truncateFullyAndStartAt). Not before the high watermark. A crash finds all or none.
    [[nodiscard]] port::Task<Result<void>> reset_to(Offset start);

    // For the shard.

    /// Lets go of old batches in memory; returns how many bytes are still held.
    std::size_t evict_tail(std::size_t target_bytes);
    /// Starts a checkpoint when one is worth writing; under write.caching also a sync.
    void keep_house();
    /// Drops segments that retention no longer covers, or that lie before the log's start.
    [[nodiscard]] port::Task<void> apply_retention();
    /// How much the partition wants to be compacted: its dirty ratio when that is above
    /// min.cleanable.dirty.ratio, more when max.compaction.lag.ms has passed, 0 for not at all.
    [[nodiscard]] port::Task<double> compaction_urgency();
    /// One round of cleaning: all keys that fit in the offset map. True when it came to its end;
    /// otherwise the partition wants no other for a while, twice as long each time.
    [[nodiscard]] port::Task<bool> compact();
    /// Looks for damage in a piece of the finished segments, from `from` on; nothing at their end.
    [[nodiscard]] port::Task<std::optional<Scrubbed>> scrub(Offset from);
    /// Stretches of the files that were found damaged and are not served.
    [[nodiscard]] std::vector<storage::Damage> damages() const;
    /// Writes over one what another replica has there. False when that is other bytes, or fails.
    [[nodiscard]] port::Task<bool> mend(storage::Damage damage, Buffer bytes);
    /// Damage stopped the last round of compaction here.
    [[nodiscard]] bool is_uncleanable() const;
    /// Refuses appends from now on and wakes everyone who waits.
    void close();
    /// After `close`: returns when nothing is under way any more. With `is_clean`, everything that
    /// was appended is flushed first and the checkpoint says so.
    [[nodiscard]] port::Task<void> drain(bool is_clean);

  private:
    struct Parts;

    [[nodiscard]] std::optional<Result<void>> outcome_of(const Admitted& admitted,
                                                         Offset reached) const;
    [[nodiscard]] bool is_new_leader() const;
    [[nodiscard]] bool may_be_behind_gap(ByteView batch) const;
    void note_appended(std::size_t size_bytes, std::size_t tail_held_before);

    PartitionState state_;
    ShardServices& services_;
    storage::Log& log_;
    std::unique_ptr<Parts> parts_;
    Instant accepts_since_;  ///< When it last began to accept appends.
    bool is_drained_ = false;
};
using PartitionPtr = std::shared_ptr<Partition>;

}  // namespace dlog::partition
