/// Tests the pure decisions: coverage and the outcome of a push.
#include <doctest/doctest.h>

#include <vector>

#include "snapshots/coverage.h"
#include "snapshots/push.h"

namespace dlog::snapshots {
namespace {

consensus::raft::Epoch epoch_at(std::int64_t start, const std::vector<std::int32_t>& ids,
                                std::size_t write_quorum = 0) {
    std::vector<NodeId> nodes;
    for (const std::int32_t id : ids) nodes.emplace_back(id);
    return {.start = Offset(start),
            .configuration = consensus::make_configuration(nodes, write_quorum)};
}

TEST_CASE("a poll covers a log if it has an election quorum of its voters") {
    const std::vector majority{epoch_at(0, {1, 2, 3})};
    CHECK(has_polled_quorums(majority, Offset(5), std::vector{3, 4}));
    CHECK_FALSE(has_polled_quorums(majority, Offset(5), std::vector{2, 3}));
    CHECK_FALSE(
        has_polled_quorums(std::vector{epoch_at(0, {1, 2, 3}, 1)}, Offset(5), std::vector{3}));
    CHECK(has_polled_quorums(std::vector{epoch_at(0, {1, 2, 3}, 3)}, Offset(5), std::vector{2, 3}));
}

TEST_CASE("earlier voters count if they may have committed a batch beyond the cut") {
    const std::vector moved{epoch_at(0, {4}), epoch_at(10, {1, 2, 3})};
    CHECK_FALSE(has_polled_quorums(moved, Offset(9), std::vector{4}));
    CHECK(has_polled_quorums(moved, Offset(10), std::vector{4}));
}

/// Returns the fate of producer 7 at the time 100, in a cluster with two coordinators.
Fate fate_among(const std::vector<PushReply::PushedCoordinator>& responses,
                std::optional<PartitionId> coordinator = {}) {
    PushResults results;
    for (const auto& one : responses) results[one.partition] = one;
    PushedProducer producer{.id = ProducerId(7), .coordinator = coordinator};
    return fate_of(producer, results, 2, HybridTime(100));
}

TEST_CASE("a reader waits only for a commit up to its snapshot") {
    CHECK(fate_among({{1, true, {{7, 100}}}}) == Fate::kCommitted);
    CHECK(fate_among({{1, true, {{7, 0}}}}) == Fate::kCommitted);
    CHECK(fate_among({{1, true, {{7, 101}}}}) == Fate::kSettled);
    CHECK(fate_among({{1, true, {{7, -1}}}}) == Fate::kSettled);
    CHECK(fate_among({{1, false, {{7, 101}}}}) == Fate::kNotCovered);
}

TEST_CASE("a transaction is unknown only once every possible coordinator has responded") {
    CHECK(fate_among({{0, true, {{8, 50}}}}) == Fate::kUnknown);
    CHECK(fate_among({{0, true, {}}, {1, true, {}}}) == Fate::kSettled);
    CHECK(fate_among({{0, true, {}}, {1, false, {}}}) == Fate::kNotCovered);
    CHECK(fate_among({{0, true, {}}}, PartitionId(0)) == Fate::kSettled);
    CHECK(fate_among({{0, true, {}}}, PartitionId(1)) == Fate::kUnknown);
}

}  // namespace
}  // namespace dlog::snapshots
