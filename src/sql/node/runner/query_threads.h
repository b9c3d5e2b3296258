/// The thread pool that runs statements. Its threads may block.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "base/assert.h"
#include "runner/ready_sockets.h"
#include "wire/ipc/start_options.h"

namespace dlog::runner {

/// Any thread may add jobs. A limited number of jobs run concurrently. Threads are created on
/// demand and then kept.
///
/// Idle threads wait on `sockets`, and once a job has started there is always an idle thread. If a
/// socket handler adds a job, the same thread runs it, so a client's statement wakes only one
/// thread. Handlers must be short.
///
/// Users are scheduled round-robin. Each may use at most half of the threads not used by other
/// users, so that a later user still finds a free thread. Jobs with the empty user name may use all
/// threads.
class QueryThreads {
  public:
    using Job = std::move_only_function<void()>;

    explicit QueryThreads(std::size_t most) : most_(most) { DLOG_ASSERT(most > 0); }
    QueryThreads(const QueryThreads&) = delete;
    QueryThreads& operator=(const QueryThreads&) = delete;
    ~QueryThreads() { stop(); }

    void add(const std::string& user, Job job);
    /// Marks one of the user's jobs as blocked on another session until `end_wait`. A blocked job
    /// does not count as running, because the other session might otherwise get no thread. Returns
    /// false if `blocked_max` jobs are already blocked.
    [[nodiscard]] bool begin_wait(const std::string& user,
                                  std::size_t blocked_max = ipc::kWaitingStatementsMax);
    void end_wait(const std::string& user);
    /// Waits until no job is queued or running. Returns false after a timeout of `most`.
    [[nodiscard]] bool finish(std::chrono::milliseconds most);
    /// Joins the threads. No job may be queued or running, and no handler may add one.
    void stop();
    [[nodiscard]] ReadySockets& sockets() { return sockets_; }

  private:
    struct User {
        std::deque<Job> waiting;
        std::size_t running = 0;
        std::size_t blocked = 0;  ///< `begin_wait` calls without an `end_wait` yet

        [[nodiscard]] bool is_idle() const { return waiting.empty() && running + blocked == 0; }
    };
    using Users = std::map<std::string, User>;

    void work();
    /// Returns the user whose job runs next, or end() if no job may start. This method and those
    /// below require the lock.
    [[nodiscard]] Users::iterator next_user();
    [[nodiscard]] bool may_start(const Users::value_type& user) const;
    /// Releases the lock while the job runs.
    void run_job(Users::iterator user, std::unique_lock<std::mutex>& lock);

    const std::size_t most_;
    ReadySockets sockets_;
    std::mutex mutex_;
    Users users_;            ///< users with queued or running jobs
    std::string last_user_;  ///< the user whose job started last
    std::size_t running_ = 0;
    std::size_t blocked_ = 0;
    std::vector<std::thread> threads_;
    std::size_t unfinished_ = 0;
    std::condition_variable finished_;
    bool is_ending_ = false;
};

}  // namespace dlog::runner
