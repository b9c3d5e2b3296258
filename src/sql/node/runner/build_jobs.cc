#include "runner/build_jobs.h"

#include <thread>

namespace dlog::runner {

std::unique_ptr<contract::TableCopy> BuildJobs::run(contract::Log& log, std::string_view request,
                                                    const std::atomic<bool>& is_unwanted) {
    const std::lock_guard lock(mutex_);
    // Each job may run on another thread.
    throttle_.begin(read_times_());
    const auto pause = [&] {
        while (!is_unwanted) {
            const Throttle::Duration due = throttle_.next_sleep(read_times_());
            if (due == Throttle::Duration(0)) return true;
            std::this_thread::sleep_for(due);
        }
        return false;
    };
    if (!pause()) return nullptr;
    auto file = engine_.build_column_file(log, request, pause);
    // Charge the CPU time now, but leave the throttling pause to the next job, so that this file is
    // not delayed.
    (void)throttle_.next_sleep(read_times_());
    return file;
}

}  // namespace dlog::runner
