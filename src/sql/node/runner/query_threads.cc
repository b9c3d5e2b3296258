#include "runner/query_threads.h"

#include <pthread.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace dlog::runner {

namespace {

/// Set while this thread runs a socket handler, after which it always checks for a job.
thread_local bool is_in_handler = false;

}  // namespace

void QueryThreads::stop() {
    {
        const std::lock_guard lock(mutex_);
        DLOG_ASSERT(unfinished_ == 0, unfinished_);
        is_ending_ = true;
    }
    sockets_.wake();
    for (std::thread& thread : threads_) thread.join();
    threads_.clear();
}

void QueryThreads::add(const std::string& user, Job job) {
    std::unique_lock lock(mutex_);
    DLOG_ASSERT(!is_ending_);
    ++unfinished_;
    users_[user].waiting.push_back(std::move(job));
    if (threads_.empty()) threads_.emplace_back([this] { work(); });
    lock.unlock();
    if (!is_in_handler) sockets_.wake();
}

bool QueryThreads::begin_wait(const std::string& user, std::size_t blocked_max) {
    std::unique_lock lock(mutex_);
    if (blocked_ >= blocked_max) return false;
    ++users_[user].blocked;
    ++blocked_;
    const bool has_job = next_user() != users_.end();
    lock.unlock();
    if (has_job) sockets_.wake();
    return true;
}

void QueryThreads::end_wait(const std::string& user) {
    const std::lock_guard lock(mutex_);
    User& jobs = users_.at(user);
    DLOG_ASSERT(jobs.blocked > 0, blocked_);
    --jobs.blocked;
    --blocked_;
    if (jobs.is_idle()) users_.erase(user);
}

bool QueryThreads::finish(std::chrono::milliseconds most) {
    std::unique_lock lock(mutex_);
    return finished_.wait_for(lock, most, [this] { return unfinished_ == 0; });
}

bool QueryThreads::may_start(const Users::value_type& user) const {
    const auto& [name, jobs] = user;
    DLOG_ASSERT(jobs.running <= running_ && jobs.blocked <= blocked_, jobs.running, running_);
    // `blocked_` may exceed `running_`, because a wait on one of DuckDB's threads may outlive its
    // job.
    const std::size_t working = running_ - std::min(blocked_, running_);
    const std::size_t own = std::min(working, jobs.running - std::min(jobs.blocked, jobs.running));
    if (jobs.waiting.empty() || working >= most_) return false;
    const std::size_t left_by_others = most_ - (working - own);
    return name.empty() || own < (left_by_others + 1) / 2;
}

QueryThreads::Users::iterator QueryThreads::next_user() {
    const auto can_start = [this](const auto& user) { return may_start(user); };
    const auto after = users_.upper_bound(last_user_);
    const auto found = std::find_if(after, users_.end(), can_start);
    if (found != users_.end()) return found;
    const auto before = std::find_if(users_.begin(), after, can_start);
    return before == after ? users_.end() : before;
}

void QueryThreads::run_job(Users::iterator user, std::unique_lock<std::mutex>& lock) {
    Job job = std::move(user->second.waiting.front());
    user->second.waiting.pop_front();
    last_user_ = user->first;
    ++user->second.running;
    ++running_;
    // Keep one thread free to poll the sockets.
    if (running_ == threads_.size()) threads_.emplace_back([this] { work(); });
    // One wakeup may cover several jobs, or jobs may have been held back by per-user limits.
    const bool has_more = next_user() != users_.end();
    lock.unlock();
    if (has_more) sockets_.wake();
    job();
    job = nullptr;
    lock.lock();
    DLOG_ASSERT(user->second.running > 0 && unfinished_ > 0, unfinished_);
    --running_;
    if (--unfinished_ == 0) finished_.notify_all();
    --user->second.running;
    if (user->second.is_idle()) users_.erase(user);
}

void QueryThreads::work() {
    ::pthread_setname_np(::pthread_self(), "dlog-query");
    std::unique_lock lock(mutex_);
    while (!is_ending_) {
        if (const auto user = next_user(); user != users_.end()) {
            run_job(user, lock);
            continue;
        }
        lock.unlock();
        if (const ReadySockets::Handler handler = sockets_.wait()) {
            is_in_handler = true;
            handler();
            is_in_handler = false;
        }
        lock.lock();
    }
    // Wake the next thread so that it exits too.
    sockets_.wake();
}

}  // namespace dlog::runner
