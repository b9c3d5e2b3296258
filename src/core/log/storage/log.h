/// One partition's log as a state machine without I/O. It plans appends, flushes, reads and
/// retention. The driver executes the plans and reports the results.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "storage/aborted_transactions.h"
#include "storage/checkpoint.h"
#include "storage/error.h"
#include "storage/index.h"
#include "storage/leader_epochs.h"
#include "storage/log_config.h"
#include "storage/log_outcomes.h"
#include "storage/log_pending.h"
#include "storage/producers.h"
#include "storage/read_plan.h"
#include "storage/segment.h"
#include "storage/tail_cache.h"
#include "storage/truncation_scan.h"
#include "storage/verified_ranges.h"
#include "storage/write_plan.h"

namespace dlog::storage {

/// The in-memory state of one partition's log. Owned by the partition's core.
///
/// log start <= persisted <= written <= log end. Data after `written` is only in the tail cache or
/// is being written. Data between `persisted` and `written` is in files but not synced. Reads
/// return only data below the caller's limit.
///
/// Invariants: at most one WritePlan is in progress; the tail holds everything from the written
/// position on; after a failure the log, including producer state, is exactly as it was at the
/// rollback position, and the files are truncated before anything new is written.
class Log {
  public:
    /// Takes the result of recovery, or `empty_image`. `index` must cover at least the end of the
    /// active segment, whose file exists if `has_active_file`. `seed` determines the roll jitter.
    Log(LogConfig config, LogImage image, SegmentIndex index, bool has_active_file,
        std::uint64_t seed);

    [[nodiscard]] const LogConfig& config() const { return config_; }
    void set_config(const LogConfig& config) { config_ = config; }

    [[nodiscard]] Offset log_start_offset() const { return log_start_offset_; }
    /// The offsets from the log start to this one are only in tiered storage (remote_range.h).
    [[nodiscard]] Offset local_log_start_offset() const {
        return std::max(log_start_offset_, remote_end_);
    }
    [[nodiscard]] bool has_remote_range() const { return remote_end_ > log_start_offset_; }
    [[nodiscard]] bool is_remote(Offset offset) const {
        return offset < remote_end_ && offset >= log_start_offset_;
    }
    [[nodiscard]] Offset log_end_offset() const { return tail_.end().offset; }
    [[nodiscard]] Offset written_offset() const { return written_mark().at.offset; }
    [[nodiscard]] Offset persisted_offset() const { return marks_.front().at.offset; }
    /// A counter that increases whenever appends are lost. Offsets of different generations are not
    /// comparable.
    [[nodiscard]] std::uint64_t generation() const { return generation_; }
    [[nodiscard]] std::uint64_t size_bytes() const { return size_bytes_; }
    [[nodiscard]] const std::vector<Segment>& segments() const { return segments_; }
    [[nodiscard]] const EpochList& epochs() const { return epochs_; }
    [[nodiscard]] const ProducerTable& producers() const { return producers_; }
    /// The driver adds an entry after each append. The log adds transactions and truncates it.
    [[nodiscard]] CommitIndex& commit_index() { return commit_index_; }

    /// Appends a batch that `record::validate_for_produce` accepted, or an end marker. Writes the
    /// offsets and `epoch` into the buffer, which must not be shared.
    [[nodiscard]] Result<Appended> append(Buffer batch, LeaderEpoch epoch, Timestamp now);
    /// Appends a CRC-checked batch from the leader unchanged. Updates producer state without
    /// checking sequences, as Kafka's followers do. A batch above segment.bytes gets its own
    /// segment. Returns kBadBatch and changes nothing if it does not start at the log end or has a
    /// stale epoch.
    [[nodiscard]] Result<Appended> append_replicated(const Buffer& batch, Timestamp now);

    // To flush, execute the plan from `take_writes` and call `written`; then sync the files from
    // `sync_target` and call `persisted`.

    [[nodiscard]] bool has_unwritten() const;
    /// Returns a plan of all pending writes, possibly empty. No other plan may be in progress.
    [[nodiscard]] WritePlan take_writes();
    /// Reports that the current plan has been written.
    void written();
    /// Reports that the current plan failed. Everything after the written position is lost.
    LostRange write_failed();
    [[nodiscard]] bool is_writing() const { return is_writing_; }
    /// Returns the position that a sync started now will cover. Later writes do not change it.
    [[nodiscard]] SyncTarget sync_target();
    /// Reports that the sync of `target` succeeded. Ignored if that data was lost meanwhile.
    void persisted(const SyncTarget& target);
    /// Reports a failed sync, after which the state of the unsynced bytes is unknown. Rolls the log
    /// back to the persisted position. No plan may be in progress.
    LostRange sync_failed();
    [[nodiscard]] std::uint64_t unsynced_bytes() const;
    [[nodiscard]] std::int64_t unsynced_records() const;
    /// True if a sealed segment has unsynced data.
    [[nodiscard]] bool has_unsynced_sealed() const {
        return marks_.front().at.segment != active().base_offset;
    }

    // Truncation and reset, for Raft (log_truncation.cc). No write plan may be in progress.

    /// Drops everything after `cut.end()`. The log must be durable up to there.
    LostRange truncate(Truncation cut);
    /// Drops everything and restarts from an image without records, at or after the log start.
    LostRange reset(LogImage image);
    /// True if the last checkpoint may cover truncated data. A new checkpoint must be durable
    /// before the next plan is executed.
    [[nodiscard]] bool needs_checkpoint() const { return uncovered_cut_.has_value(); }
    /// True if a crash could restore truncated or rolled-back records.
    [[nodiscard]] bool has_pending_cuts() const { return !repairs_.empty(); }

    // The functions below track open and aborted transactions (KIP-98).

    /// All transactions before the returned offset have a committed end marker.
    [[nodiscard]] Offset last_stable_offset(Offset high_watermark) const;
    [[nodiscard]] const EndedTransactions& transactions() const { return transactions_; }
    /// Reports that records before `high_watermark` will never be truncated.
    void committed(Offset high_watermark) { transactions_.committed(high_watermark); }
    /// Drops the aborted transactions with these markers (sorted), whose records were compacted
    /// away.
    void forget_aborted(std::span<const Offset> markers);

    // The functions below plan reads and track corrupt data.

    [[nodiscard]] Result<ReadPlan> read(const ReadRequest& request) const;
    /// Counts the read_committed records from the local start, or a later `from`, to `end`, which
    /// must not exceed the last stable offset. Returns nullopt if that would require reading them.
    [[nodiscard]] std::optional<std::int64_t> count_committed(Offset end, Offset from = {}) const;
    /// Returns the file ranges found intact or corrupt since startup.
    [[nodiscard]] VerifiedRanges& verified() { return verified_; }
    [[nodiscard]] const VerifiedRanges& verified() const { return verified_; }
    /// Reports that a corrupt range was overwritten with another replica's bytes.
    void repaired(const Corruption& corruption);
    /// Reports that a segment's file is missing or completely unreadable.
    void note_unreadable(Offset segment, CorruptionReason reason);
    /// Returns the in-memory part of the active segment's index. It changes with every append.
    [[nodiscard]] std::shared_ptr<const SegmentIndex> active_index() const { return active_index_; }
    void adopt_index_prefix(const SegmentIndex& prefix);
    /// Returns nullopt if no record at or after `from` has a timestamp of at least `time`.
    [[nodiscard]] std::optional<TimeScan> find_time(Timestamp time, Offset from = {}) const;
    /// Finds the batch with the largest timestamp (KIP-734), or nullopt if there are no timestamps.
    [[nodiscard]] std::optional<TimeScan> find_max_time(Offset from = {}) const;

    [[nodiscard]] std::size_t tail_bytes_held() const { return tail_.bytes_held(); }
    /// Evicts the oldest cached batches until at most `target_bytes` or only unwritten ones remain.
    void evict_tail(std::size_t target_bytes);

    // The functions below delete old segments. No write plan may be in progress. If the active
    // segment is dropped too, the log rolls first.

    /// Advances the log start to `offset` (DeleteRecords), which must not exceed the persisted
    /// position. Drops the segments that end before it.
    [[nodiscard]] Retired delete_before(Offset offset);
    /// Drops segments by retention.ms and retention.bytes as Kafka does, and those before the log
    /// start. Never drops a segment that extends past `committed`.
    [[nodiscard]] Retired apply_retention(Timestamp now, Offset committed);
    /// Drops the segments up to `committed` that end before the local log start offset, or that end
    /// before `uploaded` and are past local.retention.*. The log start does not move.
    [[nodiscard]] Retired apply_local_retention(Timestamp now, Offset committed, Offset uploaded);
    std::size_t expire_producers(Timestamp now);

    // The functions below support compaction (cleaner.h), and are defined in log_cleaning.cc.

    /// Returns the leading segments that are sealed and fully durable, oldest first.
    [[nodiscard]] std::span<const Segment> sealed_segments() const;
    /// The log is compacted up to this offset.
    [[nodiscard]] Offset cleaned_to() const { return cleaned_to_; }
    void set_cleaned_to(Offset offset);
    /// Replaces `group` with `cleaned`, its compacted and fully verified equivalent. Returns false
    /// and changes nothing if the log no longer has that group. Until `swap_ended`, checkpoints
    /// record the swap and retention skips the segment.
    [[nodiscard]] bool replace_segments(std::span<const Segment> group, const Segment& cleaned);
    /// Reports that the file renames and deletions of the swap are durable.
    void swap_ended();
    /// Returns the new segment while its swap is in progress.
    [[nodiscard]] const std::optional<Segment>& swapping() const { return swapping_; }
    /// True if the last checkpoint records a segment swap. The next swap must wait for a
    /// checkpoint that records none.
    [[nodiscard]] bool is_swap_noted() const { return is_swap_noted_; }
    /// Increases with each segment replacement or truncation, which invalidates earlier read plans.
    [[nodiscard]] std::uint64_t replacements() const { return replacements_; }
    /// Rolls the active segment if it is older than max.compaction.lag.ms and fully durable, so
    /// that it can be compacted. The caller must execute the returned step.
    [[nodiscard]] std::optional<SealSegment> roll_for_compaction(Timestamp now);

    [[nodiscard]] CheckpointNeed checkpoint_need() const;
    void request_checkpoint() { is_dirty_ = true; }
    /// Returns the log state at the persisted position.
    [[nodiscard]] LogImage image(bool is_clean) const;
    /// Reports that `image` is durable as log.checkpoint.
    void checkpointed(const LogImage& image);

  private:
    /// A position that the log can roll back to, with the state at that position.
    struct Mark {
        std::uint64_t id = 0;
        LogPosition at;
        Segment segment;
        Timestamp first_timestamp = kNoTimestamp;
        bool is_sync_target = false;
        /// The earlier states of the producers that changed between this rollback point and the
        /// next.
        ProducerTable::Undo undo;
    };

    [[nodiscard]] Segment& active() { return segments_.back(); }
    [[nodiscard]] const Segment& active() const { return segments_.back(); }
    [[nodiscard]] bool must_roll(const record::BatchHeader& header, Timestamp now) const;
    void roll();
    void add(const record::BatchHeader& header, const std::optional<record::EndMarker>& marker,
             const Buffer& batch, Timestamp now);
    void add_to_segment(const record::BatchHeader& header, Timestamp now);
    [[nodiscard]] Mark mark_here();
    [[nodiscard]] const Mark& written_mark() const;
    void merge_marks();
    LostRange roll_back_to_mark();
    void forget_repairs(Offset segment);
    void begin_history(CutBounds cut);
    void drop_active();
    void drop_segments_after(const Mark& mark);
    void add_segment_writes(WritePlan& plan, const Segment& segment, const LogPosition& from);
    [[nodiscard]] std::optional<std::size_t> find_segment(Offset offset) const;
    [[nodiscard]] std::optional<std::int64_t> count_in(const Segment& segment, Offset from,
                                                       Offset to) const;
    [[nodiscard]] std::shared_ptr<const SegmentIndex> index_in_memory(Offset segment) const;
    void mark_written_verified(const LogPosition& from, const LogPosition& to);
    [[nodiscard]] ReadPlan plan_file_read(const ReadRequest& request) const;
    [[nodiscard]] bool is_cut_pending(Offset segment) const;
    [[nodiscard]] Retired drop_segments(std::size_t count, bool keeps_start);
    [[nodiscard]] bool may_drop(const Segment& segment, Offset committed) const;
    [[nodiscard]] std::size_t count_expired(Timestamp now, Offset committed) const;

    LogConfig config_;
    std::uint64_t seed_;
    Offset log_start_offset_;
    Offset remote_end_;                ///< At most the log end.
    Offset full_segment_ = kNoOffset;  ///< Local retention wants this segment to be rolled.
    std::uint64_t size_bytes_ = 0;
    std::uint64_t generation_ = 0;
    std::vector<Segment> segments_;
    Timestamp active_first_timestamp_;
    EpochList epochs_;
    ProducerTable producers_;
    EndedTransactions transactions_;
    CommitIndex commit_index_;
    std::shared_ptr<SegmentIndex> active_index_;  ///< Never null.
    Tail tail_;
    VerifiedRanges verified_;

    /// Rollback points, from the persisted position to the written one, then the end of any write
    /// plan in progress.
    std::deque<Mark> marks_;
    std::uint64_t next_mark_id_ = 0;
    bool is_writing_ = false;
    PendingPlan plan_;
    std::vector<SealedIndex> sealed_;
    /// Segments up to this one have a file.
    Offset last_created_;
    /// Steps that restore the files after a failure. They run before any other write.
    std::vector<WriteStep> repairs_;
    std::optional<CutBounds> uncovered_cut_;

    Offset cleaned_to_;
    std::optional<Segment> swapping_;
    bool is_swap_noted_ = false;
    std::uint64_t replacements_ = 0;

    std::uint64_t persisted_since_checkpoint_ = 0;
    bool is_checkpoint_urgent_ = false;
    bool is_dirty_ = false;
};

}  // namespace dlog::storage
