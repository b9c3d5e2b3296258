/// The thread that builds and merges column files, within its CPU budget.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <thread>

#include "contract/column_maintainer.h"
#include "runner/throttle.h"

namespace dlog::runner {

class ColumnThread {
  public:
    /// The log that the column maintainer reads, and the version of its topic metadata.
    struct Source {
        contract::Log& log;
        std::int64_t topics_version = -1;
    };
    /// All callbacks run on the column thread.
    struct Callbacks {
        std::function<Source()> find_source;
        /// Called whenever the usage changes.
        std::function<void(const contract::ColumnUsage& usage)> report;
        /// Called for each error, unless it repeats the previous one.
        std::function<void(const contract::Error& error)> complain;
    };

    /// `cpu_percent` is from 1 to 100.
    ColumnThread(contract::ColumnMaintainer& keeper, std::uint32_t cpu_percent,
                 Throttle::ReadTimes read_times, Callbacks callbacks);
    ColumnThread(const ColumnThread&) = delete;
    ColumnThread& operator=(const ColumnThread&) = delete;
    /// Joins the thread, which abandons its job after the next row group.
    ~ColumnThread();

  private:
    void work();
    /// Throttles the thread for the CPU time used since the last call, sleeping at least `least`.
    /// Returns false if the thread must stop.
    bool rest(std::chrono::nanoseconds least);

    contract::ColumnMaintainer& keeper_;
    Throttle throttle_;
    const Throttle::ReadTimes read_times_;
    const Callbacks callbacks_;
    std::mutex mutex_;
    std::condition_variable stopped_;
    bool is_stopping_ = false;
    std::thread thread_;
};

}  // namespace dlog::runner
