/// The cluster snapshots of the last hour.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "base/time.h"
#include "console/monitor/report.h"
#include "console/monitor/snapshot.h"

namespace dlog::monitor {

/// Makes the snapshot share the topics, partitions and groups of `last` where they are equal, so
/// that the history of an idle cluster takes almost no memory.
void share_equal_parts(Snapshot& look, const Snapshot& last);

/// A value type: a copy shares the snapshots, and can be passed to another thread.
class History {
  public:
    static constexpr Duration kSpan = seconds(3'600);
    /// The progress of consumer groups is measured against a snapshot of this age, if there is one.
    static constexpr Duration kGroupSpan = seconds(30);

    explicit History(std::size_t bytes_max) : bytes_max_(bytes_max) {}

    /// Adds the newest snapshot. Drops those older than kSpan, and thins out the rest to stay
    /// within the memory limit. Thinning always leaves two snapshots.
    void add(SnapshotPtr look);

    /// Ordered from oldest to newest.
    [[nodiscard]] const std::vector<SnapshotPtr>& looks() const { return looks_; }
    /// Returns the approximate memory used by the snapshots.
    [[nodiscard]] std::size_t size_bytes() const;

    /// Returns the snapshots for a report of `now`, which must not be older than the newest stored
    /// one. If `before` is null, the last snapshot older than `now` is used.
    [[nodiscard]] Snapshots snapshots_for(const SnapshotPtr& now, SnapshotPtr before) const;
    /// Returns the snapshots for a report at `time`, or nullopt if all snapshots are newer.
    [[nodiscard]] std::optional<Snapshots> snapshots_at(Timestamp time) const;

  private:
    /// Returns the last snapshot taken at or before `time`, or the oldest if there is none.
    [[nodiscard]] const SnapshotPtr& last_by(Instant time) const;
    void drop_densest();

    std::size_t bytes_max_;
    std::vector<SnapshotPtr> looks_;
};

}  // namespace dlog::monitor
