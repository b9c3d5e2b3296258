#include "runner/ticker.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace dlog::runner {

Ticker::Ticker(std::chrono::milliseconds interval)
    : interval_(interval), thread_([this] { run(); }) {}

void Ticker::add(Check check) {
    const std::lock_guard lock(mutex_);
    checks_.push_back(std::move(check));
    if (std::exchange(is_asleep_, false)) changed_.notify_one();
}

void Ticker::stop() {
    {
        const std::lock_guard lock(mutex_);
        is_ending_ = true;
        changed_.notify_one();
    }
    if (thread_.joinable()) thread_.join();
}

bool Ticker::is_asleep() {
    const std::lock_guard lock(mutex_);
    return is_asleep_;
}

void Ticker::run() {
    std::unique_lock lock(mutex_);
    while (!changed_.wait_for(lock, interval_, [this] { return is_ending_; })) {
        // Sleep only after a full interval without checks, so a steady load needs no wakeups.
        is_asleep_ = checks_.empty();
        if (is_asleep_) {
            changed_.wait(lock, [this] { return !is_asleep_ || is_ending_; });
            continue;
        }
        std::vector<Check> due = std::exchange(checks_, {});
        lock.unlock();
        std::erase_if(due, [](Check& check) { return !check(); });
        lock.lock();
        std::ranges::move(due, std::back_inserter(checks_));
    }
}

}  // namespace dlog::runner
