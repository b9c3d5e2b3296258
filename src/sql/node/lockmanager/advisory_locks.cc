#include "lockmanager/advisory_locks.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "base/sorted.h"
#include "base/sqlstate.h"
#include "lockmanager/lock_manager.h"
#include "lockmanager/peer_calls.h"
#include "port/clock.h"
#include "port/entropy.h"
#include "port/spawn.h"
#include "replicas/call_body.h"

namespace dlog::lockmanager {

using Standing = LockVotes::Standing;

namespace {

/// A waiting session notices an interrupt, or the expiry of another node's lock lease, within this
/// time.
constexpr Duration kLockPollInterval = milliseconds(50);
constexpr Duration kRoundInterval = seconds(1);
/// Two nodes that claim a lock simultaneously may both be rejected, so each retries.
constexpr int kAttemptsMin = 4;
constexpr std::uint64_t kPauseMaxMs = 30;

// A node detects that it has lost a lock only at the end of a voting round. It must then terminate
// the lock's session before the lease expires on the other nodes.
static_assert(LockVotes::kValid + kRoundInterval + kCallMax + seconds(2) < LockVotes::kLease);

contract::Error too_many_locks() {
    return {.sqlstate = sqlstate::kOutOfMemory,  // as in PostgreSQL for a full lock table
            .message = "too many advisory locks",
            .detail = "A session may hold " + std::to_string(AdvisoryTable::kPerSessionMax) +
                      ", all sessions of a user " + std::to_string(AdvisoryTable::kPerUserMax) +
                      ", and all sessions of a node " + std::to_string(LockBudget::kPerNodeMax) +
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

port::Task<contract::Result<bool>> AdvisoryLocks::await_turn(const Requester* requester,
                                                             Instant deadline) {
    port::Clock& clock = core_.ports.clock;
    const locking::Process process = requester->process;
    if (!table_.is_waiting(process)) co_return true;
    if (clock.now() >= deadline) co_return false;
    DeadlockDetector::Watch watch(core_.part<LockManager>().deadlocks(),
                                  {process, kAdvisorySequence, clock.wall_now().ms});
    do {
        watch.poll();
        (void)co_await freed_.wait_until(clock,
                                         std::min(deadline, clock.now() + kLockPollInterval));
        if (*requester->is_interrupted) co_return std::unexpected(canceled());
        if (watch.is_victim()) co_return std::unexpected(watch.abort("an advisory lock"));
        votes_.expire(clock.now());
        if (watch.goes_ahead() && table_.is_waiting(process)) table_.move_ahead(process);
    } while (table_.is_waiting(process) && clock.now() < deadline);
    co_return !table_.is_waiting(process);
}

port::Task<contract::Result<bool>> AdvisoryLocks::take(AdvisoryRequest request) {
    port::Clock& clock = core_.ports.clock;
    const auto& [process, user, is_interrupted] = request.requester;
    const bool has_limit = request.wait.ms() < contract::Node::kNoTimeLimit;
    const Instant deadline = has_limit ? clock.now() + request.wait : kNever;
    for (int attempt = 1;; ++attempt) {
        votes_.expire(clock.now());
        if (!table_.request(process, user, request.lock, request.is_for_transaction,
                            clock.wall_now().ms))
            co_return std::unexpected(too_many_locks());
        const contract::Result<bool> outcome = co_await await_turn(&request.requester, deadline);
        if (!outcome.value_or(false)) {
            (void)co_await release(process, request.lock, request.is_for_transaction);
            co_return outcome;
        }
        if (core_.shared.cluster == nullptr) co_return true;
        if (votes_.standing(request.lock) != Standing::kWon) co_await await_round();
        const Standing standing = votes_.standing(request.lock);
        if (standing == Standing::kWon) co_return true;
        (void)co_await release(process, request.lock, request.is_for_transaction);
        if (*is_interrupted) co_return std::unexpected(canceled());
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
    const bool was_granted = !table_.is_waiting(process);
    if (!table_.release(process, lock, is_for_transaction)) co_return false;
    freed_.notify_all();
    if (was_granted) co_await await_round();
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
        const std::vector<contract::Lock> lost = votes_.take_lost(clock.now());
        std::vector<locking::Process> losers;
        if (!lost.empty()) {
            for (const auto& [lock, process, waits_since_ms] : table_.list(SIZE_MAX)) {
                if (waits_since_ms == 0 && std::ranges::binary_search(lost, lock))
                    losers.push_back(process);
            }
        }
        rounds_ended_ = rounds_begun_;
        rounds_changed_.notify_all();
        sort_unique(losers);
        for (const locking::Process process : losers) co_await end_session_(process);
        while (rounds_wanted_ <= rounds_ended_ && !table_.is_empty() &&
               co_await rounds_changed_.wait_until(clock, next)) {
        }
    }
}

port::Task<void> AdvisoryLocks::run_round() {
    if (rounds_begun_ == 0) run_ = static_cast<std::int64_t>(core_.ports.entropy.next());
    LockClaims call;
    call.run = run_;
    call.round = ++rounds_begun_;
    for (const contract::Lock& lock : votes_.begin_round(core_.ports.clock.now())) {
        call.claims.push_back({lock.key, lock.is_pair, lock.is_shared});
    }
    const Buffer body = replicas::encode_body(std::move(call));
    const std::vector<NodeId> nodes = other_nodes();
    round_votes_.clear();
    for (const NodeId node : nodes) core_.ports.spawn.spawn(ask_vote(node, body, asking_.enter()));
    while (asking_.held() > 0) co_await asking_.left().wait();
    votes_.end_round(round_votes_, nodes.size() + 1);
}

port::Task<void> AdvisoryLocks::ask_vote(NodeId node, Buffer call, port::Gate::Hold /*hold*/) {
    const auto answer = co_await call_node(&core_, node, std::move(call));
    if (!answer) co_return;
    auto vote = replicas::decode_body<LockVote>(answer->view());
    if (!vote) co_return;
    std::ranges::sort(vote->refused);
    round_votes_.push_back(*std::move(vote));
}

std::optional<Buffer> AdvisoryLocks::answer(const LockClaims& call) {
    std::vector<contract::Lock> claims;
    for (const auto& claim : call.claims)
        claims.push_back({claim.key, claim.is_pair, claim.is_shared});
    auto vote = votes_.vote(call.run, call.round, claims, core_.ports.clock.now());
    if (!vote) return std::nullopt;
    freed_.notify_all();
    return replicas::encode_body(*std::move(vote));
}

port::Task<void> AdvisoryLocks::stop() {
    while (running_.held() > 0) co_await running_.left().wait();
}

}  // namespace dlog::lockmanager
