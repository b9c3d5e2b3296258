#include "contract/testing_locks.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/bytes.h"
#include "base/key_partition.h"
#include "base/result.h"
#include "contract/locking/deadlocks.h"
#include "contract/log.h"

namespace dlog::contract {

class TestingLocks final : public Locks {
  public:
    TestingLocks(std::shared_ptr<TestingLockTable> table, locking::Owner owner)
        : table_(std::move(table)), owner_(owner) {}
    TestingLocks(const TestingLocks&) = delete;
    TestingLocks& operator=(const TestingLocks&) = delete;
    ~TestingLocks() override { table_->release(owner_, locking::LockTable::kFirst); }

    Result<void> confirm(bool /*guards_reads*/) override { return {}; }

    Result<std::vector<RowGrant>> lock_rows(const TopicPtr& topic,
                                            std::span<const std::string> keys,
                                            const LockOptions& options,
                                            std::size_t grants_max) override {
        LockOptions intention = options;
        intention.mode = locking::intention_of(options.mode);
        DLOG_TRY(lock_table(topic, intention));
        const std::lock_guard lock(mutex_);
        std::vector<RowGrant> grants(keys.size());
        auto& rows = rows_[topic->id];
        for (std::size_t i = 0; i < keys.size() && grants_max > 0; ++i) {
            locking::Resource row = resource_of(*topic);
            row.is_row = true;
            row.key_high = std::hash<std::string>()(keys[i]);
            row.key_low = murmur2(as_bytes(keys[i]));
            if (rows.size() >= kRowsMax && !rows.contains(row))
                return fail(sqlstate::kOutOfMemory, "too many row locks");
            DLOG_TRY_ASSIGN(grants[i].is_granted,
                            table_->acquire(owner_, {row, options.mode, ++sequence_}, options));
            if (!grants[i].is_granted) continue;
            rows.emplace(row, sequence_);
            --grants_max;
        }
        DLOG_TRY_ASSIGN(const auto latest, table_->find_latest_(*topic, keys));
        for (std::size_t i = 0; i < keys.size(); ++i)
            if (grants[i].is_granted) grants[i].latest = latest[i];
        return grants;
    }

    Result<void> lock_table(const TopicPtr& topic, const LockOptions& options) override {
        DLOG_TRY(table_->find_latest_(*topic, {}));
        const std::lock_guard lock(mutex_);
        steps_.emplace(options.step, ++sequence_);
        LockOptions used = options;
        if (used.wait == LockWait::kSkip) used.wait = LockWait::kBlock;
        DLOG_TRY(table_->acquire(owner_, {resource_of(*topic), options.mode, sequence_}, used));
        return {};
    }

    void roll_back_to(std::uint64_t step) override {
        const std::lock_guard lock(mutex_);
        const auto first = steps_.lower_bound(step);
        if (first == steps_.end()) return;
        const locking::Sequence from = first->second;
        steps_.erase(first, steps_.end());
        for (auto& [topic, rows] : rows_)
            std::erase_if(rows, [from](const auto& row) { return row.second >= from; });
        table_->release(owner_, from);
    }

  private:
    static locking::Resource resource_of(const Topic& topic) {
        return {.topic = {.low = std::hash<std::string>()(topic.id)}};
    }

    const std::shared_ptr<TestingLockTable> table_;
    const locking::Owner owner_;
    std::mutex mutex_;
    locking::Sequence sequence_ = 0;
    std::map<std::uint64_t, locking::Sequence> steps_;  ///< the first request of each step
    std::map<std::string, std::map<locking::Resource, locking::Sequence>> rows_;  ///< by topic id
};

std::shared_ptr<Locks> TestingLockTable::begin() {
    const std::lock_guard lock(mutex_);
    return std::make_shared<TestingLocks>(shared_from_this(), ++last_owner_);
}

void TestingLockTable::await_waiters(std::size_t count) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return waiters_.size() >= count; });
}

void TestingLockTable::interrupt_waiters() {
    const std::lock_guard lock(mutex_);
    ++interrupt_count_;
    changed_.notify_all();
}

std::size_t TestingLockTable::held_count() {
    const std::lock_guard lock(mutex_);
    return table_.held_count();
}

void TestingLockTable::release(locking::Owner owner, locking::Sequence from) {
    const std::lock_guard lock(mutex_);
    std::vector<locking::Owner> granted;
    table_.release(owner, from, granted);
    changed_.notify_all();
}

Result<bool> TestingLockTable::acquire(locking::Owner owner, const locking::Request& request,
                                       const LockOptions& options) {
    std::unique_lock lock(mutex_);
    std::vector<locking::Owner> granted;
    if (table_.acquire(owner, request, locking::Queueing::kNone, granted)) return true;
    if (options.wait == LockWait::kSkip) return false;
    if (options.wait == LockWait::kFail)
        return fail(sqlstate::kLockNotAvailable, "could not obtain lock");
    waiters_.emplace(owner, request.sequence);
    changed_.notify_all();
    const Result<void> outcome = wait(owner, request, options.timeout_ms, lock);
    waiters_.erase(owner);
    if (!outcome) table_.release(owner, request.sequence, granted);
    changed_.notify_all();
    DLOG_TRY(outcome);
    return true;
}

Result<void> TestingLockTable::wait(locking::Owner owner, const locking::Request& request,
                                    std::int64_t timeout_ms, std::unique_lock<std::mutex>& lock) {
    // A test that waits by mistake fails instead of hanging.
    constexpr std::int64_t kWaitMaxMs = 30'000;
    const auto deadline = std::chrono::steady_clock::now() +
                          std::chrono::milliseconds(timeout_ms > 0 ? timeout_ms : kWaitMaxMs);
    const std::uint64_t interrupt_count = interrupt_count_;
    const auto process_of = [](locking::Owner one) { return static_cast<locking::Process>(one); };
    std::vector<locking::Owner> granted;
    auto queueing = locking::Queueing::kInOrder;
    while (!table_.acquire(owner, request, queueing, granted)) {
        if (interrupt_count_ != interrupt_count)
            return fail(sqlstate::kQueryCanceled, "canceling statement due to user request");
        locking::WaitGraph graph;
        for (const auto& [waiter, sequence] : waiters_)
            graph.waits.push_back({process_of(waiter), sequence, waiter});
        for (const locking::Blocking& edge : table_.edges(locking::LockTable::kNoLimit)) {
            graph.edges.push_back(
                {process_of(edge.waiter), edge.sequence, process_of(edge.blocker), edge.is_holder});
        }
        const auto resolutions = locking::resolve_cycles(graph);
        const auto own =
            std::ranges::find(resolutions, process_of(owner), &locking::Resolution::process);
        if (own != resolutions.end()) {
            if (!own->cycle.empty()) return fail(sqlstate::kDeadlockDetected, "deadlock detected");
            queueing = locking::Queueing::kAhead;
            changed_.notify_all();
        } else if (changed_.wait_until(lock, deadline) == std::cv_status::timeout) {
            return fail(sqlstate::kLockNotAvailable, "canceling statement due to lock timeout");
        }
    }
    return {};
}

}  // namespace dlog::contract
