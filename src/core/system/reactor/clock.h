/// The production Clock of one core: a cached CLOCK_MONOTONIC reading and a timer heap.
#pragma once

#include <vector>

#include "base/time.h"
#include "port/clock.h"

namespace dlog::reactor {

/// Reads CLOCK_MONOTONIC. Thread-safe.
[[nodiscard]] Instant monotonic_now();

/// Owned by one core's event loop. `now()` is cached: it is refreshed when the loop wakes, and
/// again after the loop has handled its events. `wall_now()` is not cached. Timers are in a 4-ary
/// heap ordered by (deadline, sequence). Arming and disarming take O(log n) and do not allocate.
class CoreClock final : public port::Clock {
  public:
    CoreClock() { refresh_after_sleep(); }
    [[nodiscard]] Instant now() const override { return now_; }
    [[nodiscard]] Instant exact_now() const override { return monotonic_now(); }
    [[nodiscard]] Timestamp wall_now() const override;
    [[nodiscard]] Duration busy_time() const override { return now_ - awake_since_; }

    void refresh();
    /// Like `refresh`, but the time since the last refresh does not count as busy.
    void refresh_after_sleep() {
        const Instant asleep_since = now_;
        refresh();
        awake_since_ = awake_since_ + (now_ - asleep_since);
    }
    /// Fires the expired timers. A timer armed during the call waits for the next call, even if its
    /// deadline has passed.
    void fire_due();
    /// Returns kNever if no timer is armed.
    [[nodiscard]] Instant next_deadline() const;
    [[nodiscard]] std::size_t armed_count() const { return heap_.size(); }

  protected:
    void insert(port::Timer& timer) override;
    void erase(port::Timer& timer) override;

  private:
    struct Entry {
        Instant deadline;
        std::uint64_t sequence = 0;
        port::Timer* timer = nullptr;
        [[nodiscard]] bool is_before(const Entry& other) const {
            return deadline != other.deadline ? deadline < other.deadline
                                              : sequence < other.sequence;
        }
    };
    void place(std::size_t slot, const Entry& entry);
    void sift_up(std::size_t slot, const Entry& entry);
    void sift_down(std::size_t slot, const Entry& entry);

    std::vector<Entry> heap_;
    Instant now_;
    Instant awake_since_;  ///< The start of the loop, plus all time that it has slept.
};

}  // namespace dlog::reactor
