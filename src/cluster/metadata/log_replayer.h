/// Folds the metadata log into the state, from wherever the log begins. A snapshot in the log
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

class LogFold {
  public:
    struct Folded {
        /// The state changed.
        bool is_news = false;
        /// Topics that this record deletes.
        std::vector<TopicPtr> deleted = {};
    };
    /// Folds in the next record, which lies at `at` and takes `size_bytes`.
    Folded fold(const Record& record, Offset at, std::size_t size_bytes);
    /// Tells the fold that the records before the next one were not read.
    void skip();

    [[nodiscard]] const State& state() const { return state_; }
    [[nodiscard]] Image image() { return state_.image(); }
    /// Returns false while the state lacks records that were not read.
    [[nodiscard]] bool is_whole() const { return is_whole_; }
    /// The offset at which the latest snapshot begins.
    [[nodiscard]] Offset snapshot_at() const { return snapshot_at_; }
    /// True if more than `bytes_max` came since the snapshot, and every node understands snapshots.
    [[nodiscard]] bool is_snapshot_due(std::uint64_t bytes_max) const;

  private:
    /// Called when the latest snapshot has been read.
    [[nodiscard]] Folded end_snapshot();

    State state_;
    bool is_whole_ = true;
    Offset snapshot_at_;
    std::uint64_t news_bytes_ = 0;
    /// While a snapshot is being read: the number of its records still to come, and the state
    /// before it if the snapshot is needed.
    std::int32_t snapshot_left_ = 0;
    Image before_;
};

}  // namespace dlog::metadata
