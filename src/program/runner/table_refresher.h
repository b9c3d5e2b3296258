/// Keeps the tables that statements have read up to date while records arrive.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <thread>

#include "contract/engine.h"

namespace dlog::runner {

/// Asks each table for new records: often while it grows, and seldom while it does not. For one
/// thread.
class TableRounds {
  public:
    using Clock = std::chrono::steady_clock;
    static constexpr std::chrono::milliseconds kPauseLeast{100};
    static constexpr std::chrono::milliseconds kPauseMost{1600};
    /// The longest pause while the log answers with errors.
    static constexpr std::chrono::milliseconds kFailedPauseMost{60'000};

    explicit TableRounds(contract::Engine& engine) : engine_(engine) {}

    /// Folds the tables that are due at `now`. Returns when to call it again.
    Clock::time_point fold(contract::Log& log, Clock::time_point now,
                           const std::atomic<bool>& is_unwanted);

  private:
    struct Turn {
        Clock::time_point due;
        std::chrono::milliseconds pause = kPauseLeast;
    };

    contract::Engine& engine_;
    std::map<std::string, Turn> turns_;  ///< by the topic's id
};

/// Runs `TableRounds` on a thread of its own, which has the low priority of the whole process.
class TableKeeper {
  public:
    /// Returns the log as the core's lane reads it for no session. Only the keeper's thread calls.
    using FindLog = std::function<contract::Log&(std::size_t core)>;
    /// Hears of the tables' memory whenever it has changed.
    using Report = std::function<void(const contract::TableMemory& memory)>;

    TableKeeper(contract::Engine& engine, FindLog find_log, Report report);
    TableKeeper(const TableKeeper&) = delete;
    TableKeeper& operator=(const TableKeeper&) = delete;
    /// Waits for the thread, which may be waiting for the node.
    ~TableKeeper();

    /// A session has begun on this core, so its lane knows a user in whose name it can read. Any
    /// thread may call it.
    void use_core(std::size_t core) { core_ = core; }
    [[nodiscard]] std::size_t core() const { return core_; }

  private:
    void work();

    contract::Engine& engine_;
    const FindLog find_log_;
    const Report report_;
    std::atomic<std::size_t> core_ = 0;
    std::atomic<bool> is_stopping_ = false;
    std::mutex mutex_;
    std::condition_variable stopped_;
    std::thread thread_;
};

}  // namespace dlog::runner
