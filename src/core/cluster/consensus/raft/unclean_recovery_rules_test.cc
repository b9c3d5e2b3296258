#include "consensus/raft/unclean_recovery_rules.h"

#include <doctest/doctest.h>

#include <utility>
#include <vector>

namespace dlog::consensus::raft {
namespace {

const NodeId kNodes[] = {NodeId(1), NodeId(2), NodeId(3)};

/// A log with epochs of these terms and starts.
History log_of(const std::vector<std::pair<int, int>>& epochs, int end, std::size_t quorum = 0) {
    std::vector<Epoch> all;
    all.reserve(epochs.size());
    for (const auto& [term, start] : epochs) {
        all.push_back({LeaderEpoch(term), Offset(start), make_configuration(kNodes, quorum)});
    }
    return {std::move(all), Offset(0), Offset(end)};
}

ReplicaReport voter(int node, const History& log) {
    ReplicaReport report = report_of(NodeId(node), {}, log);
    report.may_vote = true;
    return report;
}

TEST_CASE("a group needs a rescue only if it can neither commit nor elect") {
    const History log = log_of({{1, 0}}, 5);
    std::vector reports{voter(1, log), voter(2, log)};
    CHECK(!diagnose(reports, {}).needs_recovery);
    reports[1].may_vote = false;
    CHECK(diagnose(reports, {}).needs_recovery);
    CHECK(diagnose(reports, {}).may_lose);
    // The leader may be cut off from the controller only.
    reports[0].leader = NodeId(3);
    CHECK(!diagnose(reports, {}).needs_recovery);

    const std::vector alone{voter(1, log_of({{1, 0}}, 5, 3))};
    CHECK(diagnose(alone, {}).needs_recovery);
    CHECK(!diagnose(alone, {}).may_lose);
}

TEST_CASE("the replica with the latest log survives, not the one with the longest (Raft §5.4.1)") {
    const std::vector reports{voter(1, log_of({{1, 0}}, 9)), voter(2, log_of({{1, 0}, {2, 4}}, 5))};
    CHECK(diagnose(reports, {}).survivor->node == NodeId(2));
}

TEST_CASE("after a rescue a replica keeps its log only if the survivor has all of it") {
    const std::vector reports{voter(1, log_of({{1, 0}, {2, 4}}, 6))};
    const UncleanRecovery rescue =
        plan_recovery(RecoveryId(7), reports[0], reports, kNoEpoch).value();
    CHECK(rescue.term.value >= kRecoveryTermGap);
    const auto adopt_on = [&](int node, History log, RecoveryId own = {}) {
        return adopt(rescue, {.ballot = {}, .epochs = {}, .rescue = own}, std::move(log),
                     {.self = NodeId(node), .voters = make_configuration(kNodes)});
    };
    const Adoption survivor = adopt_on(1, log_of({{1, 0}, {2, 4}}, 6));
    CHECK(survivor.keeps_log);
    CHECK(survivor.state.epochs.back().configuration.nodes() == std::vector{NodeId(1)});

    const Adoption behind = adopt_on(2, log_of({{1, 0}}, 3));
    CHECK(behind.keeps_log);
    CHECK(behind.state.is_newcomer);
    CHECK(!adopt_on(2, log_of({{1, 0}}, 3), RecoveryId(5)).keeps_log);

    const Adoption ahead = adopt_on(2, log_of({{1, 0}, {2, 4}, {3, 8}}, 10));
    CHECK(!ahead.keeps_log);
    CHECK(ahead.lost_from == Offset(6));
    CHECK(adopt_on(2, log_of({{1, 0}}, 5)).lost_from == Offset(4));
}

}  // namespace
}  // namespace dlog::consensus::raft
