#include "runner/build_jobs.h"

#include <algorithm>
#include <thread>
#include <utility>

#include "runner/column_thread.h"

namespace dlog::runner {

std::unique_ptr<contract::TableCopy> BuildJobs::run(contract::Log& log, std::string_view request,
                                                    const std::atomic<bool>& is_unwanted) {
    static constexpr std::chrono::milliseconds kCancelInterval(100);
    const std::lock_guard lock(mutex_);
    std::chrono::nanoseconds charged = cpu_time_of_thread();
    const auto charge = [&] {
        const std::chrono::nanoseconds used = cpu_time_of_thread();
        resume_at_ = std::max(resume_at_, Clock::now()) +
                     rest_after(used - std::exchange(charged, used), cpu_percent_);
    };
    const auto pause = [&] {
        charge();
        while (!is_unwanted) {
            if (Clock::now() >= resume_at_) return true;
            std::this_thread::sleep_until(std::min(resume_at_, Clock::now() + kCancelInterval));
        }
        return false;
    };
    if (!pause()) return nullptr;
    auto file = engine_.build_column_file(log, request, pause);
    // Charge the CPU time now, but leave the throttling pause to the next job, so that this file is
    // not delayed.
    charge();
    return file;
}

}  // namespace dlog::runner
