#include "runner/column_thread.h"

#include <pthread.h>

#include <string>
#include <utility>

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

ColumnThread::ColumnThread(contract::ColumnMaintainer& keeper, std::uint32_t cpu_percent,
                           Throttle::ReadTimes read_times, Callbacks callbacks)
    : keeper_(keeper),
      throttle_(cpu_percent),
      read_times_(std::move(read_times)),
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
    std::unique_lock lock(mutex_);
    for (nanoseconds due = least; !stopped_.wait_for(lock, due, [this] { return is_stopping_; });) {
        due = throttle_.next_sleep(read_times_());
        if (due == nanoseconds(0)) return true;
    }
    return false;
}

void ColumnThread::work() {
    ::pthread_setname_np(::pthread_self(), "dlog-columns");
    throttle_.begin(read_times_());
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
