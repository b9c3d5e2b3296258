/// Measures the time that a request spends working rather than waiting.
#pragma once

#include "base/time.h"
#include "port/clock.h"

namespace dlog::kafka {

/// A stopwatch that moves with its coroutine from core to core. Each call takes the clock of the
/// core that runs now. A default-constructed one measures nothing and reads no clock.
class BusyTime {
  public:
    BusyTime() = default;
    explicit BusyTime(Instant running_since) : is_enabled_(true), since_(running_since) {}

    void pause(const port::Clock& clock) {
        if (is_enabled_) total_ = total_ + (clock.exact_now() - since_);
    }
    void resume(const port::Clock& clock) {
        if (is_enabled_) since_ = clock.exact_now();
    }
    /// The busy time up to the last `pause`.
    [[nodiscard]] Duration total() const { return total_; }

  private:
    bool is_enabled_ = false;
    Instant since_;
    Duration total_;
};

}  // namespace dlog::kafka
