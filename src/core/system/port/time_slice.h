/// Lets a long-running loop yield its core without being starved.
#pragma once

#include <coroutine>

#include "base/time.h"
#include "port/turn.h"

namespace dlog::port {

/// Like `yield_if_due`, but guarantees the coroutine kLength of run time after each yield.
/// Otherwise, on a busy core, it would advance only one step per event loop iteration.
class TimeSlice {
  public:
    static constexpr Duration kLength = milliseconds(1);

    struct Awaiter {
        YieldIfDue yield;
        Instant& end;
        bool has_yielded = false;

        [[nodiscard]] bool await_ready() const {
            return yield.await_ready() || yield.clock.exact_now() < end;
        }
        void await_suspend(std::coroutine_handle<> self) {
            has_yielded = true;
            yield.await_suspend(self);
        }
        void await_resume() const {
            if (has_yielded) end = yield.clock.exact_now() + kLength;
        }
    };

    /// `ports` must belong to the current core.
    [[nodiscard]] Awaiter yield_if_due(const Ports& ports) {
        return {port::yield_if_due(ports), end_};
    }

  private:
    Instant end_;
};

}  // namespace dlog::port
