/// A thread that periodically checks for work that runs too long.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

namespace dlog::runner {

/// Thread-safe. The thread sleeps while no checks are registered.
class Ticker {
  public:
    /// Returns true to be called again.
    using Check = std::move_only_function<bool()>;

    explicit Ticker(std::chrono::milliseconds interval);
    Ticker(const Ticker&) = delete;
    Ticker& operator=(const Ticker&) = delete;
    ~Ticker() { stop(); }

    /// Calls `check` on every tick. The first tick occurs within one interval.
    void add(Check check);
    /// No check runs after this returns.
    void stop();
    /// Returns true if its thread sleeps until the next `add`.
    [[nodiscard]] bool is_asleep();

  private:
    void run();

    const std::chrono::milliseconds interval_;
    std::mutex mutex_;
    std::condition_variable changed_;
    std::vector<Check> checks_;
    bool is_asleep_ = false;
    bool is_ending_ = false;
    std::thread thread_;
};

}  // namespace dlog::runner
