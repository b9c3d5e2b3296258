/// A handle to the SQL engine process, which any core may kill.
#pragma once

#include <algorithm>
#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "base/time.h"
#include "port/process.h"
#include "port/task.h"

namespace dlog::supervisor {

/// Belongs to the first core, except for the methods marked thread-safe.
class EngineProcess {
  public:
    [[nodiscard]] bool is_there() const { return process_ != nullptr; }
    void set(std::unique_ptr<port::Process> process) {
        const std::lock_guard lock(mutex_);
        process_ = std::move(process);
        is_paused_ = false;
        is_background_ = false;
        cpu_time_ = {};
        is_killed_ = false;
    }
    /// Thread-safe. A killed process may take a while to exit.
    [[nodiscard]] bool is_killed() const { return is_killed_; }
    /// Thread-safe. The first non-empty `reason` is recorded.
    void kill(std::string reason) {
        const std::lock_guard lock(mutex_);
        if (process_ == nullptr) return;
        if (reason_.empty()) reason_ = std::move(reason);
        is_killed_ = true;
        process_->kill();
    }
    /// Thread-safe. Returns the kill reason, or an empty string if none was recorded.
    [[nodiscard]] std::string reason() {
        const std::lock_guard lock(mutex_);
        return reason_;
    }
    /// Thread-safe. Returns the total CPU time of the process, or zero if that is unknown.
    [[nodiscard]] Duration cpu_time() {
        const std::lock_guard lock(mutex_);
        return process_ == nullptr ? Duration{} : process_->cpu_time();
    }
    /// Returns the CPU time that the process has used since the previous call.
    [[nodiscard]] Duration take_cpu_time() {
        const Duration total = std::max(process_->cpu_time(), cpu_time_);
        return total - std::exchange(cpu_time_, total);
    }
    void set_background(bool is_background) {
        if (is_background_.exchange(is_background) != is_background)
            process_->set_background(is_background);
    }
    void set_paused(bool is_paused) {
        if (is_paused_.exchange(is_paused) != is_paused) process_->set_paused(is_paused);
    }
    /// Thread-safe.
    [[nodiscard]] bool is_paused() const { return is_paused_; }
    /// Thread-safe.
    [[nodiscard]] bool is_background() const { return is_background_; }
    /// See `port::Process::ended`.
    [[nodiscard]] port::Task<std::string> ended(Duration patience) {
        return process_->ended(patience);
    }
    /// Call it after `ended`. Returns the kill reason.
    std::string reset() {
        const std::lock_guard lock(mutex_);
        process_.reset();
        is_killed_ = false;
        return std::exchange(reason_, {});
    }

    /// The open sessions on all cores, and those whose statement has ignored an interrupt.
    std::atomic<int> sessions = 0;
    std::atomic<int> overdue_sessions = 0;

  private:
    std::mutex mutex_;
    std::unique_ptr<port::Process> process_;
    std::string reason_;
    std::atomic<bool> is_killed_ = false;
    std::atomic<bool> is_paused_ = false;
    Duration cpu_time_;
    std::atomic<bool> is_background_ = false;
};

}  // namespace dlog::supervisor
