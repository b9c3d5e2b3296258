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

/// Polls each table for new records: often while it grows, rarely while it does not. Not
/// thread-safe.
class TableRounds {
  public:
    using Clock = std::chrono::steady_clock;
    static constexpr std::chrono::milliseconds kPauseMin{100};
    static constexpr std::chrono::milliseconds kPauseMax{1600};
    /// The maximum backoff while the log returns errors.
    static constexpr std::chrono::milliseconds kFailedPauseMax{60'000};

    explicit TableRounds(contract::Engine& engine) : engine_(engine) {}

    /// Applies new records to the tables that are due at `now`. Returns the time of the next call.
    Clock::time_point fold(contract::Log& log, Clock::time_point now,
                           const std::atomic<bool>& is_unwanted);

  private:
    struct Turn {
        Clock::time_point due;
        std::chrono::milliseconds pause = kPauseMin;
    };

    contract::Engine& engine_;
    std::map<std::string, Turn> turns_;  ///< keyed by topic id
};

/// Runs `TableRounds` on a dedicated thread, which inherits the process's low priority.
class TableRefresher {
  public:
    /// Returns access to the log through `core`, outside any client session. Called only on the
    /// refresher thread.
    using FindLog = std::function<contract::Log&(std::size_t core)>;
    /// Called whenever the tables' memory usage changes.
    using Report = std::function<void(const contract::TableMemory& memory)>;

    TableRefresher(contract::Engine& engine, FindLog find_log, Report report);
    TableRefresher(const TableRefresher&) = delete;
    TableRefresher& operator=(const TableRefresher&) = delete;
    /// Joins the thread, which may be blocked on the node.
    ~TableRefresher();

    /// Sets the core through which tables are read. A session must have started on it, because
    /// reads need a user's identity. Thread-safe.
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
