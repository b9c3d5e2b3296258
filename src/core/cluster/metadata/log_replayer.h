/// Replays the metadata log into the state, from the log's start offset. A snapshot in the log
/// repeats the whole state, so that earlier records can be deleted. Readers that have the state
/// skip it; readers that missed deleted records start from it (Raft dissertation §5).
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/ids.h"
#include "metadata/records.h"
#include "metadata/state.h"

namespace dlog::metadata {

class LogReplayer {
  public:
    struct Replayed {
        /// True if the state changed.
        bool is_news = false;
        /// Topics that this record deletes.
        std::vector<TopicPtr> deleted = {};
    };
    /// Applies the next record, which has offset `at` and size `size_bytes`.
    Replayed fold(const Record& record, Offset at, std::size_t size_bytes);
    /// Notes that records before the next one were skipped, so the state is incomplete.
    void skip();

    [[nodiscard]] const State& state() const { return state_; }
    [[nodiscard]] Image image() { return state_.image(); }
    /// Returns false while the state is incomplete because records were skipped.
    [[nodiscard]] bool is_whole() const { return is_whole_; }
    /// The offset at which the latest snapshot begins.
    [[nodiscard]] Offset snapshot_at() const { return snapshot_at_; }
    /// Returns true if more than `bytes_max` bytes follow the last snapshot, and every node
    /// supports snapshots.
    [[nodiscard]] bool is_snapshot_due(std::uint64_t bytes_max) const;

  private:
    /// Called when the latest snapshot has been read.
    [[nodiscard]] Replayed end_snapshot();

    State state_;
    bool is_whole_ = true;
    Offset snapshot_at_;
    std::uint64_t news_bytes_ = 0;
    /// While a snapshot is being read: the number of its remaining records, and the previous state
    /// if the snapshot is being applied.
    std::int32_t snapshot_left_ = 0;
    Image before_;
};

}  // namespace dlog::metadata
