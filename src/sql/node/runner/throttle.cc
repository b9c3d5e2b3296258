#include "runner/throttle.h"

#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace dlog::runner {
namespace {

/// A node is idle below this share of one CPU, which leaves enough for serving the work's reads.
constexpr int kIdleNodePercent = 20;
/// A sleeping thread checks this often whether the node has become idle.
constexpr Throttle::Duration kThrottleSleepMax = std::chrono::milliseconds(100);
/// A shorter sleep is postponed, because waking up is charged too and would cause another one.
constexpr Throttle::Duration kThrottleSleepMin = std::chrono::milliseconds(10);

Throttle::Duration read_clock(clockid_t clock) {
    timespec time{};
    ::clock_gettime(clock, &time);
    return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

}  // namespace

Throttle::Throttle(std::uint32_t percent) : percent_(percent) {
    DLOG_ASSERT(percent >= 1 && percent <= 100, percent);
}

Throttle::Duration Throttle::next_sleep(const Times& now) {
    const Times last = std::exchange(last_, now);
    const Duration worked = now.thread_cpu - last.thread_cpu;
    const bool is_idle =
        (now.node_cpu - last.node_cpu) * 100 < (now.wall - last.wall) * kIdleNodePercent;
    resume_at_ = is_idle ? now.wall : std::max(resume_at_, last.wall) + worked * 100 / percent_;
    const Duration due = resume_at_ - now.wall;
    return due < kThrottleSleepMin ? Duration(0) : std::min(due, kThrottleSleepMax);
}

Throttle::ReadTimes process_times() {
    // Without access to its clock, the node counts as always busy.
    clockid_t node = CLOCK_MONOTONIC;
    if (::clock_getcpuclockid(::getppid(), &node) != 0) node = CLOCK_MONOTONIC;
    return [node] {
        return Throttle::Times{.wall = read_clock(CLOCK_MONOTONIC),
                               .thread_cpu = read_clock(CLOCK_THREAD_CPUTIME_ID),
                               .node_cpu = read_clock(node)};
    };
}

}  // namespace dlog::runner
