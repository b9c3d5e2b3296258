#include "client/snapshot.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/result.h"

namespace dlog::client {

namespace {

/// The broker waits this long for leaders and coordinators, and then names the unavailable one.
constexpr Duration kCutsWaitMax = seconds(2);
/// A broker that takes this much longer may be down, so the request goes to another.
constexpr Duration kCutsResponseMargin = seconds(5);

protocol::ListRangesRequest cuts_request(const TopicSizes& topics,
                                         const std::optional<Snapshot>& snapshot) {
    protocol::ListRangesRequest request;
    request.wants_cuts = true;
    if (snapshot) {
        request.snapshot_time = snapshot->time.value;
        request.unpolled_nodes = snapshot->unpolled_nodes;
    }
    for (const auto& [name, count] : topics) {
        auto& topic = request.topics.emplace_back();
        topic.name = name;
        for (std::int32_t i = 0; i < count; ++i) topic.partitions.push_back({.partition_index = i});
    }
    return request;
}

/// Kafka's descriptions of these codes are about something else, so the error has only `message`.
Error snapshot_error(protocol::ErrorCode code, std::string message) {
    return {.kind = ErrorKind::kRefused, .code = code, .detail = std::move(message)};
}

bool needs_new_snapshot(protocol::ErrorCode code) {
    return code == kSnapshotInGap || code == kSnapshotNotCovered;
}

port::Task<Result<Cuts>> request_cuts(Cluster& cluster, protocol::ListRangesRequest request,
                                      std::optional<NodeId> broker, Instant deadline) {
    auto connect = broker ? cluster.connection_to(*broker) : cluster.any_connection();
    DLOG_CO_TRY_ASSIGN(const ConnectionPtr connection, co_await std::move(connect));
    Cuts cuts;
    for (const auto& topic : request.topics)
        cuts.ranges[topic.name].resize(topic.partitions.size());
    const Instant now = cluster.ports().clock.now();
    const Duration wait = std::min(kCutsWaitMax, Duration{(deadline - now).ns / 2});
    request.timeout_ms = wire_ms(wait, 0);
    const Instant until = std::min(deadline, now + wait + kCutsResponseMargin);
    DLOG_CO_TRY_ASSIGN(auto response,
                       co_await connection->call(std::move(request), {.deadline = until}));
    if (needs_new_snapshot(response->error_code)) {
        co_return unexpected(snapshot_error(response->error_code, response->error_message));
    }
    if (response->error_code != protocol::ErrorCode::kNone) {
        co_return unexpected(broker_error(response->error_code, response->error_message));
    }
    DLOG_CO_TRY(take_ranges(cuts.ranges, response.message));
    const auto is_missing = [](const RangeResponse& cut) { return cut.end < 0; };
    const bool is_incomplete = std::ranges::any_of(cuts.ranges, [&](const auto& topic) {
        return std::ranges::any_of(topic.second, is_missing);
    });
    if (!is_hybrid_time(response->snapshot_time) || response->snapshot_time == 0 || is_incomplete) {
        co_return unexpected(Error{.kind = ErrorKind::kBadResponse, .detail = "ListRanges"});
    }
    cuts.snapshot = {.time = HybridTime(response->snapshot_time),
                     .unpolled_nodes = std::move(response->unpolled_nodes)};
    cuts.wall_time = Timestamp{response->wall_time_ms};
    co_return cuts;
}

}  // namespace

port::Task<Result<Cuts>> list_cuts(Cluster& cluster, TopicSizes topics,
                                   std::optional<Snapshot> snapshot, Instant deadline) {
    Backoff backoff;
    std::optional<NodeId> broker;
    for (int tries = 1;; ++tries) {
        auto cuts =
            co_await request_cuts(cluster, cuts_request(topics, snapshot), broker, deadline);
        if (cuts && snapshot && cuts->snapshot.time != snapshot->time) {
            co_return unexpected(snapshot_error(
                kSnapshotNotCovered, "no reachable node's clock has reached the snapshot"));
        }
        if (cuts) co_return cuts;
        const bool takes_another = !snapshot && needs_new_snapshot(cuts.error().code);
        if (!takes_another && !cuts.error().is_retriable()) co_return cuts;
        // A partition that was just added may be unknown for a moment.
        const bool is_absent = cuts.error().code == protocol::ErrorCode::kUnknownTopicOrPartition;
        if (is_absent && tries >= cluster.config().unknown_topic_tries) co_return cuts;
        if (!co_await cluster.pause(backoff, deadline)) co_return cuts;
        // The broker may be cut off from the rest of the cluster.
        const std::vector<NodeId> brokers = cluster.known_brokers();
        broker.reset();
        if ((takes_another || cuts.error().kind == ErrorKind::kBroker) && !brokers.empty()) {
            broker = brokers[cluster.random().below(brokers.size())];
        }
    }
}

CutFilter filter_of(const RangeResponse& cut) {
    CutFilter filter{.end = Offset(cut.end)};
    for (const auto& one : cut.excluded) {
        filter.excluded.push_back({Offset(one.first_offset), ProducerId(one.producer_id)});
    }
    return filter;
}

bool has_cuts(const Connection& connection) {
    return connection.version_of<protocol::ListRangesRequest>().has_value();
}

}  // namespace dlog::client
