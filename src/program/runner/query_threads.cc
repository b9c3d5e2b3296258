#include "runner/query_threads.h"

#include <pthread.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace dlog::runner {

QueryThreads::~QueryThreads() {
    {
        const std::lock_guard lock(mutex_);
        DLOG_ASSERT(unfinished_ == 0, unfinished_);
        is_ending_ = true;
        changed_.notify_all();
    }
    for (std::thread& thread : threads_) thread.join();
}

void QueryThreads::add(const std::string& user, Job job) {
    const std::lock_guard lock(mutex_);
    ++unfinished_;
    users_[user].waiting.push_back(std::move(job));
    // Each job has a thread of its own while there are enough of them.
    if (unfinished_ <= threads_.size() || threads_.size() == most_) {
        changed_.notify_one();
    } else {
        threads_.emplace_back([this] { work(); });
    }
}

bool QueryThreads::finish(std::chrono::milliseconds most) {
    std::unique_lock lock(mutex_);
    return finished_.wait_for(lock, most, [this] { return unfinished_ == 0; });
}

bool QueryThreads::may_start(const Users::value_type& user) const {
    const auto& [name, jobs] = user;
    DLOG_ASSERT(jobs.running <= running_ && running_ <= most_, jobs.running, running_, most_);
    const std::size_t left_by_others = most_ - (running_ - jobs.running);
    return !jobs.waiting.empty() && (name.empty() || jobs.running < (left_by_others + 1) / 2);
}

QueryThreads::Users::iterator QueryThreads::next_user() {
    const auto can_start = [this](const auto& user) { return may_start(user); };
    const auto after = users_.upper_bound(last_user_);
    const auto found = std::find_if(after, users_.end(), can_start);
    if (found != users_.end()) return found;
    const auto before = std::find_if(users_.begin(), after, can_start);
    return before == after ? users_.end() : before;
}

void QueryThreads::end_job(Users::iterator user) {
    DLOG_ASSERT(user->second.running > 0 && unfinished_ > 0, unfinished_);
    --running_;
    --unfinished_;
    if (--user->second.running == 0 && user->second.waiting.empty()) users_.erase(user);
    // Another thread may wait because the users had their shares.
    changed_.notify_one();
}

void QueryThreads::work() {
    ::pthread_setname_np(::pthread_self(), "dlog-query");
    std::unique_lock lock(mutex_);
    for (;;) {
        Users::iterator user;
        changed_.wait(lock, [&] { return (user = next_user()) != users_.end() || is_ending_; });
        if (user == users_.end()) return;
        Job job = std::move(user->second.waiting.front());
        user->second.waiting.pop_front();
        last_user_ = user->first;
        ++user->second.running;
        ++running_;
        lock.unlock();
        job();
        job = nullptr;
        lock.lock();
        end_job(user);
        if (unfinished_ == 0) finished_.notify_all();
    }
}

}  // namespace dlog::runner
