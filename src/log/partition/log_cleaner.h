/// Compacts a partition's log: rewrites finished segments without the records that later ones of
/// the same key replace.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/buffer.h"
#include "base/time.h"
#include "port/disk.h"
#include "port/task.h"
#include "storage/fwd.h"
#include "storage/scanner.h"
#include "storage/segment.h"

namespace dlog::partition {

class LogWriter;
struct PartitionState;
struct ShardServices;

/// Belongs to one core. Feeds the storage machines of cleaner.h from the partition's files, on the
/// pool for long computations, and puts what they rewrite in place.
class LogCleaner {
  public:
    LogCleaner(PartitionState& state, LogWriter& writer);

    /// See `Partition::compaction_urgency`, `compact` and `is_uncleanable`.
    [[nodiscard]] port::Task<double> urgency();
    [[nodiscard]] port::Task<bool> clean();
    [[nodiscard]] bool is_uncleanable() const { return is_uncleanable_; }

    /// A round under way breaks off, and no other begins until `resume`. Returns when none runs.
    [[nodiscard]] port::Task<void> suspend();
    void resume() { is_suspended_ = false; }

  private:
    // A bool that comes back is false when the round cannot go on now.
    [[nodiscard]] port::Task<bool> clean_once();
    [[nodiscard]] std::span<const storage::Segment> committed_segments() const;
    [[nodiscard]] storage::Cleanable find_cleanable(Timestamp now) const;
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
                                           storage::GroupCleaner* cleaner, port::FilePtr file);
    [[nodiscard]] port::Task<bool> finish_swap();
    [[nodiscard]] port::Task<std::optional<Buffer>> read(storage::NeedBytes need);
    [[nodiscard]] port::Task<void> pace(Instant piece_began, std::uint64_t size_bytes);
    void give_up(const storage::Damage& damage);
    void failed(port::DiskError error);

    PartitionState& state_;
    ShardServices& services_;
    storage::Log& log_;
    LogWriter& writer_;
    bool is_cleaning_ = false;
    bool is_suspended_ = false;
    bool is_uncleanable_ = false;
    Duration delay_{0};       ///< How long a failed round put off the next.
    Instant wanted_from_{0};  ///< Before this no round is wanted.
};

}  // namespace dlog::partition
