#include "runner/column_thread.h"

#include <pthread.h>
#include <time.h>

#include <algorithm>
#include <string>
#include <utility>

#include "base/assert.h"

namespace dlog::runner {
namespace {

using std::chrono::nanoseconds;

/// The pause after an iteration that found no job.
constexpr std::chrono::milliseconds kIdlePause(500);

std::int64_t now_ms() {
    const auto now = std::chrono::steady_clock::now().time_since_epoch();
    return std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
}

}  // namespace

nanoseconds cpu_time_of_thread() {
    timespec time{};
    ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    return std::chrono::seconds(time.tv_sec) + nanoseconds(time.tv_nsec);
}

nanoseconds rest_after(nanoseconds worked, std::uint32_t percent) {
    DLOG_ASSERT(percent >= 1 && percent <= 100, percent);
    return worked * (100 - percent) / percent;
}

ColumnThread::ColumnThread(contract::ColumnMaintainer& keeper, std::uint32_t cpu_percent,
                           Callbacks callbacks)
    : keeper_(keeper),
      cpu_percent_(cpu_percent),
      callbacks_(std::move(callbacks)),
      thread_([this] { work(); }) {}

ColumnThread::~ColumnThread() {
    {
        const std::lock_guard lock(mutex_);
        is_stopping_ = true;
    }
    stopped_.notify_all();
    thread_.join();
}

bool ColumnThread::rest(nanoseconds least) {
    const nanoseconds used = cpu_time_of_thread();
    const nanoseconds due = rest_after(used - std::exchange(paid_cpu_, used), cpu_percent_);
    std::unique_lock lock(mutex_);
    return !stopped_.wait_for(lock, std::max(due, least), [this] { return is_stopping_; });
}

void ColumnThread::work() {
    ::pthread_setname_np(::pthread_self(), "dlog-columns");
    contract::ColumnUsage reported;
    std::string last_error;
    for (bool has_worked = false; rest(has_worked ? nanoseconds(0) : kIdlePause);) {
        const Source source = callbacks_.find_source();
        const contract::Result<bool> kept = keeper_.keep({.log = source.log,
                                                          .now_ms = now_ms(),
                                                          .topics_version = source.topics_version,
                                                          .pause = [this] { return rest({}); }});
        has_worked = kept.value_or(false);
        if (!kept && std::exchange(last_error, kept.error().message) != kept.error().message)
            callbacks_.complain(kept.error());
        const contract::ColumnUsage usage = keeper_.usage();
        if (std::exchange(reported, usage) != usage) callbacks_.report(usage);
    }
}

}  // namespace dlog::runner
