#include "supervisor/requests/find_ranges.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "node/expected_definition.h"
#include "snapshots/cuts.h"
#include "supervisor/errors.h"
#include "supervisor/requests/topic_identity.h"
#include "supervisor/requests/untimed_ranges.h"

namespace dlog::supervisor {

namespace {

/// How long a statement waits for the leaders of its partitions.
constexpr Duration kCutsTimeout = seconds(30);
/// Far more than a cluster has. Each RPC repeats the list, which a statement can supply.
constexpr std::size_t kSnapshotNodesMax = 1024;

std::int64_t version_in(const ipc::FindRanges& request, std::size_t index) {
    return index < request.versions.size() ? request.versions[index] : contract::kAnyVersion;
}

/// Fails unless the user may read the topics, and they are still those that the engine knows.
contract::Result<std::vector<const node::TopicView*>> requested_topics(
    const NodeLog& log, const ipc::FindRanges& request) {
    std::vector<const node::TopicView*> topics;
    std::set<std::string_view> names;
    for (const std::string& name : request.topics) {
        // A short request could otherwise make the node cut millions of partitions.
        if (!names.insert(name).second) {
            return contract::fail(sqlstate::kProgramLimitExceeded,
                                  "the SQL engine has requested a topic's ranges more than once");
        }
        DLOG_TRY(log.check_read(name));
        const std::size_t index = topics.size();
        const bool is_rebound = !request.versions.empty();
        if (!is_rebound && log.core().view->find(std::string_view(name)) == nullptr) {
            return std::unexpected(no_such_topic(name));
        }
        if (index >= request.ids.size()) return std::unexpected(was_dropped(name));
        DLOG_TRY_ASSIGN(
            const node::TopicView* const topic,
            find_expected(log.core(), name, request.ids[index], version_in(request, index)));
        if (request.partition >= topic->partition_count())
            return std::unexpected(was_dropped(name));
        topics.push_back(topic);
    }
    return topics;
}

contract::OffsetRange range_of_cut(const snapshots::Cut& cut, NodeId self) {
    contract::OffsetRange range{.first = cut.range.first.value,
                                .end = cut.range.end.value,
                                .record_count = cut.range.record_count,
                                .epoch = cut.range.epoch.value,
                                .is_remote = cut.leader != self,
                                .compacted_end = cut.range.compacted_end.value,
                                .has_commit_times = cut.has_commit_times};
    std::vector<contract::ExcludedTransaction> excluded;
    for (const auto& one : cut.excluded) {
        excluded.push_back({.first = one.first_offset.value, .producer = one.producer_id.value});
    }
    range.excluded = contract::ExcludedTransactions(std::move(excluded));
    return range;
}

contract::Error cuts_error(const NodeLog& log, snapshots::Error error) {
    if (*log.interruption()) {
        return {.sqlstate = sqlstate::kQueryCanceled,
                .message = "canceling statement due to user request",
                .detail = "It was waiting to retry after: " + error.message};
    }
    if (error.code == snapshots::kInGap) {
        return {.sqlstate = sqlstate::kSnapshotTooOld,
                .message = std::move(error.message),
                .hint =
                    "Other partitions may have lost a longer period. For an approximate state "
                    "at that time, SET time_travel_by = record_time."};
    }
    if (error.code == kMirrorTooOld) {
        return {.sqlstate = sqlstate::kSnapshotTooOld,
                .message = "snapshot too old: " + error.message,
                .hint =
                    "A mirror's history ends at its last DDL or restart. Run the transaction "
                    "again. For an approximate earlier state, SET time_travel_by = record_time."};
    }
    if (error.code == kMirrorUnavailable) {
        return {.sqlstate = sqlstate::kCannotConnectNow,
                .message = std::move(error.message),
                .hint =
                    "Run dlog mirror until it has caught up, as a user with "
                    "privileges on the topics __mirror.*, or fail over."};
    }
    if (error.code == kMirrorsDiffer) {
        return {.sqlstate = sqlstate::kObjectNotInPrerequisiteState,
                .message = std::move(error.message),
                .hint =
                    "Different mirrors copy them, or one of them has stopped: see dlog mirror "
                    "status. Each can be read in a transaction of its own."};
    }
    if (error.code == snapshots::kNotCovered) {
        return {.sqlstate = sqlstate::kSerializationFailure,
                .message = "could not serialize access: " + error.message,
                .hint = "Run the transaction again."};
    }
    if (error.code == protocol::ErrorCode::kUnknownTopicOrPartition) {
        return {.sqlstate = sqlstate::kUndefinedTable, .message = std::move(error.message)};
    }
    const bool lacks_coordinator = error.code == protocol::ErrorCode::kCoordinatorNotAvailable;
    return {.sqlstate = sqlstate::kCannotConnectNow,
            .message = "cannot take a snapshot: " + error.message,
            .hint = lacks_coordinator
                        ? "A partition of __transaction_state has no leader: see dlog cluster "
                          "status. If its replicas are lost, use dlog txn abort --start-offset."
                        : "See dlog cluster status."};
}

}  // namespace

port::Task<contract::Result<contract::SnapshotRanges>> find_ranges(NodeLog* log,
                                                                   const ipc::FindRanges* request) {
    if (request->unpolled_nodes.size() > kSnapshotNodesMax) {
        co_return contract::fail(sqlstate::kProgramLimitExceeded,
                                 "the snapshot names too many unreachable nodes");
    }
    node::Core& core = log->core();
    // The topics point into this metadata.
    const node::MetadataPtr view = core.view;
    DLOG_CO_TRY_ASSIGN(const auto topics, requested_topics(*log, *request));
    const auto is_requested = [request](std::int32_t partition) {
        return request->partition < 0 || request->partition == partition;
    };
    snapshots::CutsRequest wanted{.deadline = core.ports.clock.now() + kCutsTimeout,
                                  .is_cancelled = [log] { return log->interruption()->load(); }};
    if (wanted.is_cancelled()) co_return std::unexpected(statement_cancelled());
    for (std::size_t index = 0; index < topics.size(); ++index) {
        for (std::int32_t i = 0; i < topics[index]->partition_count(); ++i) {
            if (!is_requested(i)) continue;
            wanted.partitions.push_back(
                {topics[index]->topic->id, PartitionId(i), version_in(*request, index)});
        }
    }
    if (request->snapshot_time >= 0) {
        wanted.snapshot = {
            .time = HybridTime(std::min(request->snapshot_time, kHybridTimeMax.value - 1)),
            .unpolled_nodes = request->unpolled_nodes};
    }
    const std::size_t count = wanted.partitions.size();
    auto found =
        co_await log->mirror_cuts().find(&core, std::move(wanted), request->needs_snapshot);
    if (!found) {
        const bool is_outdated = found.error().code == node::kOutdatedDefinition;
        if (is_outdated) co_await log->await_definitions(request->topics);
        DLOG_CO_TRY(requested_topics(*log, *request));
        if (is_outdated)
            co_return std::unexpected(contract::outdated_definition(request->topics.at(0)));
        co_return std::unexpected(cuts_error(*log, std::move(found).error()));
    }
    DLOG_ASSERT(found->cuts.size() == count, found->cuts.size(), count);
    contract::SnapshotRanges cuts;
    cuts.snapshot = {.time_ns = found->snapshot.time.value,
                     .unpolled_nodes = std::move(found->snapshot.unpolled_nodes)};
    auto next = found->cuts.begin();
    for (const node::TopicView* const topic : topics) {
        auto& ranges = cuts.ranges.emplace_back();
        for (std::int32_t i = 0; i < topic->partition_count(); ++i) {
            ranges.push_back(is_requested(i) ? range_of_cut(*next++, core.config.node_id)
                                             : contract::OffsetRange());
        }
    }
    co_return cuts;
}

port::Task<contract::Result<contract::SnapshotRanges>> find_background_ranges(
    NodeLog* log, const ipc::FindRanges* request) {
    const node::MetadataPtr view = log->core().view;
    if (request->needs_snapshot) co_return co_await find_ranges(log, request);
    DLOG_CO_TRY_ASSIGN(const auto topics, requested_topics(*log, *request));
    co_return co_await find_untimed_ranges(log, topics, request->partition);
}

}  // namespace dlog::supervisor
