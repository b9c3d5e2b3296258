#include "duck/context_link.h"

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>

namespace dlog::duck {

/// One thread polls all links, because DuckDB has no callback for an interrupt.
struct ContextLink::Monitor {
    /// The monitor lives as long as the process.
    static Monitor& get() {
        static Monitor& monitor = *new Monitor();
        return monitor;
    }

    void run() {
        constexpr std::chrono::milliseconds kTick(50);
        std::unique_lock lock(mutex);
        for (;;) {
            linked.wait(lock, [&] { return !links.empty(); });
            lock.unlock();
            std::this_thread::sleep_for(kTick);
            lock.lock();
            for (ContextLink* const link : links)
                if (link->source_.IsInterrupted() || is_over_limit(*link))
                    link->helper_.Interrupt();
        }
    }

    static bool is_over_limit(ContextLink& link) {
        timespec used{};
        if (!link.cpu_seconds_max_ || ::clock_gettime(link.clock_, &used) != 0) return false;
        if (!link.first_second_) link.first_second_ = used.tv_sec;
        return used.tv_sec - *link.first_second_ > *link.cpu_seconds_max_;
    }

    std::mutex mutex;
    std::condition_variable linked;
    std::list<ContextLink*> links;
    std::thread thread{[this] { run(); }};
};

ContextLink::ContextLink(duckdb::ClientContext& source, duckdb::ClientContext& helper,
                         std::optional<std::time_t> cpu_seconds_max)
    : source_(source), helper_(helper), cpu_seconds_max_(cpu_seconds_max) {
    ::pthread_getcpuclockid(::pthread_self(), &clock_);
    Monitor& monitor = Monitor::get();
    const std::lock_guard lock(monitor.mutex);
    helper_.ClearInterrupt();
    place_ = monitor.links.insert(monitor.links.end(), this);
    monitor.linked.notify_one();
}

ContextLink::~ContextLink() {
    Monitor& monitor = Monitor::get();
    const std::lock_guard lock(monitor.mutex);
    monitor.links.erase(place_);
}

duckdb::ClientContext& ContextLink::origin_of(duckdb::ClientContext& context) {
    Monitor& monitor = Monitor::get();
    const std::lock_guard lock(monitor.mutex);
    const auto helper_of = [](ContextLink* link) { return &link->helper_; };
    for (duckdb::ClientContext* origin = &context;;) {
        const auto link = std::ranges::find(monitor.links, origin, helper_of);
        if (link == monitor.links.end()) return *origin;
        origin = &(*link)->source_;
    }
}

}  // namespace dlog::duck
