#include "client/coordination/requests.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/key_partition.h"
#include "base/result.h"
#include "client/admin/admin.h"
#include "port/clock.h"
#include "protocol/messages/generate_ids.h"
#include "protocol/messages/update_lease.h"
#include "schema/lease_table.h"

namespace dlog::client {

using primitives::Operation;
using protocol::ErrorCode;

namespace {

/// A leader that does not respond in this time may have been replaced.
constexpr Duration kLeaseAttemptTimeout = seconds(3);
constexpr RetryPolicy kLeaseRetry{milliseconds(4), milliseconds(250)};

template <class T, class Response>
Decided<T> decision_in(const Response& response, T value, const std::string& subject) {
    if (response.error_code == ErrorCode::kNone) return primitives::Result<T>(std::move(value));
    if (response.error_kind == 0) return unexpected(broker_error(response.error_code, subject));
    return primitives::Result<T>(
        primitives::fail(static_cast<primitives::ErrorKind>(response.error_kind),
                         response.error_message.value_or(subject)));
}

port::Task<Decided<std::int64_t>> request_ids(Cluster* cluster, NodeId node,
                                              protocol::GenerateIdsRequest request,
                                              Instant deadline) {
    DLOG_CO_TRY_ASSIGN(
        const auto connection,
        co_await (node.value < 0 ? cluster->any_connection() : cluster->connection_to(node)));
    DLOG_CO_TRY_ASSIGN(const auto response,
                       co_await connection->call(request, {.deadline = deadline}));
    if (response->first < 0)
        co_return unexpected(Error{.kind = ErrorKind::kBadResponse, .detail = "GenerateIds"});
    co_return decision_in(response.message, response->first, "ids and timestamps");
}

port::Task<Decided<GrantedLease>> request_lease(Cluster* cluster,
                                                const protocol::UpdateLeaseRequest* request,
                                                Instant deadline) {
    const std::string subject = "lease table " + request->table;
    DLOG_CO_TRY_ASSIGN(const auto info, co_await cluster->topic(request->table, false, deadline));
    const auto count = static_cast<std::int32_t>(info->partitions.size());
    const auto partition = partition_for_key(as_bytes(request->name), count);
    const NodeId leader = info->partitions[static_cast<std::size_t>(partition)].leader;
    if (leader.value < 0)
        co_return unexpected(broker_error(ErrorCode::kLeaderNotAvailable, subject));
    DLOG_CO_TRY_ASSIGN(const auto connection, co_await cluster->connection_to(leader));
    const Instant sent = cluster->ports().clock.now();
    DLOG_CO_TRY_ASSIGN(
        auto response,
        co_await connection->call(*request,
                                  {.deadline = std::min(deadline, sent + kLeaseAttemptTimeout)}));
    const Duration ttl = milliseconds(response->ttl_ms);
    GrantedLease lease{{.holder = std::move(response->holder),
                        .value = std::move(response->value),
                        .token = response->token,
                        .ttl = ttl,
                        .remaining = milliseconds(response->remaining_ms)},
                       primitives::valid_until(sent, ttl)};
    co_return decision_in(response.message, std::move(lease), subject);
}

}  // namespace

port::Task<Decided<std::int64_t>> generate_ids(Cluster& cluster, primitives::Series series,
                                               std::int64_t count, std::int64_t after,
                                               Instant deadline, NodeId node) {
    if (auto valid = primitives::check_count(count); !valid)
        co_return primitives::Result<std::int64_t>(std::unexpect, std::move(valid).error());
    const protocol::GenerateIdsRequest request{.kind = static_cast<std::int8_t>(series),
                                               .count = static_cast<std::int32_t>(count),
                                               .after = after};
    const auto send = [&] { return request_ids(&cluster, node, request, deadline); };
    co_return co_await retry(cluster, deadline, send);
}

port::Task<Result<bool>> create_lease_table(Cluster& cluster, std::string table,
                                            std::int32_t partitions, Instant deadline) {
    std::vector<NewTopic> wanted;
    // A new leader replays the whole log, so it is compacted early.
    wanted.push_back({.name = std::move(table),
                      .partition_count = partitions,
                      .configs = {{std::string(schema::kLeaseTableSetting), "true"},
                                  {"schema", std::string(schema::kLeaseColumns)},
                                  {"model", "table"},
                                  {"cleanup.policy", "compact"},
                                  {"write.caching", "false"},
                                  {"unclean.leader.election.enable", "false"},
                                  {"segment.bytes", "8388608"},
                                  {"delete.retention.ms", "600000"}}});
    DLOG_CO_TRY_ASSIGN(const auto outcomes,
                       co_await create_topics(cluster, std::move(wanted), deadline));
    const auto& created = outcomes.at(0).result;
    if (created || created.error().code == ErrorCode::kTopicAlreadyExists)
        co_return created.has_value();
    co_return unexpected(created.error());
}

port::Task<Decided<GrantedLease>> update_lease(Cluster& cluster, std::string table,
                                               primitives::LeaseRequest request, Instant deadline,
                                               bool may_create) {
    if (auto valid = primitives::check_request(request); !valid)
        co_return primitives::Result<GrantedLease>(std::unexpect, std::move(valid).error());
    const Operation operation = request.operation;
    const protocol::UpdateLeaseRequest message{
        .table = std::move(table),
        .operation = static_cast<std::int8_t>(operation),
        .name = std::move(request.name),
        .holder = std::move(request.holder),
        .value = std::move(request.value),
        .token = request.token,
        .ttl_ms = static_cast<std::int32_t>(request.ttl.ms())};
    Backoff backoff;
    bool has_created = false;
    for (bool is_retry = false;; is_retry = true) {
        auto lease = co_await request_lease(&cluster, &message, deadline);
        // An earlier attempt may have released the lease.
        if (is_retry && operation == Operation::kRelease && lease && !*lease &&
            lease->error().kind == primitives::ErrorKind::kLeaseExpired)
            co_return primitives::Result<GrantedLease>();
        if (lease || !lease.error().is_retriable()) co_return lease;
        // A stale leader's error is retried, but not that of the metadata lookup.
        const bool is_missing = lease.error().code == ErrorCode::kUnknownTopicOrPartition &&
                                cluster.known_topic(message.table) == nullptr;
        cluster.forget_topic(message.table);
        // Another node may not know a new table yet.
        if (is_missing && !has_created) {
            if (operation == Operation::kDescribe) co_return primitives::Result<GrantedLease>();
            if (operation != Operation::kAcquire || !may_create) co_return lease;
            has_created = true;
            DLOG_CO_TRY(co_await create_lease_table(cluster, message.table, 1, deadline));
        } else if (!co_await cluster.pause(backoff, deadline)) {
            co_return lease;
        }
    }
}

port::Task<Decided<GrantedLease>> await_lease(Cluster& cluster, std::string table,
                                              primitives::LeaseRequest request,
                                              Instant wait_until) {
    for (Backoff backoff;;) {
        auto lease = co_await update_lease(cluster, table, request, cluster.default_deadline());
        if (!lease || *lease || lease->error().kind != primitives::ErrorKind::kLeaseHeld)
            co_return lease;
        const Duration left = wait_until - cluster.ports().clock.now();
        const Duration span = with_jitter(backoff.next(kLeaseRetry), cluster.random());
        if (left <= Duration{} || !co_await cluster.wait(std::min(span, left), kNever))
            co_return lease;
    }
}

std::string unique_holder(Cluster& cluster, std::string_view prefix) {
    return std::string(prefix) + '-' + std::to_string(cluster.random().next());
}

}  // namespace dlog::client
