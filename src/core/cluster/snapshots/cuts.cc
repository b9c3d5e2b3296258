#include "snapshots/cuts.h"

#include <algorithm>
#include <map>
#include <utility>

#include "coordination/runtime/transaction_calls.h"
#include "node/core.h"
#include "node/expected_definition.h"
#include "partition/hybrid_clock.h"
#include "port/run_all.h"
#include "snapshots/leader_cuts.h"
#include "snapshots/node_call.h"
#include "snapshots/snapshots.h"

namespace dlog::snapshots {

using port::Task;
using protocol::ErrorCode;

namespace {

constexpr RetryPolicy kCutRetry{milliseconds(5), milliseconds(100)};

/// The outcome for each requested partition. An error means that it has no cut yet.
using CutResults = std::vector<Result<Cut>>;

Task<void> cut_share(node::Core* home, NodeId leader, const CutsRequest* request,
                     std::vector<std::size_t> positions, CutResults* results) {
    std::vector<PartitionRef> partitions;
    for (const std::size_t position : positions) {
        partitions.push_back(request->partitions[position]);
    }
    const Instant deadline = std::min(request->deadline, home->ports.clock.now() + kAttemptTimeout);
    CutResults share =
        co_await cut_at_leader(home, leader, &*request->snapshot, std::move(partitions), deadline);
    for (std::size_t i = 0; i < positions.size(); ++i) {
        (*results)[positions[i]] = std::move(share[i]);
    }
}

/// Makes one attempt for each partition that has no cut yet.
Task<void> cut_missing(node::Core* home, const CutsRequest* request, CutResults* results) {
    std::vector<std::size_t> positions;
    std::vector<coordinators::LogPlace> places;
    for (std::size_t i = 0; i < results->size(); ++i) {
        if ((*results)[i]) continue;
        const PartitionRef& one = request->partitions[i];
        const node::TopicView* const topic = home->view->find(one.topic);
        if (topic == nullptr || !topic->has(one.partition.value)) {
            (*results)[i] = std::unexpected(
                error_in(*home, one, ErrorCode::kUnknownTopicOrPartition, "no longer exists"));
            co_return;
        }
        positions.push_back(i);
        places.push_back({one.topic, one.partition});
    }
    const auto leaders = co_await coordinators::find_leaders(home, std::move(places));
    std::map<NodeId, std::vector<std::size_t>> by_leader;
    for (std::size_t i = 0; i < positions.size(); ++i) {
        if (leaders[i]) {
            by_leader[*leaders[i]].push_back(positions[i]);
            continue;
        }
        (*results)[positions[i]] =
            std::unexpected(error_in(*home, request->partitions[positions[i]],
                                     ErrorCode::kLeaderNotAvailable, "has no leader"));
    }
    std::vector<Task<void>> shares;
    for (auto& [leader, share] : by_leader) {
        shares.push_back(cut_share(home, leader, request, std::move(share), results));
    }
    co_await port::run_all(&home->ports.spawn, std::move(shares));
}

/// The remedies for an error, from the mildest on.
enum class Remedy : std::uint8_t { kRetry, kPreferNewSnapshot, kNewSnapshot, kNone };

Remedy remedy_for(const Error& error) {
    switch (error.code) {
        // A later snapshot may be after the commit, and then needs no coordinator.
        case ErrorCode::kCoordinatorNotAvailable:
            return Remedy::kPreferNewSnapshot;
        case kInGap:
        case kNotCovered:
            return Remedy::kNewSnapshot;
        case node::kOutdatedDefinition:
        case ErrorCode::kUnknownTopicOrPartition:
            return Remedy::kNone;
        default:
            return Remedy::kRetry;
    }
}

/// Returns null if all partitions have their cuts.
const Error* worst_error(const CutResults& results) {
    const Error* worst = nullptr;
    for (const Result<Cut>& result : results) {
        if (result || (worst != nullptr && remedy_for(result.error()) <= remedy_for(*worst))) {
            continue;
        }
        worst = &result.error();
    }
    return worst;
}

}  // namespace

Task<Result<Cuts>> find_cuts(node::Core* home, CutsRequest request) {
    std::optional<Snapshot>& snapshot = request.snapshot;
    // No write has a timestamp below 1.
    if (snapshot) snapshot->time = std::max(snapshot->time, HybridTime(1));
    Snapshots& part = home->part<Snapshots>();
    ++part.counters().snapshots;
    // The time raises the leaders' clocks, so some node's clock must have reached it.
    if (snapshot && snapshot->time > home->shard.hybrid_clock().last()) {
        const Snapshot current = co_await part.poll().take(true);
        if (snapshot->time > current.time) snapshot.reset();
    }
    const bool is_fixed = snapshot.has_value();
    const Result<Cut> missing = std::unexpected(Error{});
    CutResults results(request.partitions.size(), missing);
    for (port::Retry retry = home->retry(kCutRetry);;) {
        if (!snapshot) snapshot = co_await part.poll().take(request.wants_current_time);
        co_await cut_missing(home, &request, &results);
        const Error* const error = worst_error(results);
        if (error == nullptr) break;
        const Remedy remedy = remedy_for(*error);
        const bool is_final = remedy >= (is_fixed ? Remedy::kNewSnapshot : Remedy::kNone) ||
                              (request.is_cancelled && request.is_cancelled());
        if (is_final || !co_await retry.pause_within(request.deadline)) {
            co_return std::unexpected(*error);
        }
        ++part.counters().retries;
        if (is_fixed || remedy == Remedy::kRetry) continue;
        snapshot.reset();
        std::ranges::fill(results, missing);
    }
    Cuts found{.snapshot = *std::move(snapshot)};
    for (Result<Cut>& result : results) found.cuts.push_back(*std::move(result));
    co_return found;
}

}  // namespace dlog::snapshots
