/// The waiting of a retry loop: backoff, deadline and stop signal.
#pragma once

#include "base/backoff.h"
#include "port/stop_signal.h"
#include "port/task.h"

namespace dlog::port {

/// Belongs to one loop. A pause yields true if another attempt is due, and false as soon as the
/// signal is raised. The clock and the signal must outlive it.
class Retry {
  public:
    Retry(Clock& clock, StopSignal& stopping, RetryPolicy policy)
        : clock_(clock), stopping_(stopping), policy_(policy) {}

    /// Yields false at once if the pause would reach `deadline`, so every attempt begins before it.
    [[nodiscard]] Task<bool> pause_within(Instant deadline) {
        const Instant end = clock_.now() + backoff_.next(policy_);
        co_return end < deadline&& co_await stopping_.pause_until(clock_, end);
    }
    /// Yields false at once if `deadline` has passed, so the loop never gives up before it.
    [[nodiscard]] Task<bool> pause_unless_past(Instant deadline) {
        return pause_within(clock_.now() < deadline ? kNever : deadline);
    }

  private:
    Clock& clock_;
    StopSignal& stopping_;
    RetryPolicy policy_;
    Backoff backoff_;
};

}  // namespace dlog::port
