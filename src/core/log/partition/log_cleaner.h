/// Compacts a partition's log: rewrites sealed segments without superseded records.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/backoff.h"
#include "base/buffer.h"
#include "base/time.h"
#include "port/disk.h"
#include "port/task.h"
#include "storage/fwd.h"
#include "storage/segment.h"
#include "storage/segment_scanner.h"

namespace dlog::partition {

class CommitTimes;
class LogWriter;
struct PartitionState;
struct ShardServices;

/// Owned by one core. Drives the state machines of storage/cleaner.h with the partition's files,
/// runs long computations in the thread pool, and swaps in the rewritten segments.
class LogCleaner {
  public:
    LogCleaner(PartitionState& state, LogWriter& writer, CommitTimes& times);

    /// The next three functions implement `Partition::compaction_urgency`, `compact` and
    /// `is_uncleanable`.
    [[nodiscard]] port::Task<double> urgency();
    [[nodiscard]] port::Task<bool> clean();
    [[nodiscard]] bool is_uncleanable() const { return is_uncleanable_; }

    /// Aborts the current compaction round and waits for it to end. No new round starts until
    /// `resume`.
    [[nodiscard]] port::Task<void> suspend();
    void resume() { is_suspended_ = false; }

  private:
    // The steps of a compaction round. Those that return bool return false if the round cannot
    // continue.
    [[nodiscard]] port::Task<bool> clean_once();
    [[nodiscard]] std::span<const storage::Segment> committed_segments() const;
    [[nodiscard]] port::Task<Offset> history_start();
    [[nodiscard]] storage::Cleanable find_cleanable(Timestamp now, Offset end) const;
    [[nodiscard]] port::Task<double> urgency_before(Timestamp now, Offset end);
    [[nodiscard]] port::Task<bool> clean_segments(std::vector<storage::Segment> segments,
                                                  Timestamp now, storage::DirtyScan* scan,
                                                  storage::OffsetMap* map);
    void put_off();
    [[nodiscard]] bool breaks_off() const;
    [[nodiscard]] bool begin_round(const std::vector<storage::Segment>& segments);
    [[nodiscard]] port::Task<bool> scan_keys(storage::DirtyScan* scan);
    [[nodiscard]] port::Task<bool> clean_group(std::vector<storage::Segment> group,
                                               storage::CleaningRules rules,
                                               storage::OffsetMap* map);
    [[nodiscard]] port::Task<bool> rewrite(storage::GroupCleaner* cleaner, port::FilePtr file);
    [[nodiscard]] port::Task<bool> swap_in(std::vector<storage::Segment> group,
                                           storage::GroupCleaner* cleaner, port::FilePtr file,
                                           const storage::CleaningRules* rules);
    [[nodiscard]] port::Task<bool> finish_swap();
    [[nodiscard]] port::Task<std::optional<Buffer>> read(storage::NeedBytes need);
    [[nodiscard]] port::Task<void> pace(Instant piece_began, std::uint64_t size_bytes);
    void give_up(const storage::Corruption& corruption);
    [[nodiscard]] port::Task<void> scrub_segment(Offset base_offset);
    void failed(port::DiskError error);

    PartitionState& state_;
    ShardServices& services_;
    storage::Log& log_;
    LogWriter& writer_;
    CommitTimes& times_;
    bool is_cleaning_ = false;
    bool is_suspended_ = false;
    bool is_uncleanable_ = false;
    std::optional<Offset> corrupt_segment_;
    Backoff backoff_;
    Instant wanted_from_{0};  ///< The earliest time for the next round.
};

}  // namespace dlog::partition
