/// The thread that makes and merges column files, within its share of a core.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <thread>

#include "contract/column_maintainer.h"

namespace dlog::runner {

class ColumnThread {
  public:
    /// The log as the keeper reads it, with the version of its topics.
    struct Source {
        contract::Log& log;
        std::int64_t topics_version = -1;
    };
    /// The thread calls all of these.
    struct Callbacks {
        std::function<Source()> find_source;
        /// Hears of the usage whenever it has changed.
        std::function<void(const contract::ColumnUsage& usage)> report;
        /// Hears of an error unless it is the same as the last one.
        std::function<void(const contract::Error& error)> complain;
    };

    /// `cpu_percent` is from 1 to 100.
    ColumnThread(contract::ColumnKeeper& keeper, std::uint32_t cpu_percent, Callbacks callbacks);
    ColumnThread(const ColumnThread&) = delete;
    ColumnThread& operator=(const ColumnThread&) = delete;
    /// Waits for the thread, which gives its job up after the next row group.
    ~ColumnThread();

  private:
    void work();
    /// Sleeps for the CPU time that the thread has used since its last rest, and at least for
    /// `least`. Returns false if the thread is to stop.
    bool rest(std::chrono::nanoseconds least);

    contract::ColumnKeeper& keeper_;
    const std::uint32_t cpu_percent_;
    const Callbacks callbacks_;
    std::chrono::nanoseconds paid_cpu_{0};
    std::mutex mutex_;
    std::condition_variable stopped_;
    bool is_stopping_ = false;
    std::thread thread_;
};

[[nodiscard]] std::chrono::nanoseconds cpu_time_of_thread();
/// How long to sleep after `worked`, so that the work has this share of the time.
[[nodiscard]] std::chrono::nanoseconds rest_after(std::chrono::nanoseconds worked,
                                                  std::uint32_t percent);

}  // namespace dlog::runner
