/// The overlays of one row store (overlay.h): chooses one for a cut, and extends it from the log.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <vector>

#include "rowstore/overlay.h"
#include "rowstore/store_history.h"
#include "rowstore/store_reader.h"
#include "rowstore/store_state.h"

namespace dlog::duck {

/// Usually one overlay serves all statements. Others exist briefly: its predecessor, for statements
/// with slightly older cuts, and those of old snapshots and time travel. Thread-safe.
class Overlays {
  public:
    Overlays(std::int32_t partition, std::shared_ptr<TailMemory> memory)
        : partition_(partition), memory_(std::move(memory)), watch_(partition) {}

    /// Returns an overlay that covers the cut, or null if compaction has passed the cut's stable
    /// end. `view` must have the rows as of that offset. Throws 53200 at the memory limit.
    [[nodiscard]] std::shared_ptr<OverlayAt> at(const StoreReader& reader, const StoreState& view,
                                                const contract::OffsetRange& cut,
                                                const Overlay::FindRanks& find_ranks);
    /// Releases idle overlays, except the most advanced one while it is ahead of the offset
    /// `replayed`. Snapshots keep theirs.
    void expire(std::int64_t replayed);

  private:
    using Clock = std::chrono::steady_clock;
    struct Entry {
        std::shared_ptr<Overlay> overlay;
        std::shared_ptr<TailRows> rows;
        std::shared_ptr<StoreIndexes> indexes;
        /// Held by the overlay's one writer.
        std::timed_mutex writing = {};
        Clock::time_point used_at = Clock::now();  ///< guarded by `mutex_`
    };
    using EntryPtr = std::shared_ptr<Entry>;

    /// Returns the most advanced overlay that serves the cut, or a new one.
    [[nodiscard]] EntryPtr choose(const StoreReader& reader, const StoreState& view,
                                  const contract::OffsetRange& cut);
    /// Requires `mutex_`.
    EntryPtr add(const StoreReader& reader, const StoreState& view,
                 std::shared_ptr<Overlay> overlay);
    /// Adds the cut's missing records, but stops early if the overlay should be compacted. Returns
    /// false if the log's compaction may have removed some of them.
    [[nodiscard]] bool extend(const StoreReader& reader, Overlay& overlay,
                              const contract::OffsetRange& cut,
                              const Overlay::FindRanks& find_ranks);
    /// At the memory limit, releases the other overlays, and throws if that does not help.
    void check_memory(const StoreReader& reader, const Overlay& overlay,
                      const contract::OffsetRange& cut);

    const std::int32_t partition_;
    const std::shared_ptr<TailMemory> memory_;
    CompactionWatch watch_;
    std::mutex mutex_;
    std::vector<EntryPtr> entries_;  ///< the newest first
};

}  // namespace dlog::duck
