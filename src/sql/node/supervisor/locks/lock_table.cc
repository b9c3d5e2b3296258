#include "supervisor/locks/lock_table.h"

#include <algorithm>
#include <set>

#include "base/assert.h"
#include "base/sorted.h"

namespace dlog::supervisor {

using contract::Lock;

std::vector<Lock> conflicts_of(const Lock& lock) {
    std::vector<Lock> conflicts = {{lock.key, lock.is_pair, false}};
    if (!lock.is_shared) conflicts.push_back({lock.key, lock.is_pair, true});
    return conflicts;
}

bool LockTable::has_room(std::int32_t process, const std::string& user, const Lock& lock) const {
    if (const auto session = sessions_.find(process); session != sessions_.end()) {
        if (session->second.locks.contains(lock)) return true;
        if (session->second.locks.size() >= kOfSessionMax) return false;
    }
    const auto count = count_of_user_.find(user);
    return count == count_of_user_.end() || count->second < kPerUserMax;
}

std::vector<std::int32_t> LockTable::holders(const Lock& lock) const {
    const auto found = holders_.find(lock);
    return found == holders_.end() ? std::vector<std::int32_t>() : found->second;
}

std::vector<std::int32_t> LockTable::blockers(std::int32_t process, const Lock& lock) const {
    const std::vector<Lock> conflicts = conflicts_of(lock);
    std::vector<std::int32_t> found;
    for (const Lock& other : conflicts) {
        for (const std::int32_t holder : holders(other)) {
            if (holder != process) found.push_back(holder);
        }
    }
    // As in PostgreSQL, a session that already holds a lock on this key skips the wait queue,
    // because the queued sessions are waiting for that session.
    const auto session = sessions_.find(process);
    const auto has = [&](bool is_shared) {
        return session->second.locks.contains({lock.key, lock.is_pair, is_shared});
    };
    if (session == sessions_.end() || !(has(true) || has(false))) {
        for (const contract::SessionLock& earlier : waiting_) {
            if (earlier.process == process) break;
            if (std::ranges::count(conflicts, earlier.lock) > 0) found.push_back(earlier.process);
        }
    }
    sort_unique(found);
    return found;
}

void LockTable::take(std::int32_t process, const std::string& user, const Lock& lock,
                     bool is_for_transaction) {
    DLOG_ASSERT(blockers(process, lock).empty(), process, lock.key);
    Session& session = sessions_[process];
    session.user = user;
    const auto [place, is_new] = session.locks.try_emplace(lock);
    ++(is_for_transaction ? place->second.for_transaction : place->second.for_session);
    if (!is_new) return;
    holders_[lock].push_back(process);
    ++count_of_user_[user];
}

void LockTable::forget(std::int32_t process, Lock lock) {
    Session& session = sessions_.at(process);
    session.locks.erase(lock);
    std::vector<std::int32_t>& holders = holders_.at(lock);
    const std::size_t removed = std::erase(holders, process);
    DLOG_ASSERT(removed == 1, removed);
    if (holders.empty()) holders_.erase(lock);
    if (--count_of_user_.at(session.user) == 0) count_of_user_.erase(session.user);
    if (session.locks.empty()) sessions_.erase(process);
}

bool LockTable::release(std::int32_t process, const Lock& lock, bool is_for_transaction) {
    const auto session = sessions_.find(process);
    if (session == sessions_.end()) return false;
    const auto found = session->second.locks.find(lock);
    if (found == session->second.locks.end()) return false;
    Counts& counts = found->second;
    std::int64_t& count = is_for_transaction ? counts.for_transaction : counts.for_session;
    if (count == 0) return false;
    --count;
    if (counts.for_session == 0 && counts.for_transaction == 0) forget(process, lock);
    return true;
}

void LockTable::release_all(std::int32_t process, bool is_for_transaction) {
    const auto session = sessions_.find(process);
    if (session == sessions_.end()) return;
    std::vector<Lock> free;
    for (auto& [lock, counts] : session->second.locks) {
        (is_for_transaction ? counts.for_transaction : counts.for_session) = 0;
        if (counts.for_session == 0 && counts.for_transaction == 0) free.push_back(lock);
    }
    for (const Lock& lock : free) forget(process, lock);
}

void LockTable::begin_wait(std::int32_t process, const Lock& lock, std::int64_t now_ms) {
    DLOG_ASSERT(std::ranges::count(waiting_, process, &contract::SessionLock::process) == 0,
                process);
    waiting_.push_back({.lock = lock, .process = process, .waits_since_ms = now_ms});
}

void LockTable::end_wait(std::int32_t process) {
    std::erase_if(waiting_,
                  [&](const contract::SessionLock& one) { return one.process == process; });
}

bool LockTable::is_deadlocked(std::int32_t process) const {
    std::set<std::int32_t> seen;
    for (std::vector<std::int32_t> open = {process}; !open.empty();) {
        const auto wait = std::ranges::find(waiting_, open.back(), &contract::SessionLock::process);
        open.pop_back();
        if (wait == waiting_.end()) continue;
        for (const std::int32_t blocker : blockers(wait->process, wait->lock)) {
            if (blocker == process) return true;
            if (seen.insert(blocker).second) open.push_back(blocker);
        }
    }
    return false;
}

bool LockTable::is_in_the_way(const Lock& lock) const {
    return std::ranges::any_of(conflicts_of(lock),
                               [this](const Lock& other) { return holders_.contains(other); });
}

std::vector<Lock> LockTable::held() const {
    std::vector<Lock> locks;
    for (const auto& [lock, holders] : holders_) locks.push_back(lock);
    return locks;
}

std::vector<contract::SessionLock> LockTable::list(std::size_t count_max) const {
    std::vector<contract::SessionLock> locks;
    for (const auto& [lock, holders] : holders_) {
        if (locks.size() >= count_max) break;
        for (const std::int32_t process : holders)
            locks.push_back({.lock = lock, .process = process});
    }
    locks.insert(locks.end(), waiting_.begin(), waiting_.end());
    return locks;
}

std::map<std::int32_t, std::vector<std::int32_t>> LockTable::waits() const {
    std::map<std::int32_t, std::vector<std::int32_t>> waits;
    for (const contract::SessionLock& one : waiting_)
        waits[one.process] = blockers(one.process, one.lock);
    return waits;
}

}  // namespace dlog::supervisor
