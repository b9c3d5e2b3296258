/// The looks of the last hour.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "base/time.h"
#include "monitor/snapshot.h"
#include "monitor/report.h"

namespace dlog::monitor {

/// Lets the look share the topics, partitions and groups of `last` that are equal to its own. So
/// the history of a cluster at rest takes next to no memory.
void share_equal_parts(Look& look, const Look& last);

/// A value: a copy shares the looks, and may go to another thread.
class History {
  public:
    static constexpr Duration kSpan = seconds(3'600);
    /// Groups are compared with a look of this age, if there is one.
    static constexpr Duration kGroupSpan = seconds(30);

    explicit History(std::size_t bytes_max) : bytes_max_(bytes_max) {}

    /// Adds the newest look. Drops those that are older than kSpan, and as many from between the
    /// others as it takes to stay within the bound. Two looks stay in any case.
    void add(LookPtr look);

    /// From the oldest to the newest.
    [[nodiscard]] const std::vector<LookPtr>& looks() const { return looks_; }
    /// The memory that the looks take, roughly.
    [[nodiscard]] std::size_t size_bytes() const;

    /// Returns the looks for a report of `now`, which is not older than the last one here.
    /// `before` may be null: then it is the last one that is older than `now`.
    [[nodiscard]] Looks looks_for(const LookPtr& now, LookPtr before) const;
    /// Returns the looks for a report of that time, or nothing if all looks are younger.
    [[nodiscard]] std::optional<Looks> looks_at(Timestamp time) const;

  private:
    /// The last look that was taken by that time. If there is none, the oldest.
    [[nodiscard]] const LookPtr& last_by(Instant time) const;
    void drop_densest();

    std::size_t bytes_max_;
    std::vector<LookPtr> looks_;
};

}  // namespace dlog::monitor
