/// Crash recovery of a log. Recovery is a state machine without I/O, driven by
/// partition/open_log.cc after any interrupted segment swap has been resolved (swap_recovery.h).
///
/// 1. Load the segments, epochs, producers and aborted transactions from the checkpoint. Its end is
///    the recovery point. Segment 0 alone without a checkpoint is a new log with recovery point 0.
/// 2. Compare the segment list with the directory. Report missing segments as gaps, and delete
///    leftover segments before the log start.
/// 3. Scan from the recovery point, checking CRCs and offsets, and replay each batch into that
///    state. Continue with the next segment if it starts where this one ends.
/// 4. Truncate at the first invalid batch, and rename later segments to .aside. It is usually a
///    torn write, but may be a corrupt batch that was acknowledged, so the log is suspect. The only
///    copy of a log keeps an invalid batch as a gap instead, if it cannot be a torn write.
/// 5. Without a valid checkpoint, acknowledged data cannot be told from a torn write. Scan all
///    segments instead, and truncate only after the last intact batch of the last segment. The
///    log start is then a guess, so the log is damaged.
/// 6. Return the repairs. The driver applies them, then rewrites and syncs the scanned bytes before
///    the log is used.
///
/// Invariants:
/// - Data before the recovery point is never truncated. If it is missing or corrupt, it is reported
///   and kept as a gap.
/// - With a valid checkpoint, segments before the recovery point's segment are not read.
/// - Every replayed batch has a valid CRC and starts at the end offset of its segment so far.
/// - If an I/O error hides the log end, the partition stays offline.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/log_integrity.h"
#include "base/time.h"
#include "storage/aborted_transactions.h"
#include "storage/checkpoint.h"
#include "storage/index.h"
#include "storage/leader_epochs.h"
#include "storage/log_config.h"
#include "storage/producers.h"
#include "storage/segment.h"
#include "storage/segment_scanner.h"
#include "storage/write_plan.h"

namespace dlog::storage {

/// A finding of recovery that the operator should know about.
struct RecoveryNote {
    enum class Kind : std::uint8_t {
        kTornTail,    ///< `size_bytes` from `position` on were truncated as a torn write
        kCorruption,  ///< corrupt data that is kept but not served
        /// The checkpoint or the adjacent segments imply offsets that no file has.
        kMissingSegment,
        kSetAside,           ///< a segment that does not continue the log, and is renamed to .aside
        kLeftover,           ///< a segment that retention had dropped
        kForeignFile,        ///< an unknown file, left untouched
        kCheckpointMissing,  ///< every segment is read
        kCheckpointCorrupt,  ///< every segment is read
        kRemoteStateLost,    ///< log.tiered cannot replace the lost checkpoint
    };
    Kind kind = Kind::kForeignFile;
    std::string file;
    std::uint64_t position = 0;
    std::uint64_t size_bytes = 0;
    CorruptionReason reason = CorruptionReason::kBadHeader;
    /// For kTornTail: intact batches follow the torn one. The cause is either out-of-order page
    /// writes, or a bit flip in data that was acknowledged since the last checkpoint.
    bool has_intact_after = false;
};
[[nodiscard]] std::string_view recovery_note_text(RecoveryNote::Kind kind);

/// Bytes [begin, end) of a segment's .log.
struct UnsyncedPart {
    Offset segment;
    std::uint64_t begin = 0;
    std::uint64_t end = 0;
};

struct RecoveredLog {
    LogImage image;
    /// The active segment's index, from the recovery point (or the segment's beginning) on.
    SegmentIndex active_index{Offset{0}};
    bool has_active_file = false;
    /// Steps to execute before the log is used.
    std::vector<WriteStep> repairs;
    /// Index files of scanned or vanished segments. Remove them and sync the directory before the
    /// log is used. They may describe truncated or lost data, and a growing segment may be sealed
    /// without a new index.
    std::vector<RemoveIndexes> stale_indexes;
    /// File ranges that may not be durable. Rewrite them, then sync them and the directory, before
    /// the log is used. If an fsync failed in an earlier process, the page cache considers them
    /// clean, and another fsync alone would not write them.
    std::vector<UnsyncedPart> unsynced;
    /// The recovered state differs from the checkpoint, so a new checkpoint is needed.
    bool needs_checkpoint = false;
    /// An I/O error hides the log end, so the log must not be used.
    bool must_stay_offline = false;
    /// Gaps between known offsets do not count: they are in `damages`, and are repaired in place.
    LogIntegrity integrity = LogIntegrity::kIntact;
    std::vector<Corruption> damages;  ///< for Log::verified().note_corruption
    std::vector<RecoveryNote> notes;
    std::uint64_t scanned_bytes = 0;
};

struct RecoveryInput {
    LogConfig config;
    Timestamp now;
    /// A batch's checksum does not cover its leader epoch. These epochs, if any, override it.
    EpochList epochs = {};
    /// No batch was written with a greater leader epoch, unless this is kNoEpoch.
    LeaderEpoch epoch_max = kNoEpoch;
    /// No other replica can restore what is truncated.
    bool is_only_copy = false;
    /// The contents of log.checkpoint, if it exists.
    std::optional<ByteView> checkpoint;
    /// The contents of log.tiered, which is a copy of a recent checkpoint or empty.
    ByteView tiered = {};
    /// The directory's entries. They are needed even with a valid checkpoint, so that a file left
    /// by a failed write is not mistaken for the next segment.
    std::vector<std::string> names;
};

/// Usage: while (need()) read and feed; then finish().
class Recovery {
  public:
    explicit Recovery(const RecoveryInput& input);

    [[nodiscard]] std::optional<NeedBytes> need() const;
    /// Supplies the requested bytes. Fewer bytes mean end of file.
    void feed(ByteView bytes);
    /// Reports that the requested file does not exist.
    void feed_missing();
    /// Reports an I/O error on the requested read.
    void feed_unreadable();
    [[nodiscard]] RecoveredLog finish();

  private:
    void take_names(const std::vector<std::string>& names);
    void begin_from_checkpoint();
    void begin_from_names();
    void restore_remote_state(ByteView tiered);
    void check_names_against_checkpoint();
    void enter_segment(Offset base);
    void start_scan(Offset base);
    void drain();
    void apply(const SegmentScanner::Batch& batch);
    void note_corruption(const Corruption& corruption);
    void end_of_tail_segment();
    void end_of_listed_segment();
    void end_of_last_listed_segment(const Segment& scanned);
    void distrust(LogIntegrity integrity);
    void lose_active(CorruptionReason reason);
    void leave_hole(Offset begin, Offset end);
    void set_aside_from(Offset base);
    void add_note(RecoveryNote::Kind kind, Offset segment, std::uint64_t position,
                  std::uint64_t size_bytes, CorruptionReason reason);
    [[nodiscard]] Segment& active() { return out_.image.segments.back(); }
    [[nodiscard]] bool is_listed(Offset base) const;
    [[nodiscard]] Offset next_listed(Offset base) const;

    LogConfig config_;
    Timestamp now_;
    EpochList known_epochs_;
    LeaderEpoch epoch_max_;
    bool is_only_copy_;
    bool has_checkpoint_ = false;
    bool is_checkpoint_corrupt_ = false;
    std::vector<Offset> listed_;  ///< Base offsets of the existing .log files, ascending.
    std::set<Offset> indexed_;    ///< Base offsets of the existing index files.
    Offset first_read_{0};        ///< Earlier segments are taken from the checkpoint unread.
    RecoveredLog out_;
    EpochList epochs_;
    ProducerTable producers_;
    EndedTransactions transactions_;

    // The segment being read.
    std::optional<SegmentScanner> scanner_;
    SegmentIndex index_{Offset{0}};
    std::uint64_t batch_count_ = 0;
    /// The first read starts one byte early, to check that the file reaches the recovery point.
    bool is_probing_ = false;
    std::optional<Corruption> first_corruption_;
    std::optional<Corruption> end_corruption_;
    bool has_intact_after_corruption_ = false;
};

}  // namespace dlog::storage
