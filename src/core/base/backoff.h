/// The pauses between retries: shared policies, exponential backoff and jitter. `port/retry.h` adds
/// the waiting, with a deadline and a stop signal.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/random.h"
#include "base/time.h"

namespace dlog {

/// A pause that doubles from `first` up to `max`. A single duration converts to a fixed pause.
struct RetryPolicy {
    constexpr RetryPolicy(Duration fixed) : first(fixed), max(fixed) {}
    constexpr RetryPolicy(Duration from, Duration to) : first(std::min(from, to)), max(to) {}

    /// Returns the pause that follows the pause `last`, which is zero before the first one.
    [[nodiscard]] constexpr Duration after(Duration last) const {
        if (last == Duration{}) return first;
        return last > max - last ? max : last * 2;
    }
    /// Returns the pause that follows `count` earlier pauses.
    [[nodiscard]] constexpr Duration pause(std::int64_t count) const {
        Duration span = first;
        for (; count > 0 && span < after(span); --count) span = after(span);
        return span;
    }

    Duration first;
    Duration max;
};

/// For state that a running node is about to reach, such as a lease or a catalog change.
inline constexpr Duration kQuickRetryPause = milliseconds(20);
/// For a missing leader, controller or quorum. An election takes several times as long.
inline constexpr Duration kElectionRetryPause = milliseconds(50);
/// For a node or a cluster that does not respond.
inline constexpr Duration kRemoteRetryPause = milliseconds(100);
/// For a fault that needs a repair, such as an unreadable file.
inline constexpr Duration kFaultRetryPause = seconds(1);
/// For a background job that can fail until its owner corrects it.
inline constexpr RetryPolicy kJobRetry{milliseconds(100), seconds(30)};

/// Returns between half and all of `pause`, so that competing clients do not retry in lockstep.
[[nodiscard]] inline Duration with_jitter(Duration pause, Random& random) {
    return {pause.ns / 2 + random.between(0, pause.ns / 2)};
}

/// The state of a series of consecutive failures. Each failure may have a different policy.
class Backoff {
  public:
    /// Counts a failure, and returns the pause before the next attempt.
    [[nodiscard]] Duration next(RetryPolicy policy) { return last_ = policy.after(last_); }
    /// Counts a failure for a caller that polls `is_over` instead of waiting.
    void extend(Instant now, RetryPolicy policy) { until_ = now + next(policy); }
    [[nodiscard]] bool is_over(Instant now) const { return now >= until_; }
    [[nodiscard]] bool has_failed() const { return last_ > Duration{}; }
    /// Call it after a success.
    void reset() { *this = {}; }

  private:
    Duration last_;
    Instant until_;
};

}  // namespace dlog
