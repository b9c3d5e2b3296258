#include "consensus/raft/unclean_recovery_rules.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace dlog::consensus::raft {

namespace {

/// A replica that has missed more elections than this copies the log anew.
constexpr std::size_t kEpochsToldMost = 16;
/// Leaves room for the elections after the last rescue.
constexpr std::int32_t kRescueTermMost = INT32_MAX - 100 * kRescueTermGap;

/// Whether `holds(voters, count)` for each set of voters, where `count` of them have a report that
/// `counts`.
template <class Counts, class Holds>
bool in_each_set(const Configuration& configuration, std::span<const ReplicaReport> reports,
                 Counts counts, Holds holds) {
    const auto in_set = [&](const Voters& voters) {
        const auto count = std::ranges::count_if(reports, [&](const ReplicaReport& report) {
            return voters.find(report.node) != nullptr && counts(report);
        });
        return holds(voters, static_cast<std::size_t>(count));
    };
    return in_set(configuration.voters) &&
           (!configuration.is_joint() || in_set(configuration.outgoing));
}

/// The greatest position that this log and the survivor's both go through. Returns nothing if they
/// have none of the told epochs in common.
std::optional<LogPosition> shared_position(const Rescue& rescue, const History& history) {
    Offset end = rescue.end;
    for (auto epoch = rescue.epochs.rbegin(); epoch != rescue.epochs.rend(); ++epoch) {
        const LogPosition own = history.nearest({epoch->term, end});
        if (own.term == epoch->term) return LogPosition{own.term, std::min(own.end, end)};
        end = epoch->start;
    }
    return std::nullopt;
}

GroupState survive(const Rescue& rescue, const GroupState& state, History history) {
    const LeaderEpoch own = std::max(state.ballot.term, history.end().term);
    const LeaderEpoch term =
        std::max(rescue.term, own + (own.value < kRescueTermMost ? kRescueTermGap : 1));
    history.begin_epoch({.term = term,
                         .start = history.end().end,
                         .configuration = make_configuration({&rescue.survivor, 1})});
    return {.ballot = {.term = term, .vote = {}},
            .epochs = {history.epochs().begin(), history.epochs().end()},
            .rescue = rescue.id};
}

}  // namespace

ReplicaReport report_of(NodeId node, const GroupState& state, const History& history) {
    ReplicaReport report{.node = node,
                         .rescue = state.rescue,
                         .term = std::max(state.ballot.term, history.end().term),
                         .epochs = {},
                         .end = history.end().end,
                         .configuration = history.configuration()};
    const auto epochs = history.epochs();
    for (const Epoch& epoch : epochs.last(std::min(epochs.size(), kEpochsToldMost))) {
        report.epochs.push_back({epoch.term, epoch.start});
    }
    return report;
}

Diagnosis diagnose(std::span<const ReplicaReport> reports, RescueId current) {
    DLOG_ASSERT(!reports.empty());
    const auto is_current = [&](const ReplicaReport& report) { return report.rescue == current; };
    const auto may_vote = [&](const ReplicaReport& report) {
        return is_current(report) && report.may_vote;
    };
    const ReplicaReport& best = *std::ranges::max_element(
        reports, {}, [&](const auto& one) { return std::pair(one.position(), may_vote(one)); });
    bool has_leader = false;
    for (const ReplicaReport& report : reports) {
        if (!is_current(report) || !report.leader) continue;
        const bool is_leader_heard =
            std::ranges::find(reports, *report.leader, &ReplicaReport::node) != reports.end();
        // A leader that only its followers hear may be at work.
        if (report.may_commit || !is_leader_heard) return {.survivor = &best};
        has_leader = has_leader || report.leader == report.node;
    }
    const bool may_elect = in_each_set(
        best.configuration, reports, may_vote,
        [](const Voters& voters, auto count) { return count >= voters.election_quorum(); });
    const bool may_commit =
        in_each_set(best.configuration, reports, is_current,
                    [](const Voters& voters, auto count) { return count >= voters.write_quorum; });
    return {.needs_rescue = !(may_elect || has_leader) || !may_commit,
            .may_lose = !may_elect,
            .survivor = &best};
}

std::optional<Rescue> plan_rescue(RescueId id, const ReplicaReport& survivor,
                                  std::span<const ReplicaReport> reports, LeaderEpoch known) {
    DLOG_ASSERT(id != RescueId{} && !survivor.epochs.empty(), id);
    for (const ReplicaReport& report : reports) known = std::max(known, report.term);
    if (known.value >= kRescueTermMost) return std::nullopt;
    // A round number shows people which epochs began with a rescue.
    const std::int32_t term = (std::max(known.value, 0) / kRescueTermGap + 2) * kRescueTermGap;
    return Rescue{.id = id,
                  .previous = survivor.rescue,
                  .survivor = survivor.node,
                  .term = LeaderEpoch(term),
                  .epochs = survivor.epochs,
                  .end = survivor.end};
}

Adoption adopt(const Rescue& rescue, const GroupState& state, History history,
               const Adopter& adopter) {
    DLOG_ASSERT(state.rescue != rescue.id, rescue.id);
    const Offset start = history.start().end;
    const Offset end = history.end().end;
    if (rescue.id != RescueId{} && adopter.self == rescue.survivor) {
        return {.state = survive(rescue, state, std::move(history)),
                .keeps_log = true,
                .lost_from = end};
    }
    const std::optional<LogPosition> shared = shared_position(rescue, history);
    const Offset first_told = rescue.epochs.empty() ? start : rescue.epochs.front().start;
    Adoption adoption{.state = {.ballot = {.term = rescue.term, .vote = {}},
                                .epochs = {},
                                .is_newcomer = true,
                                .rescue = rescue.id},
                      .lost_from = std::clamp(shared ? shared->end : first_told, start, end)};
    // Equal positions prove equal logs only within one group (§3.5).
    adoption.keeps_log =
        adopter.may_keep_log && state.rescue == rescue.previous && shared && shared->end == end;
    if (adoption.keeps_log) {
        history.truncate(*shared);
        adoption.state.epochs.assign(history.epochs().begin(), history.epochs().end());
    } else {
        adoption.state.epochs.push_back(
            {.term = kNoEpoch, .start = Offset{0}, .configuration = adopter.voters});
    }
    return adoption;
}

}  // namespace dlog::consensus::raft
