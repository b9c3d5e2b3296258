/// ElectLeaders: a preferred election transfers leadership to the preferred replica (KIP-183). An
/// unclean election recovers a partition that lost its quorum from the remaining replicas
/// (KIP-460).
#include <utility>
#include <vector>

#include "control/leadership_transfer.h"
#include "control/unclean_recovery.h"
#include "kafka/api_table.h"
#include "kafka/authorization.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "node/core.h"
#include "protocol/messages/elect_leaders.h"

namespace dlog::kafka {

namespace {

using protocol::ElectLeadersRequest;
using protocol::ElectLeadersResponse;
using protocol::ErrorCode;

constexpr std::int8_t kPreferred = 0;
constexpr std::int8_t kUnclean = 1;

struct ElectionTarget {
    const node::TopicView* topic = nullptr;
    std::int32_t partition = 0;
};

std::string text_of(ErrorCode code) {
    switch (code) {
        case ErrorCode::kNone:
            return {};
        case ErrorCode::kUnknownTopicOrPartition:
            return "There is no such partition.";
        case ErrorCode::kElectionNotNeeded:
            return "The preferred replica is already the leader.";
        case ErrorCode::kPreferredLeaderNotAvailable:
            return "The preferred leader is not in sync.";
        case ErrorCode::kEligibleLeadersNotAvailable:
            return "Too few replicas are alive; a leader will be elected once enough return.";
        default:
            return "The leadership transfer to the preferred replica timed out.";
    }
}

/// Returns all partitions if the request names none.
std::vector<ElectionTarget> election_targets(const node::MetadataSnapshot& view,
                                             const ElectLeadersRequest& body,
                                             ElectLeadersResponse& response) {
    std::vector<ElectionTarget> asked;
    if (!body.topic_partitions) {
        for (const auto& [name, state] : view.state().topics()) {
            const node::TopicView* const topic = view.find(state->id);
            if (topic->is_hidden()) continue;
            for (std::int32_t i = 0; i < topic->partition_count(); ++i) asked.push_back({topic, i});
        }
        return asked;
    }
    for (const auto& named : *body.topic_partitions) {
        const node::TopicView* const topic = view.find(named.topic);
        for (const std::int32_t partition : named.partitions) {
            if (topic != nullptr && topic->has(partition)) {
                asked.push_back({topic, partition});
                continue;
            }
            auto& answer = response.replica_election_results.emplace_back();
            answer.topic = named.topic;
            answer.partition_result.push_back(
                {.partition_id = partition,
                 .error_code = ErrorCode::kUnknownTopicOrPartition,
                 .error_message = text_of(ErrorCode::kUnknownTopicOrPartition)});
        }
    }
    return asked;
}

port::Task<ElectLeadersResponse> elect_unclean(node::Core* core, const ElectLeadersRequest* body) {
    control::RecoveryRequest wanted;
    if (body->topic_partitions) {
        wanted.partitions.emplace();
        for (const auto& named : *body->topic_partitions) {
            for (const std::int32_t partition : named.partitions) {
                wanted.partitions->push_back({.topic = named.topic, .number = partition});
            }
        }
    }
    const auto reply = co_await control::rescue_partitions(*core, std::move(wanted));
    ElectLeadersResponse response;
    if (!reply) {
        response.error_code = reply.error().code;
        co_return response;
    }
    for (const control::RecoveryOutcome& outcome : *reply) {
        auto& results = response.replica_election_results;
        if (results.empty() || results.back().topic != outcome.topic) {
            results.emplace_back().topic = outcome.topic;
        }
        auto& answer = results.back().partition_result.emplace_back();
        answer.partition_id = outcome.partition;
        answer.error_code = outcome.rejection.code;
        if (answer.error_code != ErrorCode::kNone) answer.error_message = outcome.rejection.message;
    }
    co_return response;
}

}  // namespace

bool is_unclean_election(const Request& request) {
    // From version 1 on, the election type is the first byte of the body.
    return request.api->key == static_cast<std::int16_t>(protocol::ApiKey::kElectLeaders) &&
           request.version >= 1 && !request.body.empty() && request.body.front() == kUnclean;
}

port::Task<Response> handle_elect_leaders(Request request) {
    node::Core& core = *request.core;
    const auto body = decode_request<ElectLeadersRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    if (!may_use_cluster(request)) {
        co_return reject_all<protocol::ElectLeadersResponse>(
            request, protocol::ErrorCode::kClusterAuthorizationFailed);
    }
    ElectLeadersResponse response;
    if (body->election_type == kUnclean) {
        response = co_await elect_unclean(&core, &*body);
        co_return respond(request, response);
    }
    if (body->election_type != kPreferred) {
        response.error_code = ErrorCode::kInvalidRequest;
        co_return respond(request, response);
    }
    const node::MetadataPtr view = core.view;
    const std::vector<ElectionTarget> asked = election_targets(*view, *body, response);
    std::vector<control::WantedLeader> wanted;
    for (const ElectionTarget& one : asked) {
        wanted.push_back(
            {.group = {.topic = one.topic->topic->id, .partition = PartitionId(one.partition)},
             .leader = one.topic->partition(one.partition).preferred_leader()});
    }
    const Instant deadline = core.ports.clock.now() + milliseconds(std::max(0, body->timeout_ms));
    const std::vector<ErrorCode> codes =
        co_await control::transfer_leaders(core, std::move(wanted), deadline);
    for (std::size_t i = 0; i < asked.size(); ++i) {
        const bool is_named = body->topic_partitions.has_value();
        if (codes[i] == ErrorCode::kElectionNotNeeded && !is_named) continue;
        const std::string& name = asked[i].topic->topic->name;
        auto& results = response.replica_election_results;
        if (results.empty() || results.back().topic != name) results.emplace_back().topic = name;
        auto& answer = results.back().partition_result.emplace_back();
        answer.partition_id = asked[i].partition;
        answer.error_code = codes[i];
        if (codes[i] != ErrorCode::kNone) answer.error_message = text_of(codes[i]);
    }
    co_return respond(request, response);
}

}  // namespace dlog::kafka
