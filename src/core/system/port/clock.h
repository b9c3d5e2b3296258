/// The Clock port: the current time, and timers.
#pragma once

#include <coroutine>
#include <cstddef>
#include <cstdint>

#include "base/assert.h"
#include "base/time.h"

namespace dlog::port {

/// A one-shot timer, embedded in its owner. It fires on its clock's core. Destroying an armed timer
/// disarms it.
class Timer {
  public:
    Timer() = default;
    Timer(const Timer&) = delete;
    Timer& operator=(const Timer&) = delete;
    virtual ~Timer();
    /// Called once at the deadline. The timer is already disarmed and may be armed again.
    virtual void fired() = 0;

    [[nodiscard]] bool is_armed() const { return clock_ != nullptr; }
    [[nodiscard]] Instant deadline() const { return deadline_; }

  private:
    friend class Clock;
    class Clock* clock_ = nullptr;
    Instant deadline_ = kNever;
    std::uint64_t sequence_ = 0;  // orders equal deadlines by when they were armed
    std::size_t slot_ = 0;        // the clock's index for this timer
};

class Clock {
  public:
    virtual ~Clock() = default;
    /// Monotonic time. It may be cached for one iteration of the event loop.
    [[nodiscard]] virtual Instant now() const = 0;
    /// Uncached monotonic time, for measuring durations within one event loop iteration.
    [[nodiscard]] virtual Instant exact_now() const { return now(); }
    /// The total time in which this core's event loop has not slept. 0 in the simulator.
    [[nodiscard]] virtual Duration busy_time() const { return {}; }
    /// Milliseconds since the Unix epoch; may jump.
    [[nodiscard]] virtual Timestamp wall_now() const = 0;

    /// Arms `timer`, which must be disarmed, to fire at `deadline` or as soon as possible after it.
    void arm(Timer& timer, Instant deadline);
    void disarm(Timer& timer);

  protected:
    /// Implementations keep armed timers ordered by (deadline, sequence).
    virtual void insert(Timer& timer) = 0;
    virtual void erase(Timer& timer) = 0;
    /// For implementations: marks the timer as disarmed and calls `fired`.
    static void fire(Timer& timer);
    [[nodiscard]] static std::uint64_t sequence_of(const Timer& timer) { return timer.sequence_; }
    [[nodiscard]] static std::size_t& slot_of(Timer& timer) { return timer.slot_; }

  private:
    std::uint64_t next_sequence_ = 0;
};

/// An awaitable sleep: `co_await SleepUntil(clock, deadline)`.
class SleepUntil final : public Timer {
  public:
    SleepUntil(Clock& clock, Instant deadline) : clock_to_use_(clock), wanted_(deadline) {}
    [[nodiscard]] bool await_ready() const { return clock_to_use_.now() >= wanted_; }
    void await_suspend(std::coroutine_handle<> waiter) {
        waiter_ = waiter;
        clock_to_use_.arm(*this, wanted_);
    }
    void await_resume() const {}
    void fired() override { waiter_.resume(); }

  private:
    Clock& clock_to_use_;
    Instant wanted_;
    std::coroutine_handle<> waiter_;
};

[[nodiscard]] inline SleepUntil sleep_for(Clock& clock, Duration span) {
    return SleepUntil(clock, clock.now() + span);
}

}  // namespace dlog::port
