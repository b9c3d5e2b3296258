#include "supervisor/locks/advisory_locks.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/result.h"
#include "base/sorted.h"
#include "base/sqlstate.h"
#include "lockmanager/lock_manager.h"
#include "port/clock.h"
#include "port/entropy.h"
#include "port/spawn.h"
#include "replicas/call_body.h"
#include "wire/ipc/node_messages.h"

namespace dlog::supervisor {

using Standing = LockVotes::Standing;

namespace {

/// A waiting session notices an interrupt, or the expiry of another node's lock lease, within this
/// time.
constexpr Duration kLockPollInterval = milliseconds(50);
constexpr Duration kRoundInterval = seconds(1);
constexpr Duration kVoteMax = seconds(1);
/// Two nodes that claim a lock simultaneously may both be rejected, so each retries.
constexpr int kAttemptsMin = 4;
constexpr std::uint64_t kPauseMaxMs = 30;

// A node detects that it has lost a lock only at the end of a voting round. It must then terminate
// the lock's session before the lease expires on the other nodes.
static_assert(LockVotes::kValid + kRoundInterval + kVoteMax + seconds(2) < LockVotes::kLease);

contract::Error too_many_locks() {
    return {.sqlstate = sqlstate::kOutOfMemory,  // as in PostgreSQL for a full lock table
            .message = "too many advisory locks",
            .detail = "A session may hold " + std::to_string(LockTable::kOfSessionMax) +
                      ", and all sessions of a user " + std::to_string(LockTable::kPerUserMax) +
                      "."};
}

contract::Error canceled() {
    return {.sqlstate = sqlstate::kQueryCanceled,
            .message = "canceling statement due to user request"};
}

contract::Error no_majority() {
    return {.sqlstate = sqlstate::kCannotConnectNow,
            .message = "cannot acquire an advisory lock: too few cluster nodes responded",
            .hint = "A lock needs all nodes, or a majority that has been up for ten seconds."};
}

}  // namespace

AdvisoryLocks::AdvisoryLocks(node::Core& core, const InternalAccess& access, EndSession end_session)
    : core_(core),
      access_(access),
      end_session_(std::move(end_session)),
      votes_(table_, core.ports.clock.exact_now()),
      run_(static_cast<std::int64_t>(core.ports.entropy.next())) {}

std::vector<NodeId> AdvisoryLocks::other_nodes() const {
    if (core_.shared.cluster == nullptr) return {};
    // The cluster's initial members count even before they have registered.
    std::vector<NodeId> nodes;
    for (const auto& [node, state] : core_.view->state().nodes()) nodes.push_back(node);
    if (nodes.size() < core_.shared.controllers.size()) {
        nodes.insert(nodes.end(), core_.shared.controllers.begin(), core_.shared.controllers.end());
    }
    sort_unique(nodes);
    std::erase(nodes, core_.config.node_id);
    return nodes;
}

lockmanager::DeadlockDetector& AdvisoryLocks::deadlocks() const {
    return core_.part<lockmanager::LockManager>().deadlocks();
}

void AdvisoryLocks::add_to(lockmanager::WaitReport& report) const {
    constexpr std::size_t kReportedLocksMax = 100'000;
    std::set<std::int32_t> waiting;
    for (const auto& wait : report.waits) waiting.insert(wait.process);
    for (const auto& [lock, process, waits_since_ms] : table_.list(kReportedLocksMax)) {
        if (!waiting.contains(process)) continue;
        report.advisory.push_back(
            {process, lock.key, lock.is_pair, lock.is_shared, waits_since_ms == 0});
    }
    // These queues cannot be reordered, so an earlier waiter counts as a holder.
    for (const auto& [waiter, blockers] : table_.waits()) {
        for (const std::int32_t blocker : blockers)
            report.edges.push_back({waiter, lockmanager::kAdvisorySequence, blocker, true});
    }
}

port::Task<contract::Result<bool>> AdvisoryLocks::await_turn(const LockRequest* request,
                                                             Instant deadline) {
    port::Clock& clock = core_.ports.clock;
    const auto is_free = [&] {
        return table_.blockers(request->process, request->lock).empty() &&
               !votes_.is_claimed(request->lock, clock.now());
    };
    if (is_free()) co_return true;
    if (clock.now() >= deadline) co_return false;
    table_.begin_wait(request->process, request->lock, clock.wall_now().ms);
    contract::Result<bool> outcome = true;
    if (table_.is_deadlocked(request->process)) {
        outcome = std::unexpected(contract::Error{
            .sqlstate = sqlstate::kDeadlockDetected,
            .message = "deadlock detected",
            .detail =
                "The holder of this advisory lock is waiting for a lock that this session holds."});
    }
    lockmanager::DeadlockDetector::Watch watch(
        deadlocks(), {request->process, lockmanager::kAdvisorySequence, clock.wall_now().ms});
    while (outcome.value_or(false) && !is_free()) {
        watch.poll();
        (void)co_await freed_.wait_until(clock,
                                         std::min(deadline, clock.now() + kLockPollInterval));
        if (*request->is_interrupted) {
            outcome = std::unexpected(canceled());
        } else if (watch.is_victim()) {
            outcome = std::unexpected(watch.abort("an advisory lock"));
        } else if (clock.now() >= deadline && !is_free()) {
            outcome = false;
        }
    }
    co_return outcome;
}

port::Task<contract::Result<bool>> AdvisoryLocks::take(LockRequest request) {
    port::Clock& clock = core_.ports.clock;
    deadlocks().set_advisory_locks([this](lockmanager::WaitReport& report) { add_to(report); });
    const bool has_limit = request.wait.ms() < contract::Node::kNoTimeLimit;
    const Instant deadline = has_limit ? clock.now() + request.wait : kNever;
    for (int attempt = 1;; ++attempt) {
        contract::Result<bool> outcome = co_await await_turn(&request, deadline);
        if (outcome.value_or(false)) {
            if (table_.has_room(request.process, request.user, request.lock)) {
                table_.take(request.process, request.user, request.lock,
                            request.is_for_transaction);
            } else {
                outcome = std::unexpected(too_many_locks());
            }
        }
        // Leave the wait queue only now, because the queue position gave the session its priority.
        table_.end_wait(request.process);
        if (!outcome.value_or(false) || core_.shared.cluster == nullptr) co_return outcome;
        if (votes_.standing(request.lock) != Standing::kWon) co_await await_round();
        const Standing standing = votes_.standing(request.lock);
        if (standing == Standing::kWon) co_return true;
        (void)co_await release(request.process, request.lock, request.is_for_transaction);
        if (*request.is_interrupted) co_return std::unexpected(canceled());
        if (attempt >= kAttemptsMin && clock.now() >= deadline) {
            if (standing == Standing::kUndecided) co_return std::unexpected(no_majority());
            co_return false;
        }
        const auto pause_ms =
            static_cast<std::int64_t>(1 + core_.ports.entropy.next() % kPauseMaxMs);
        co_await port::sleep_for(clock, milliseconds(pause_ms * std::min(attempt, kAttemptsMin)));
    }
}

port::Task<bool> AdvisoryLocks::release(std::int32_t process, contract::Lock lock,
                                        bool is_for_transaction) {
    if (!table_.release(process, lock, is_for_transaction)) co_return false;
    freed_.notify_all();
    if (table_.holders(lock).empty()) co_await await_round();
    co_return true;
}

port::Task<void> AdvisoryLocks::release_all(std::int32_t process, bool is_for_transaction) {
    if (!table_.holds_any(process)) co_return;
    table_.release_all(process, is_for_transaction);
    freed_.notify_all();
    co_await await_round();
}

port::Task<void> AdvisoryLocks::await_round() {
    if (core_.shared.cluster == nullptr) co_return;
    const std::int64_t wanted = rounds_begun_ + 1;
    rounds_wanted_ = wanted;
    if (running_.held() == 0) {
        core_.ports.spawn.spawn(run_rounds());
    } else {
        rounds_changed_.notify_all();
    }
    while (rounds_ended_ < wanted) co_await rounds_changed_.wait();
}

port::Task<void> AdvisoryLocks::run_rounds() {
    const port::Gate::Hold hold = running_.enter();
    port::Clock& clock = core_.ports.clock;
    while (rounds_wanted_ > rounds_ended_ || !table_.is_empty()) {
        const Instant next = clock.now() + kRoundInterval;
        co_await run_round();
        std::vector<std::int32_t> losers;
        for (const contract::Lock& lock : votes_.take_lost(clock.now())) {
            for (const std::int32_t process : table_.holders(lock)) losers.push_back(process);
        }
        rounds_ended_ = rounds_begun_;
        rounds_changed_.notify_all();
        sort_unique(losers);
        for (const std::int32_t process : losers) co_await end_session_(process);
        while (rounds_wanted_ <= rounds_ended_ && !table_.is_empty() &&
               co_await rounds_changed_.wait_until(clock, next)) {
        }
    }
}

port::Task<void> AdvisoryLocks::run_round() {
    ipc::LockClaims call;
    call.run = run_;
    call.round = ++rounds_begun_;
    for (const contract::Lock& lock : votes_.begin_round(core_.ports.clock.now())) {
        call.claims.push_back(ipc::lock_as<ipc::LockClaims::ClaimData>(lock));
    }
    const Buffer body = replicas::encode_body(std::move(call));
    const std::vector<NodeId> nodes = other_nodes();
    round_votes_.clear();
    for (const NodeId node : nodes) {
        if (!core_.stopping.is_raised())
            core_.ports.spawn.spawn(ask_vote(node, body, asking_.enter()));
    }
    while (asking_.held() > 0) co_await asking_.left().wait();
    votes_.end_round(round_votes_, nodes.size() + 1);
}

port::Task<void> AdvisoryLocks::ask_vote(NodeId node, Buffer call, port::Gate::Hold /*hold*/) {
    const auto answer =
        co_await access_.ask(core_.id(), node, std::move(call), core_.ports.clock.now() + kVoteMax);
    if (!answer) co_return;
    auto vote = replicas::decode_body<ipc::LockVote>(answer->view());
    if (!vote) co_return;
    std::ranges::sort(vote->refused);
    round_votes_.push_back({.is_mature = vote->is_mature, .refused = std::move(vote->refused)});
}

std::optional<Buffer> AdvisoryLocks::answer(const ipc::LockClaims& call) {
    std::vector<contract::Lock> claims;
    for (const auto& claim : call.claims) claims.push_back(ipc::lock_in(claim));
    auto vote = votes_.vote(call.run, call.round, claims, core_.ports.clock.now());
    if (!vote) return std::nullopt;
    ipc::LockVote message;
    message.is_mature = vote->is_mature;
    message.refused = std::move(vote->refused);
    freed_.notify_all();
    return replicas::encode_body(std::move(message));
}

port::Task<void> AdvisoryLocks::stop() {
    while (running_.held() > 0) co_await running_.left().wait();
}

}  // namespace dlog::supervisor
