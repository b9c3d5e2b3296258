/// Limits the CPU usage of background work, but only while the node has other work.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>

namespace dlog::runner {

/// Not thread-safe.
class Throttle {
  public:
    using Duration = std::chrono::nanoseconds;

    /// Clock readings. Only their differences matter.
    struct Times {
        Duration wall{0};
        Duration thread_cpu{0};
        Duration node_cpu{0};
    };
    /// Reads the clocks for the calling thread.
    using ReadTimes = std::function<Times()>;

    /// `percent` is the share of one CPU, from 1 to 100.
    explicit Throttle(std::uint32_t percent);

    /// Call it when a thread starts to work. Its earlier CPU time is not charged.
    void begin(const Times& now) { last_.thread_cpu = now.thread_cpu; }
    /// Charges the thread's CPU time since the last call, and returns how long it must sleep before
    /// it calls again. Returns zero if it may work. An idle node cancels all remaining sleep.
    [[nodiscard]] Duration next_sleep(const Times& now);

  private:
    const std::uint32_t percent_;
    Times last_;
    Duration resume_at_{0};
};

/// Returns the system's clocks. The node is the parent process. Call it before the sandbox starts.
[[nodiscard]] Throttle::ReadTimes process_times();

}  // namespace dlog::runner
