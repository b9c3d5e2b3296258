#include "consensus/raft/unclean_recovery_rules.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace dlog::consensus::raft {

namespace {

/// The number of most recent epochs that a replica reports. A replica that has missed more
/// elections than this copies the whole log again.
constexpr std::size_t kEpochsToldMax = 16;
/// Leaves terms for ordinary elections after the last possible unclean recovery.
constexpr std::int32_t kRecoveryTermMax = INT32_MAX - 100 * kRecoveryTermGap;

/// True if `holds(voters, count)` for each voter set, where `count` is the number of its voters
/// whose report satisfies `counts`.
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

/// Returns the greatest position that this log shares with the survivor's, or nullopt if it has
/// none of the survivor's reported epochs.
std::optional<LogPosition> shared_position(const UncleanRecovery& rescue, const History& history) {
    Offset end = rescue.end;
    for (auto epoch = rescue.epochs.rbegin(); epoch != rescue.epochs.rend(); ++epoch) {
        const LogPosition own = history.nearest({epoch->term, end});
        if (own.term == epoch->term) return LogPosition{own.term, std::min(own.end, end)};
        end = epoch->start;
    }
    return std::nullopt;
}

GroupState survive(const UncleanRecovery& rescue, const GroupState& state, History history) {
    const LeaderEpoch own = std::max(state.ballot.term, history.end().term);
    const LeaderEpoch term =
        std::max(rescue.term, own + (own.value < kRecoveryTermMax ? kRecoveryTermGap : 1));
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
    for (const Epoch& epoch : epochs.last(std::min(epochs.size(), kEpochsToldMax))) {
        report.epochs.push_back({epoch.term, epoch.start});
    }
    return report;
}

Diagnosis diagnose(std::span<const ReplicaReport> reports, RecoveryId current) {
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
        // A leader that sent no report but is in contact with its followers may still be
        // committing.
        if (report.may_commit || !is_leader_heard) return {.survivor = &best};
        has_leader = has_leader || report.leader == report.node;
    }
    const bool may_elect = in_each_set(
        best.configuration, reports, may_vote,
        [](const Voters& voters, auto count) { return count >= voters.election_quorum(); });
    const bool may_commit =
        in_each_set(best.configuration, reports, is_current,
                    [](const Voters& voters, auto count) { return count >= voters.write_quorum; });
    return {.needs_recovery = !(may_elect || has_leader) || !may_commit,
            .may_lose = !may_elect,
            .survivor = &best};
}

std::optional<UncleanRecovery> plan_recovery(RecoveryId id, const ReplicaReport& survivor,
                                             std::span<const ReplicaReport> reports,
                                             LeaderEpoch known) {
    DLOG_ASSERT(id != RecoveryId{} && !survivor.epochs.empty(), id);
    for (const ReplicaReport& report : reports) known = std::max(known, report.term);
    if (known.value >= kRecoveryTermMax) return std::nullopt;
    // A round number lets operators recognize the epochs that an unclean recovery started.
    const std::int32_t term = (std::max(known.value, 0) / kRecoveryTermGap + 2) * kRecoveryTermGap;
    DLOG_ASSERT(term - kRecoveryTermGap >= known.value, term, known);
    return UncleanRecovery{.id = id,
                           .previous = survivor.rescue,
                           .survivor = survivor.node,
                           .term = LeaderEpoch(term),
                           .epochs = survivor.epochs,
                           .end = survivor.end};
}

Adoption adopt(const UncleanRecovery& rescue, const GroupState& state, History history,
               const Adopter& adopter) {
    DLOG_ASSERT(state.rescue != rescue.id, rescue.id);
    const Offset start = history.start().end;
    const Offset end = history.end().end;
    if (rescue.id != RecoveryId{} && adopter.self == rescue.survivor) {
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
    // Equal positions imply equal logs only under the same recovery id (§3.5).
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
