#include "control/leadership_transfer.h"

#include <algorithm>
#include <ranges>

#include "control/controller_calls.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "replicas/cluster.h"
#include "replicas/member.h"

namespace dlog::control {

using port::Task;
using protocol::ErrorCode;

namespace {

/// How long to wait for a leaderless partition to elect a leader.
constexpr Duration kElectionTimeout = milliseconds(750);
/// The retry interval of a transfer. A leader aborts the transfer if the target does not catch up
/// in time.
constexpr Duration kHandOverRetryPause = milliseconds(500);

ErrorCode judge(const replicas::Leaders& leaders, const WantedLeader& wanted) {
    const replicas::Lead* const lead = leaders.find(wanted.group);
    if (lead == nullptr) return ErrorCode::kEligibleLeadersNotAvailable;
    if (lead->leader == wanted.leader) return ErrorCode::kElectionNotNeeded;
    const bool is_in_sync = std::ranges::find(lead->in_sync, wanted.leader) != lead->in_sync.end();
    return is_in_sync ? ErrorCode::kNone : ErrorCode::kPreferredLeaderNotAvailable;
}

/// Waits for the elections of newly created partitions. Runs on the controller core.
Task<void> await_elections(node::Core& home, std::vector<WantedLeader> wanted) {
    replicas::Leaders& leaders = home.shared.cluster->leaders();
    const Instant deadline = home.ports.clock.now() + kElectionTimeout;
    const auto is_voted_on = [&](const WantedLeader& one) {
        return leaders.is_between_leaders(one.group);
    };
    while (std::ranges::any_of(wanted, is_voted_on) && home.ports.clock.now() < deadline) {
        (void)co_await leaders.changed().wait_until(home.ports.clock, deadline);
    }
}

}  // namespace

Task<bool> hand_over_here(node::Core& core, WantedLeader wanted) {
    const CoreId owner = replicas::owner_of(wanted.group.topic, wanted.group.partition,
                                            core.ports.spawn.core_count());
    return node::on(&core, &core.other(owner), [wanted](node::Core& there) {
        const auto replica = there.shared.cluster->at(there.id()).replicas().find(wanted.group);
        const bool leads = replica != nullptr && replica->partition()->leadership().is_here;
        if (leads) replica->hand_over(wanted.leader);
        return leads;
    });
}

namespace {

/// Runs on the controller core. Does nothing if the partition currently has no leader.
Task<void> ask_leader(node::Core& home, WantedLeader wanted) {
    const replicas::Lead* const lead = home.shared.cluster->leaders().find(wanted.group);
    if (lead == nullptr) co_return;
    const NodeId leader = lead->leader;
    if (leader == home.config.node_id) {
        (void)co_await hand_over_here(home, wanted);
    } else {
        co_await request_transfer(home, leader, wanted);
    }
}

}  // namespace

Task<std::vector<ErrorCode>> transfer_leaders(node::Core& core, std::vector<WantedLeader> wanted,
                                              Instant deadline) {
    if (core.shared.cluster == nullptr) {
        co_return std::vector<ErrorCode>(wanted.size(), ErrorCode::kElectionNotNeeded);
    }
    node::Core& home = core.other(node::kControllerCore);
    co_await port::hop(core.ports.spawn, node::kControllerCore);
    replicas::Leaders& leaders = core.shared.cluster->leaders();
    co_await await_elections(home, wanted);
    std::vector<ErrorCode> codes;
    for (const WantedLeader& one : wanted) codes.push_back(judge(leaders, one));
    const auto is_open = [&](std::size_t at) {
        return codes[at] == ErrorCode::kNone &&
               judge(leaders, wanted[at]) != ErrorCode::kElectionNotNeeded;
    };
    const auto is_any_open = [&] {
        return std::ranges::any_of(std::views::iota(std::size_t{0}, wanted.size()), is_open);
    };
    port::Clock& clock = home.ports.clock;
    while (is_any_open() && !home.stopping.is_raised() && clock.now() < deadline) {
        for (std::size_t at = 0; at < wanted.size(); ++at) {
            if (is_open(at)) co_await ask_leader(home, wanted[at]);
        }
        const Instant next = std::min(deadline, clock.now() + kHandOverRetryPause);
        while (is_any_open() && clock.now() < next) {
            (void)co_await leaders.changed().wait_until(clock, next);
        }
    }
    for (std::size_t at = 0; at < wanted.size(); ++at) {
        if (is_open(at)) codes[at] = ErrorCode::kRequestTimedOut;
    }
    co_await port::hop(home.ports.spawn, core.id());
    co_return codes;
}

}  // namespace dlog::control
