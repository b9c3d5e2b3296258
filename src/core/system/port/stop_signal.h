/// A cancellation signal that interrupts the sleeps of background loops on one core.
#pragma once

#include <coroutine>

#include "base/assert.h"
#include "base/time.h"
#include "port/clock.h"
#include "port/sync.h"

namespace dlog::port {

/// Stays raised once it is raised. A Notifier wakes only its current waiters, so a loop that was
/// busy at that moment would miss the stop. Must not be accessed from another core.
class StopSignal {
  public:
    class Pause;

    [[nodiscard]] bool is_raised() const { return is_raised_; }
    /// Wakes all paused coroutines. Idempotent.
    void raise() {
        is_raised_ = true;
        raised_.notify_all();
    }
    /// Sleeps until `time` and yields true, or yields false as soon as the signal is raised. Usage:
    /// `if (!co_await stopping.pause_until(clock, time)) break;`.
    [[nodiscard]] Pause pause_until(Clock& clock, Instant time);
    [[nodiscard]] Pause pause_for(Clock& clock, Duration span);
    /// Calls `listener` when the signal is raised. The signal must not be raised yet.
    void add(Notifier::Listener& listener) {
        DLOG_ASSERT(!is_raised_);
        raised_.add(listener);
    }

  private:
    Notifier raised_;
    bool is_raised_ = false;
};

class StopSignal::Pause {
  public:
    Pause(StopSignal& signal, Clock& clock, Instant time)
        : signal_(signal), waiter_(signal.raised_.wait_until(clock, time)) {}
    [[nodiscard]] bool await_ready() const { return signal_.is_raised_; }
    void await_suspend(std::coroutine_handle<> handle) { waiter_.await_suspend(handle); }
    [[nodiscard]] bool await_resume() const { return !signal_.is_raised_; }

  private:
    StopSignal& signal_;
    Notifier::Waiter waiter_;
};

inline StopSignal::Pause StopSignal::pause_until(Clock& clock, Instant time) {
    return {*this, clock, time};
}

inline StopSignal::Pause StopSignal::pause_for(Clock& clock, Duration span) {
    return {*this, clock, clock.now() + span};
}

}  // namespace dlog::port
