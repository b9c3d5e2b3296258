/// A live view of the recent samples in `dlog_metrics`: each query adds the records that were
/// written since the last one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <vector>

#include "api/api.h"
#include "base/time.h"
#include "contract/log.h"
#include "contract/read_mark.h"
#include "promql/recent_samples.h"

namespace dlog::promql {

/// The view reaches so far back, if that fits. It is more than two hours, because a graph of two
/// hours needs some samples before its start.
inline constexpr std::int64_t kRecentMs = 135 * 60'000;

/// For one thread at a time. Whenever it cannot be sure that the log still has all that it has
/// read, it begins anew.
class RecentView {
  public:
    explicit RecentView(std::size_t bytes_max) : bytes_max_(bytes_max) {}

    /// Reads the new records, with the rights of the user whose `log` and `source` these are.
    /// Returns true if `samples` now has all that the log has from its `first_ms` on, and the user
    /// may read it. After an error, the next call goes on where this one has stopped.
    [[nodiscard]] Result<bool> update(contract::Log& log, api::Source& source, Timestamp now);

    [[nodiscard]] RecentSamples& samples() { return samples_; }
    /// Changes when the view begins anew. Until then it does not lose what `update` has promised.
    [[nodiscard]] std::uint64_t generation() const { return generation_; }
    /// How many samples all updates have read.
    [[nodiscard]] std::uint64_t read_count() const { return read_count_; }

  private:
    /// The records of a partition from `first` on, up to the next stretch.
    struct Stretch {
        std::int64_t first = 0;
        std::int64_t newest_ms = INT64_MIN;
    };

    struct Partition {
        /// All records before this offset were read.
        std::int64_t next = 0;
        /// No record beyond it was read. It is after `next` if an update has failed.
        contract::ReadMark mark = {};
        /// From the first that may have a sample in the view.
        std::deque<Stretch> stretches = {};
    };
    using Ranges = std::vector<contract::OffsetRange>;

    void clear();
    [[nodiscard]] Result<bool> catch_up(contract::Log& log, api::Source& source, Timestamp now);
    /// Returns true if the view can go on: the log has all that it has read, and not too much more.
    [[nodiscard]] Result<bool> can_go_on(contract::Log& log, const contract::TopicPtr& topic,
                                         const Ranges& ranges) const;
    [[nodiscard]] Result<void> begin(contract::Log& log, const contract::TopicPtr& topic,
                                     const Ranges& ranges, Timestamp now);
    [[nodiscard]] Result<void> read(api::Source& source, std::size_t number,
                                    const contract::OffsetRange& range, Timestamp now);
    /// Forgets the oldest samples. Returns false if the rest would be too short to be of use.
    [[nodiscard]] bool make_room(Timestamp now);
    [[nodiscard]] std::int64_t record_capacity() const;

    const std::size_t bytes_max_;
    contract::TopicPtr topic_;  ///< null while the view is empty
    RecentSamples samples_;
    std::vector<Partition> partitions_;
    std::uint64_t generation_ = 0;
    std::uint64_t read_count_ = 0;
    /// Stays true if an update has ended by an exception.
    bool is_updating_ = false;
    /// The recent samples did not fit, and the view does not try again before this time.
    Timestamp paused_until_ = {};
};

/// The view that the sessions of an engine share.
class SharedView {
  public:
    virtual ~SharedView() = default;
    /// Calls `use` while no other thread does. Does not call it if the wait is too long.
    [[nodiscard]] virtual Result<void> with_lock(
        const api::Source& source, const std::function<Result<void>(RecentView&)>& use) = 0;
};

}  // namespace dlog::promql
