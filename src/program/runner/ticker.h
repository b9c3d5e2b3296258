/// A thread that looks at work which may take too long.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

namespace dlog::runner {

/// Any thread may call it. While it has no checks, its thread sleeps.
class Ticker {
  public:
    /// Returns true if it is to be called again.
    using Check = std::move_only_function<bool()>;

    explicit Ticker(std::chrono::milliseconds interval);
    Ticker(const Ticker&) = delete;
    Ticker& operator=(const Ticker&) = delete;
    ~Ticker() { stop(); }

    /// Calls `check` at each tick. The first comes within one interval.
    void add(Check check);
    /// When it returns, no check runs any more.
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
