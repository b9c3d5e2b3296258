/// The simulator's event queue and virtual time. All simulated code runs from this loop.
#pragma once

#include <compare>
#include <coroutine>
#include <cstdint>
#include <functional>
#include <map>

#include "base/random.h"
#include "base/time.h"
#include "sim/effects.h"
#include "sim/processor.h"

namespace dlog::sim {

/// The event loop's state for one core of a host. `life` is incremented at each crash, so that
/// events queued before the crash never run.
struct Place {
    std::uint32_t host = 0;
    std::uint32_t core = 0;
    std::uint64_t life = 1;
    bool is_up = true;
    Processor processor;
};

/// Identifies a queued event. Events run in the order of their IDs.
struct EventId {
    Instant time;
    std::uint64_t sequence = 0;
    constexpr auto operator<=>(const EventId&) const = default;
    [[nodiscard]] constexpr bool is_set() const { return sequence != 0; }
};

using Action = std::move_only_function<void()>;

/// Virtual time advances only by jumping to the next event. One thread owns the loop and everything
/// attached to it.
class Loop {
  public:
    explicit Loop(std::uint64_t seed) : random_(seed) {}
    Loop(const Loop&) = delete;
    Loop& operator=(const Loop&) = delete;

    [[nodiscard]] Instant now() const { return now_; }
    [[nodiscard]] EffectHash& effects() { return effects_; }
    /// The root random generator, from which each component's generator is forked.
    [[nodiscard]] Random& random() { return random_; }

    /// Schedules `action` for `at`, or for now if that has passed. If `place` is set, the action
    /// runs as that core when its processor is free, and is dropped if the core crashes first.
    EventId schedule(Instant at, Place* place, Action action);
    /// Returns false if the event has already run.
    bool cancel(EventId id);

    [[nodiscard]] bool is_idle() const { return events_.empty(); }
    /// Returns the time of the next event. The queue must not be empty.
    [[nodiscard]] Instant next_time() const { return events_.begin()->first.time; }
    /// Runs the next event.
    void step();
    /// Advances time to `until`. No event may be due before then.
    void advance(Instant until);

    [[nodiscard]] bool is_stepping() const { return is_stepping_; }
    /// The running core. Null between events and in the test's own code.
    [[nodiscard]] Place* current() const { return current_; }
    /// Asserts that the running code may use the resources of the core `place`.
    void assert_may_use(const Place& place) const;

    /// Makes `place` the running core for a scope.
    class Running {
      public:
        Running(Loop& loop, Place* place) : loop_(loop), before_(loop.current_) {
            loop_.current_ = place;
        }
        Running(const Running&) = delete;
        Running& operator=(const Running&) = delete;
        ~Running() { loop_.current_ = before_; }

      private:
        Loop& loop_;
        Place* before_;
    };

  private:
    struct Event {
        Place* place = nullptr;
        std::uint64_t life = 0;
        Action action;
    };
    Random random_;
    EffectHash effects_;
    std::map<EventId, Event> events_;
    /// The new times of events that were postponed because their core was busy, by sequence.
    std::map<std::uint64_t, Instant> late_;
    Instant now_{0};
    std::uint64_t next_sequence_ = 1;
    Place* current_ = nullptr;
    bool is_stepping_ = false;
};

/// `co_await Pause(loop, place, until)` resumes at that virtual time. Destroying it while suspended
/// cancels the event.
class Pause {
  public:
    Pause(Loop& loop, Place& place, Instant until) : loop_(loop), place_(place), until_(until) {}
    Pause(const Pause&) = delete;
    Pause& operator=(const Pause&) = delete;
    ~Pause();
    [[nodiscard]] bool await_ready() const { return false; }
    void await_suspend(std::coroutine_handle<> handle);
    void await_resume() const {}

  private:
    Loop& loop_;
    Place& place_;
    Instant until_;
    EventId event_;
};

/// A condition variable for a single waiting coroutine. Signals are not stored, so check and wait
/// in a loop. The waiter is resumed by an event on its own core, never inside `ring`.
class Doorbell {
  public:
    Doorbell() = default;
    Doorbell(const Doorbell&) = delete;
    Doorbell& operator=(const Doorbell&) = delete;
    ~Doorbell();

    void ring();

    class Wait {
      public:
        Wait(Doorbell& bell, Loop& loop, Place& place) : bell_(&bell), loop_(loop), place_(place) {}
        Wait(const Wait&) = delete;
        Wait& operator=(const Wait&) = delete;
        ~Wait();
        [[nodiscard]] bool await_ready() const { return false; }
        void await_suspend(std::coroutine_handle<> handle);
        void await_resume() const {}

      private:
        friend class Doorbell;
        void leave();
        Doorbell* bell_;
        Loop& loop_;
        Place& place_;
        std::coroutine_handle<> handle_;
        EventId event_;
    };
    [[nodiscard]] Wait wait(Loop& loop, Place& place) { return Wait(*this, loop, place); }

  private:
    Wait* waiter_ = nullptr;
};

}  // namespace dlog::sim
