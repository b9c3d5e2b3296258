#include "client/proofs.h"

#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/system_topics.h"
#include "client/admin/admin.h"
#include "client/partition_text.h"
#include "port/clock.h"
#include "protocol/messages/prove_record.h"

namespace dlog::client {

using protocol::ErrorCode;

namespace {

template <class Request>
using ResponseTo = RawResponse<typename Request::Response>;

template <class Request>
port::Task<Result<ResponseTo<Request>>> ask_leader(Cluster* cluster, TopicInfoPtr topic,
                                                   Request request, Instant deadline) {
    const std::string place = partition_text(topic->name, request.partition);
    if (request.partition < 0 ||
        std::cmp_greater_equal(request.partition, topic->partitions.size())) {
        co_return refused("there is no " + place);
    }
    const NodeId leader = topic->partitions[static_cast<std::size_t>(request.partition)].leader;
    if (leader.value < 0) {
        co_return unexpected(broker_error(ErrorCode::kLeaderNotAvailable, place));
    }
    DLOG_CO_TRY_ASSIGN(const auto connection,
                       co_await cluster->connection_to(leader, Lane::kWaits));
    co_return co_await connection->call(std::move(request), {.deadline = deadline});
}

/// Converts an error code in the response to an `Error`.
template <class Response>
Result<RawResponse<Response>> check(Result<RawResponse<Response>> answer,
                                    const std::string& place) {
    if (!answer || (*answer)->error_code == ErrorCode::kNone) return answer;
    const Response& response = answer->message;
    if (response.error_code == ErrorCode::kInvalidRequest) {
        return refused(response.error_message.value_or(place));
    }
    return unexpected(broker_error(response.error_code, place));
}

/// Sends the request to the partition leader, and retries until the deadline. Clients do not know
/// the leader of the metadata log, so any node forwards requests for it.
template <class Request>
port::Task<Result<ResponseTo<Request>>> ask_for_proof(Cluster* cluster, Request request,
                                                      Instant deadline) {
    Backoff backoff;
    const std::string place = partition_text(request.topic, request.partition);
    const bool is_topic = request.topic != kMetadataTopicName;
    while (true) {
        TopicInfoPtr info;
        if (is_topic) {
            DLOG_CO_TRY_ASSIGN(info, co_await cluster->topic(request.topic, false, deadline));
        }
        request.timeout_ms = wire_ms(deadline - cluster->ports().clock.now());
        auto answer = check(is_topic ? co_await ask_leader(cluster, info, request, deadline)
                                     : co_await cluster->call_any(request, deadline),
                            place);
        if (answer || !answer.error().is_retriable()) co_return answer;
        cluster->forget_topic(request.topic);
        if (!co_await cluster->pause(backoff, deadline)) co_return answer;
    }
}

}  // namespace

port::Task<Result<std::string>> prove_record(Cluster& cluster, std::string topic,
                                             std::int32_t partition, Offset offset,
                                             Instant deadline) {
    protocol::ProveRecordRequest request{
        .topic = std::move(topic), .partition = partition, .offset = offset.value};
    DLOG_CO_TRY_ASSIGN(const auto answer,
                       co_await ask_for_proof(&cluster, std::move(request), deadline));
    co_return std::string(as_text(answer->receipt));
}

port::Task<Result<RawResponse<protocol::ProveLeavesResponse>>> prove_leaves(
    Cluster& cluster, std::string topic, std::int32_t partition, Offset offset,
    std::int64_t known_size, Instant deadline) {
    return ask_for_proof(&cluster,
                         protocol::ProveLeavesRequest{.topic = std::move(topic),
                                                      .partition = partition,
                                                      .offset = offset.value,
                                                      .known_size = known_size},
                         deadline);
}

port::Task<Result<bool>> make_notary(Cluster& cluster, std::string topic, Instant deadline) {
    std::vector<NewTopic> wanted;
    wanted.push_back({.name = std::move(topic),
                      .partition_count = 1,
                      .configs = {{"verification", "true"}, {"retention.ms", "-1"}}});
    DLOG_CO_TRY_ASSIGN(const auto outcomes,
                       co_await create_topics(cluster, std::move(wanted), deadline));
    const auto& made = outcomes.at(0).result;
    if (made) co_return true;
    if (made.error().code != ErrorCode::kTopicAlreadyExists) co_return unexpected(made.error());
    co_return false;
}

}  // namespace dlog::client
