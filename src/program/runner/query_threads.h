/// Threads on which statements run and may wait.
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

namespace dlog::runner {

/// Any thread may add jobs. Up to a number of them run at a time. Threads are made as needed, and
/// stay.
///
/// A thread without a job waits for `sockets`, and there is always such a thread once a job has
/// begun. If a socket's handler adds a job, the same thread goes on with it: a client's statement
/// wakes one thread. Handlers must be short.
///
/// Users take turns. One may have at most half of the threads that the others leave, so that nobody
/// who comes later finds all of them taken. Jobs of no user, "", may have all.
class QueryThreads {
  public:
    using Job = std::move_only_function<void()>;

    explicit QueryThreads(std::size_t most) : most_(most) { DLOG_ASSERT(most > 0); }
    QueryThreads(const QueryThreads&) = delete;
    QueryThreads& operator=(const QueryThreads&) = delete;
    ~QueryThreads() { stop(); }

    void add(const std::string& user, Job job);
    /// A job of the user waits for another session until `end_wait`. It does not count as running
    /// meanwhile, or the session that it waits for might get no thread. Returns false if
    /// `ipc::kWaitingStatementsMost` jobs wait already.
    [[nodiscard]] bool begin_wait(const std::string& user);
    void end_wait(const std::string& user);
    /// Waits until nothing is waiting or under way. Returns false if that takes longer than `most`.
    [[nodiscard]] bool finish(std::chrono::milliseconds most);
    /// Ends the threads. No job is waiting or under way any more, and no handler will add one.
    void stop();
    [[nodiscard]] ReadySockets& sockets() { return sockets_; }

  private:
    struct User {
        std::deque<Job> waiting;
        std::size_t running = 0;
        std::size_t blocked = 0;  ///< calls of `begin_wait` that have not ended

        [[nodiscard]] bool is_idle() const { return waiting.empty() && running + blocked == 0; }
    };
    using Users = std::map<std::string, User>;

    void work();
    /// The user whose job is next, or the end if no job may start. Needs the lock, as those below.
    [[nodiscard]] Users::iterator next_user();
    [[nodiscard]] bool may_start(const Users::value_type& user) const;
    /// Gives the lock back while the job runs.
    void run_job(Users::iterator user, std::unique_lock<std::mutex>& lock);

    const std::size_t most_;
    ReadySockets sockets_;
    std::mutex mutex_;
    Users users_;            ///< with jobs that wait or run
    std::string last_user_;  ///< whose job began last
    std::size_t running_ = 0;
    std::size_t blocked_ = 0;
    std::vector<std::thread> threads_;
    std::size_t unfinished_ = 0;
    std::condition_variable finished_;
    bool is_ending_ = false;
};

}  // namespace dlog::runner
