/// FindCoordinator: returns the leader of the partition that stores a group or a transactional id.
#include "protocol/messages/find_coordinator.h"
#include "base/system_topics.h"
#include "coordination/runtime/groups.h"
#include "coordination/runtime/partition_of.h"
#include "coordination/runtime/transactions.h"
#include "kafka/authorization.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "kafka/partition_leaders.h"
#include "kafka/transactional_id.h"
#include "node/core.h"

namespace dlog::kafka {

namespace {

using protocol::ErrorCode;
using protocol::FindCoordinatorResponse;

// The key types of FindCoordinator (KIP-98, KIP-932).
constexpr std::int8_t kGroupKey = 0;
constexpr std::int8_t kTransactionKey = 1;
constexpr std::int16_t kFirstFindCoordinatorBatchVersion = 4;

struct Place {
    ErrorCode code = ErrorCode::kNone;
    std::string message = {};
    NodeId node{-1};
    NodeAddress address = {};
};

/// Creates the internal topic whose partition leaders coordinate keys of this type. Returns kNone,
/// or the error that applies to all keys.
port::Task<Place> ensure_topic(node::Core* core, std::int8_t key_type) {
    if (key_type == kGroupKey) {
        const ErrorCode code = co_await coordinators::ensure_offsets_topic(*core);
        if (code == ErrorCode::kNone) co_return Place{};
        co_return Place{code, "The consumer offsets topic cannot be created."};
    }
    if (key_type == kTransactionKey) {
        const ErrorCode code = co_await coordinators::ensure_transactions_topic(*core);
        if (code == ErrorCode::kNone) co_return Place{};
        if (code == ErrorCode::kUnsupportedVersion) {
            co_return Place{code, "Some nodes of the cluster do not support transactions yet."};
        }
        co_return Place{code, "The transaction state topic cannot be created."};
    }
    co_return Place{ErrorCode::kInvalidRequest,
                    "Only group (0) and transaction (1) coordinators are supported, not key type " +
                        std::to_string(key_type) + "."};
}

Place check_key(const Request& request, std::int8_t key_type, const std::string& key,
                const Place& common) {
    if (common.code != ErrorCode::kNone) return common;
    if (key_type == kTransactionKey) {
        if (may_use_transactional_id(request, key)) return {};
        return {ErrorCode::kTransactionalIdAuthorizationFailed,
                "Transactional Id authorization failed."};
    }
    if (!may_use_group(request, key)) {
        return {ErrorCode::kGroupAuthorizationFailed, "Group authorization failed."};
    }
    if (key.empty()) return {ErrorCode::kInvalidGroupId, "The group id must not be empty."};
    return {};
}

/// Returns the node and address of the key's coordinator.
Place find_place(const Request& request, const node::MetadataSnapshot& view,
                 const node::TopicView* topic, const PartitionLeaders& leaders,
                 const std::string& key) {
    NodeId leader{-1};
    if (request.core->shared.cluster == nullptr) {
        leader = request.core->config.node_id;
    } else if (topic != nullptr) {
        const replicas::Lead* const lead = leaders.find(
            topic->topic->id, coordinators::partition_of(key, topic->partition_count()));
        if (lead != nullptr) leader = lead->leader;
    }
    const auto node = view.state().nodes().find(leader);
    if (node == view.state().nodes().end()) {
        return {.code = ErrorCode::kCoordinatorNotAvailable,
                .message = "The coordinator's partition currently has no leader."};
    }
    return {.node = node->first, .address = address_for(request, node->first, node->second)};
}

}  // namespace

port::Task<Response> handle_find_coordinator(Request request) {
    node::Core& core = *request.core;
    auto body = decode_request<protocol::FindCoordinatorRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    const Place common = co_await ensure_topic(&core, body->key_type);
    const bool is_batch = request.version >= kFirstFindCoordinatorBatchVersion;
    if (!is_batch) body->coordinator_keys.push_back(std::move(body->key));
    const node::MetadataPtr view = core.view;
    const node::TopicView* const topic =
        view->find(body->key_type == kGroupKey ? kOffsetsTopicName : kTransactionsTopicName);
    std::vector<const node::TopicView*> topics;
    if (topic != nullptr) topics.push_back(topic);
    const PartitionLeaders leaders = co_await get_leaders(core, view, std::move(topics));
    FindCoordinatorResponse response;
    for (std::string& key : body->coordinator_keys) {
        Place place = check_key(request, body->key_type, key, common);
        if (place.code == ErrorCode::kNone) place = find_place(request, *view, topic, leaders, key);
        FindCoordinatorResponse::Coordinator& found = response.coordinators.emplace_back();
        found.key = std::move(key);
        found.error_code = place.code;
        found.node_id = place.node.value;
        found.host = std::move(place.address.host);
        found.port = place.code == ErrorCode::kNone ? place.address.port : -1;
        if (place.code != ErrorCode::kNone) found.error_message = std::move(place.message);
    }
    if (!is_batch) {
        FindCoordinatorResponse::Coordinator& found = response.coordinators.at(0);
        response.error_code = found.error_code;
        // Kafka returns the message "NONE" in these versions, and client test suites check for it.
        response.error_message = found.error_code == ErrorCode::kNone
                                     ? std::string("NONE")
                                     : std::move(found.error_message);
        response.node_id = found.node_id;
        response.host = std::move(found.host);
        response.port = found.port;
        response.coordinators.clear();
    }
    co_return respond(request, response);
}

}  // namespace dlog::kafka
