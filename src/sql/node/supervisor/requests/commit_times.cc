#include "supervisor/requests/commit_times.h"

#include <string>
#include <utility>

#include "base/result.h"
#include "client/cluster.h"
#include "client/partition_text.h"
#include "protocol/messages/read_commit_index.h"
#include "storage/timestamps/commit_page.h"
#include "supervisor/requests/topic_identity.h"

namespace dlog::supervisor {

namespace {

ipc::CommitTimeList times_in(const storage::CommitPage& page, Offset from) {
    ipc::CommitTimeList list;
    if (page.start > from) list.runs.push_back({.end = page.start.value});
    for (const storage::CommitEntry& entry : page.entries) {
        // A copy's timestamp is that of the copying.
        list.runs.push_back(
            {entry.end.value, entry.is_copy ? 0 : entry.latest.value, !entry.is_gap()});
    }
    for (const auto& [producer, first, marker, time] : page.transactions)
        list.transactions.push_back({producer.value, first.value, marker.value, time.value});
    return list;
}

port::Task<client::Result<ipc::CommitTimeList>> request_commit_page(
    client::Cluster* cluster, const ipc::FindCommitTimes* wanted, Instant deadline) {
    DLOG_CO_TRY_ASSIGN(const auto topic, co_await cluster->shape_of(wanted->topic, deadline));
    const std::string place = client::partition_text(topic->name, wanted->partition);
    const auto index = static_cast<std::size_t>(wanted->partition);
    if (index >= topic->partitions.size() || topic->partitions[index].leader.value < 0)
        co_return std::unexpected(
            client::broker_error(protocol::ErrorCode::kLeaderNotAvailable, place));
    DLOG_CO_TRY_ASSIGN(const auto connection,
                       co_await cluster->connection_to(topic->partitions[index].leader));
    protocol::ReadCommitIndexRequest request{
        .topic = topic->name, .partition = wanted->partition, .from = wanted->from};
    DLOG_CO_TRY_ASSIGN(const auto response,
                       co_await connection->call(std::move(request), {.deadline = deadline}));
    if (response->error_code != protocol::ErrorCode::kNone)
        co_return std::unexpected(client::broker_error(response->error_code, place));
    ByteView bytes = response->page;
    const auto page = storage::take_page(bytes);
    if (page) co_return times_in(*page, Offset(wanted->from));
    co_return std::unexpected(
        client::Error{.kind = client::ErrorKind::kBadResponse, .detail = "ReadCommitIndex"});
}

}  // namespace

port::Task<contract::Result<ipc::CommitTimeList>> find_commit_times(NodeLog* log,
                                                                    ipc::FindCommitTimes request) {
    DLOG_CO_TRY_ASSIGN(request.topic, present_name(log->core(), request.topic, request.topic_id));
    DLOG_CO_TRY(log->check_read(request.topic));
    InternalClient& client = log->client();
    const port::Gate::Hold hold = client.users().enter();
    const EndAtInterrupt watch(client);
    client::Cluster& cluster = client.cluster();
    const Instant deadline = cluster.default_deadline();
    for (Backoff backoff;;) {
        auto times = co_await request_commit_page(&cluster, &request, deadline);
        if (times) co_return *std::move(times);
        cluster.forget_topic(request.topic);
        if (!times.error().is_retriable() || !co_await cluster.pause(backoff, deadline))
            co_return std::unexpected(client.error_of(times.error()));
    }
}

}  // namespace dlog::supervisor
