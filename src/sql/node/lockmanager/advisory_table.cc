#include "lockmanager/advisory_table.h"

#include <set>
#include <utility>

#include "base/assert.h"
#include "base/sorted.h"

namespace dlog::lockmanager {

using contract::Lock;
using locking::Owner;
using locking::Queueing;

namespace {

/// Process ids are positive, so nodes get the negative owner ids.
bool is_node(Owner owner) {
    return owner < 0;
}

locking::Request advisory_request(const Lock& lock, locking::Sequence sequence) {
    return {.resource = {.key_high = lock.is_pair, .key_low = static_cast<std::uint64_t>(lock.key)},
            .mode = lock.is_shared ? locking::Mode::kShared : locking::Mode::kExclusive,
            .sequence = sequence};
}

}  // namespace

bool AdvisoryTable::request(Process process, const std::string& user, const Lock& lock,
                            bool is_for_transaction, std::int64_t now_ms) {
    DLOG_ASSERT(!is_node(process) && !is_waiting(process) && now_ms != 0, process, now_ms);
    Session& session = sessions_.try_emplace(process, Session{user}).first->second;
    if (const std::size_t count = session.locks.size(); !session.locks.contains(lock)) {
        if (count >= kPerSessionMax || !budget_.resize(session.user, count, count + 1)) {
            if (count == 0) sessions_.erase(process);
            return false;
        }
        session.locks[lock].sequence = ++last_sequence_;
        session.latest = {.lock = lock, .process = process, .waits_since_ms = now_ms};
        std::vector<Owner> granted;
        (void)table_.acquire(process, advisory_request(lock, last_sequence_), Queueing::kInOrder,
                             granted);
    }
    Hold& hold = session.locks.at(lock);
    ++(is_for_transaction ? hold.for_transaction : hold.for_session);
    return true;
}

void AdvisoryTable::move_ahead(Process process) {
    const auto& [user, locks, latest] = sessions_.at(process);
    const locking::Request request = advisory_request(latest.lock, locks.at(latest.lock).sequence);
    std::vector<Owner> granted;
    (void)table_.acquire(process, request, Queueing::kAhead, granted);
}

void AdvisoryTable::release_if_unused(Process process, Lock lock) {
    auto& [user, locks, latest] = sessions_.at(process);
    const Hold hold = locks.at(lock);
    if (hold.for_session > 0 || hold.for_transaction > 0) return;
    std::vector<Owner> granted;
    table_.release_one(process, hold.sequence, granted);
    (void)budget_.resize(user, locks.size(), locks.size() - 1);
    locks.erase(lock);
    if (locks.empty()) sessions_.erase(process);
}

bool AdvisoryTable::release(Process process, const Lock& lock, bool is_for_transaction) {
    if (!holds_any(process) || !sessions_.at(process).locks.contains(lock)) return false;
    Hold& hold = sessions_.at(process).locks.at(lock);
    std::int64_t& count = is_for_transaction ? hold.for_transaction : hold.for_session;
    if (count == 0) return false;
    --count;
    release_if_unused(process, lock);
    return true;
}

void AdvisoryTable::release_all(Process process, bool is_for_transaction) {
    if (!holds_any(process)) return;
    std::vector<Lock> locks;
    for (auto& [lock, hold] : sessions_.at(process).locks) {
        (is_for_transaction ? hold.for_transaction : hold.for_session) = 0;
        locks.push_back(lock);
    }
    for (const Lock& lock : locks) release_if_unused(process, lock);
}

std::vector<std::int32_t> AdvisoryTable::replace_claims(std::int64_t run,
                                                        std::span<const Lock> claims) {
    const Owner owner = run | INT64_MIN;
    auto& accepted = claims_[owner];
    auto earlier = std::exchange(accepted, {});
    std::vector<std::int32_t> refused;
    std::vector<Owner> granted;
    for (std::size_t i = 0; i < claims.size(); ++i) {
        if (auto renewed = earlier.extract(claims[i])) {
            accepted.insert(std::move(renewed));
        } else if (table_.acquire(owner, advisory_request(claims[i], ++last_sequence_),
                                  Queueing::kAhead, granted)) {
            accepted.emplace(claims[i], last_sequence_);
        } else {
            table_.release_one(owner, last_sequence_, granted);
            refused.push_back(static_cast<std::int32_t>(i));
        }
    }
    // These go last, so that no waiter gets a key whose claim only changes its mode.
    for (const auto& [lock, sequence] : earlier) table_.release_one(owner, sequence, granted);
    if (accepted.empty()) claims_.erase(owner);
    return refused;
}

std::vector<Lock> AdvisoryTable::held() const {
    std::vector<Lock> locks;
    for (const contract::SessionLock& one : list(SIZE_MAX))
        if (one.waits_since_ms == 0) locks.push_back(one.lock);
    sort_unique(locks);
    return locks;
}

std::vector<contract::SessionLock> AdvisoryTable::list(std::size_t count_max) const {
    std::vector<contract::SessionLock> locks;
    for (const auto& [process, session] : sessions_) {
        for (const auto& [lock, hold] : session.locks) {
            if (lock == session.latest.lock && is_waiting(process)) {
                locks.push_back(session.latest);
            } else if (locks.size() < count_max) {
                locks.push_back({.lock = lock, .process = process});
            }
        }
    }
    return locks;
}

std::map<locking::Process, std::vector<locking::Process>> AdvisoryTable::waits() const {
    std::map<Process, std::vector<Process>> waits;
    for (const auto& [process, session] : sessions_) {
        for (const Owner blocker : table_.blockers(process, kBlockersMax)) {
            std::vector<Process>& blockers = waits[process];
            if (!is_node(blocker)) blockers.push_back(static_cast<Process>(blocker));
        }
    }
    return waits;
}

void AdvisoryTable::add_to(WaitReport& report) const {
    constexpr std::size_t kReportedLocksMax = 100'000;
    std::set<Process> waiting;
    for (const auto& wait : report.waits) waiting.insert(wait.process);
    for (const auto& [lock, process, waits_since_ms] : list(kReportedLocksMax)) {
        if (!waiting.contains(process)) continue;
        report.advisory.push_back(
            {process, lock.key, lock.is_pair, lock.is_shared, waits_since_ms == 0});
    }
    for (const locking::Blocking& edge : table_.edges(kEdgesMax)) {
        if (is_node(edge.blocker)) continue;
        report.edges.push_back({static_cast<Process>(edge.waiter), kAdvisorySequence,
                                static_cast<Process>(edge.blocker), edge.is_holder});
    }
}

}  // namespace dlog::lockmanager
