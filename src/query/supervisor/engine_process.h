/// The process of the SQL engine, which any core may end.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "base/time.h"
#include "port/process.h"
#include "port/task.h"

namespace dlog::supervisor {

/// Belongs to the first core, but for `kill`.
class EngineProcess {
  public:
    [[nodiscard]] bool is_there() const { return process_ != nullptr; }
    void set(std::unique_ptr<port::Process> process) {
        const std::lock_guard lock(mutex_);
        process_ = std::move(process);
        is_killed_ = false;
    }
    /// Any core. It may take a while to end.
    [[nodiscard]] bool is_killed() const { return is_killed_; }
    /// Any core. The first reason counts; without one it is no news.
    void kill(std::string reason) {
        const std::lock_guard lock(mutex_);
        if (process_ == nullptr) return;
        if (reason_.empty()) reason_ = std::move(reason);
        is_killed_ = true;
        process_->kill();
    }
    /// Any core. Why it was killed; empty if it was not, or for no reason.
    [[nodiscard]] std::string reason() {
        const std::lock_guard lock(mutex_);
        return reason_;
    }
    /// As `port::Process::ended`.
    [[nodiscard]] port::Task<std::string> ended(Duration patience) {
        return process_->ended(patience);
    }
    /// After `ended`. Returns why it was killed.
    std::string reset() {
        const std::lock_guard lock(mutex_);
        process_.reset();
        is_killed_ = false;
        return std::exchange(reason_, {});
    }

  private:
    std::mutex mutex_;
    std::unique_ptr<port::Process> process_;
    std::string reason_;
    std::atomic<bool> is_killed_ = false;
};

}  // namespace dlog::supervisor
