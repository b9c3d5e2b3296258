// Tests that every API checks ACLs and denies a client without privileges.
#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <utility>

#include "broker/testing_node.h"
#include "daemon/built_features.h"
#include "kafka/api_table.h"
#include "protocol/messages/add_offsets_to_txn.h"
#include "protocol/messages/add_partitions_to_txn.h"
#include "protocol/messages/alter_client_quotas.h"
#include "protocol/messages/alter_copies.h"
#include "protocol/messages/alter_partition_reassignments.h"
#include "protocol/messages/alter_replica_log_dirs.h"
#include "protocol/messages/alter_share_group_offsets.h"
#include "protocol/messages/alter_user_scram_credentials.h"
#include "protocol/messages/append_copy.h"
#include "protocol/messages/append_leaves.h"
#include "protocol/messages/consumer_group_describe.h"
#include "protocol/messages/consumer_group_heartbeat.h"
#include "protocol/messages/create_acls.h"
#include "protocol/messages/create_partitions.h"
#include "protocol/messages/delete_acls.h"
#include "protocol/messages/delete_groups.h"
#include "protocol/messages/delete_records.h"
#include "protocol/messages/delete_share_group_offsets.h"
#include "protocol/messages/delete_topics.h"
#include "protocol/messages/describe_acls.h"
#include "protocol/messages/describe_client_quotas.h"
#include "protocol/messages/describe_cluster.h"
#include "protocol/messages/describe_configs.h"
#include "protocol/messages/describe_groups.h"
#include "protocol/messages/describe_log_dirs.h"
#include "protocol/messages/describe_producers.h"
#include "protocol/messages/describe_quorum.h"
#include "protocol/messages/describe_schemas.h"
#include "protocol/messages/describe_share_group_offsets.h"
#include "protocol/messages/describe_topic_partitions.h"
#include "protocol/messages/describe_transactions.h"
#include "protocol/messages/describe_user_scram_credentials.h"
#include "protocol/messages/elect_leaders.h"
#include "protocol/messages/end_txn.h"
#include "protocol/messages/find_coordinator.h"
#include "protocol/messages/forget_keys.h"
#include "protocol/messages/generate_ids.h"
#include "protocol/messages/heartbeat.h"
#include "protocol/messages/incremental_alter_configs.h"
#include "protocol/messages/init_producer_id.h"
#include "protocol/messages/join_group.h"
#include "protocol/messages/leave_group.h"
#include "protocol/messages/list_config_resources.h"
#include "protocol/messages/list_groups.h"
#include "protocol/messages/list_offsets.h"
#include "protocol/messages/list_partition_reassignments.h"
#include "protocol/messages/list_ranges.h"
#include "protocol/messages/metadata.h"
#include "protocol/messages/offset_commit.h"
#include "protocol/messages/offset_delete.h"
#include "protocol/messages/offset_fetch.h"
#include "protocol/messages/offset_for_leader_epoch.h"
#include "protocol/messages/prove_leaves.h"
#include "protocol/messages/prove_record.h"
#include "protocol/messages/read_commit_index.h"
#include "protocol/messages/rescue_partitions.h"
#include "protocol/messages/rotate_log_key.h"
#include "protocol/messages/share_acknowledge.h"
#include "protocol/messages/share_fetch.h"
#include "protocol/messages/share_group_describe.h"
#include "protocol/messages/share_group_heartbeat.h"
#include "protocol/messages/streams_group_describe.h"
#include "protocol/messages/streams_group_heartbeat.h"
#include "protocol/messages/sync_group.h"
#include "protocol/messages/txn_offset_commit.h"
#include "protocol/messages/unregister_broker.h"
#include "protocol/messages/update_features.h"
#include "protocol/messages/update_lease.h"
#include "protocol/messages/write_txn_markers.h"

namespace dlog::broker {
namespace {

using port::Task;
using protocol::ErrorCode;
using testing::call;
using testing::Cluster;
using testing::create_topic;
using testing::Wire;

constexpr const char* kTopic = "orders";
constexpr const char* kGroup = "billing";

template <class Part>
ErrorCode rejection_in(const Part& part);

template <class Part>
ErrorCode first_rejection(const std::vector<Part>& parts) {
    for (const Part& part : parts) {
        const ErrorCode code = rejection_in(part);
        if (code != ErrorCode::kNone) return code;
    }
    return ErrorCode::kNone;
}

/// Returns the first authorization error at any depth of the response, or kNone.
template <class Part>
ErrorCode rejection_in(const Part& part) {
    ErrorCode code = ErrorCode::kNone;
    const auto look = [&code](ErrorCode found) {
        const bool is_rejection = found == ErrorCode::kTopicAuthorizationFailed ||
                                  found == ErrorCode::kGroupAuthorizationFailed ||
                                  found == ErrorCode::kClusterAuthorizationFailed ||
                                  found == ErrorCode::kTransactionalIdAuthorizationFailed;
        if (code == ErrorCode::kNone && is_rejection) code = found;
    };
    if constexpr (requires { part.error_code; }) look(part.error_code);
    if constexpr (requires { first_rejection(part.topics); }) look(first_rejection(part.topics));
    if constexpr (requires { first_rejection(part.partitions); }) {
        look(first_rejection(part.partitions));
    }
    if constexpr (requires { first_rejection(part.responses); })
        look(first_rejection(part.responses));
    if constexpr (requires { first_rejection(part.partition_responses); }) {
        look(first_rejection(part.partition_responses));
    }
    if constexpr (requires { first_rejection(part.results); }) look(first_rejection(part.results));
    if constexpr (requires { first_rejection(part.filter_results); }) {
        look(first_rejection(part.filter_results));
    }
    if constexpr (requires { first_rejection(part.groups); }) look(first_rejection(part.groups));
    if constexpr (requires { first_rejection(part.coordinators); }) {
        look(first_rejection(part.coordinators));
    }
    if constexpr (requires { first_rejection(part.entries); }) look(first_rejection(part.entries));
    if constexpr (requires { first_rejection(part.markers); }) look(first_rejection(part.markers));
    if constexpr (requires { first_rejection(part.transaction_states); }) {
        look(first_rejection(part.transaction_states));
    }
    return code;
}

template <class Request>
Task<ErrorCode> request_error(Wire* wire, Request request) {
    const std::int16_t version =
        kafka::find_api(static_cast<std::int16_t>(Request::kKey))->version_max;
    const auto reply = co_await call(*wire, version, std::move(request));
    co_return rejection_in(reply.message);
}

/// A request that names the topic, the group or the cluster.
struct Case {
    std::string_view api;
    Task<ErrorCode> (*ask)(Wire* wire);
    ErrorCode rejection;
};

constexpr ErrorCode kNoTopic = ErrorCode::kTopicAuthorizationFailed;
constexpr ErrorCode kNoGroup = ErrorCode::kGroupAuthorizationFailed;
constexpr ErrorCode kNoCluster = ErrorCode::kClusterAuthorizationFailed;
constexpr ErrorCode kNoTransactionalId = ErrorCode::kTransactionalIdAuthorizationFailed;

const Case kCases[] = {
    {"Produce",
     [](Wire* wire) -> Task<ErrorCode> {
         const Buffer batch = testing::batch_of({"a"});
         const auto reply = co_await call(*wire, 9, testing::produce_request(kTopic, 0, batch));
         co_return rejection_in(reply.message);
     },
     kNoTopic},
    {"Fetch",
     [](Wire* wire) -> Task<ErrorCode> {
         auto request = testing::fetch_request(kTopic, 0, 0);
         request.max_wait_ms = 0;
         const auto reply = co_await call(*wire, 12, std::move(request));
         co_return rejection_in(reply.message);
     },
     kNoTopic},
    {"ListOffsets",
     [](Wire* wire) {
         protocol::ListOffsetsRequest request;
         request.topics.push_back({.name = kTopic, .partitions = {{.timestamp = -1}}});
         return request_error(wire, std::move(request));
     },
     kNoTopic},
    {"Metadata",
     [](Wire* wire) {
         protocol::MetadataRequest request;
         request.topics.emplace().emplace_back().name = kTopic;
         return request_error(wire, std::move(request));
     },
     kNoTopic},
    {"OffsetCommit",
     [](Wire* wire) -> Task<ErrorCode> {
         protocol::OffsetCommitRequest request;
         request.group_id = kGroup;
         request.topics.push_back({.name = kTopic, .partitions = {{.committed_offset = 1}}});
         const auto reply = co_await call(*wire, 9, std::move(request));
         co_return rejection_in(reply.message);
     },
     kNoGroup},
    {"OffsetFetch",
     [](Wire* wire) {
         protocol::OffsetFetchRequest request;
         request.groups.emplace_back().group_id = kGroup;
         return request_error(wire, std::move(request));
     },
     kNoGroup},
    {"FindCoordinator",
     [](Wire* wire) {
         protocol::FindCoordinatorRequest request;
         request.coordinator_keys.emplace_back(kGroup);
         return request_error(wire, std::move(request));
     },
     kNoGroup},
    {"JoinGroup",
     [](Wire* wire) {
         protocol::JoinGroupRequest request;
         request.group_id = kGroup;
         request.session_timeout_ms = 10'000;
         request.protocol_type = "consumer";
         return request_error(wire, std::move(request));
     },
     kNoGroup},
    {"Heartbeat",
     [](Wire* wire) {
         protocol::HeartbeatRequest request;
         request.group_id = kGroup;
         return request_error(wire, std::move(request));
     },
     kNoGroup},
    {"LeaveGroup",
     [](Wire* wire) {
         protocol::LeaveGroupRequest request;
         request.group_id = kGroup;
         return request_error(wire, std::move(request));
     },
     kNoGroup},
    {"SyncGroup",
     [](Wire* wire) {
         protocol::SyncGroupRequest request;
         request.group_id = kGroup;
         return request_error(wire, std::move(request));
     },
     kNoGroup},
    {"DescribeGroups",
     [](Wire* wire) {
         protocol::DescribeGroupsRequest request;
         request.groups.emplace_back(kGroup);
         return request_error(wire, std::move(request));
     },
     kNoGroup},
    {"CreateTopics",
     [](Wire* wire) {
         protocol::CreateTopicsRequest request;
         auto& topic = request.topics.emplace_back();
         topic.name = "new";
         topic.num_partitions = 1;
         topic.replication_factor = 1;
         return request_error(wire, std::move(request));
     },
     kNoTopic},
    {"DeleteRecords",
     [](Wire* wire) {
         protocol::DeleteRecordsRequest request;
         request.topics.push_back({.name = kTopic, .partitions = {{.offset = 0}}});
         return request_error(wire, std::move(request));
     },
     kNoTopic},
    {"InitProducerId",
     [](Wire* wire) {
         protocol::InitProducerIdRequest request;
         request.transactional_id = std::nullopt;
         return request_error(wire, std::move(request));
     },
     kNoCluster},
    {"AddPartitionsToTxn",
     [](Wire* wire) { return request_error(wire, protocol::AddPartitionsToTxnRequest{}); },
     kNoCluster},
    {"AddOffsetsToTxn",
     [](Wire* wire) {
         return request_error(
             wire, protocol::AddOffsetsToTxnRequest{.transactional_id = "id", .group_id = kGroup});
     },
     kNoTransactionalId},
    {"EndTxn",
     [](Wire* wire) {
         return request_error(wire, protocol::EndTxnRequest{.transactional_id = "id"});
     },
     kNoTransactionalId},
    {"WriteTxnMarkers",
     [](Wire* wire) {
         protocol::WriteTxnMarkersRequest request;
         request.markers.emplace_back().topics.push_back(
             {.name = "none", .partition_indexes = {0}});
         return request_error(wire, std::move(request));
     },
     kNoCluster},
    {"ListRanges",
     [](Wire* wire) {
         protocol::ListRangesRequest request;
         request.topics.push_back({.name = kTopic, .partitions = {{.partition_index = 0}}});
         return request_error(wire, std::move(request));
     },
     kNoTopic},
    {"ProveRecord",
     [](Wire* wire) {
         return request_error(wire, protocol::ProveRecordRequest{.topic = kTopic, .partition = 0});
     },
     kNoTopic},
    {"ProveLeaves",
     [](Wire* wire) {
         return request_error(wire, protocol::ProveLeavesRequest{.topic = kTopic, .partition = 0});
     },
     kNoTopic},
    {"ReadCommitIndex",
     [](Wire* wire) {
         return request_error(wire, protocol::ReadCommitIndexRequest{.topic = kTopic});
     },
     kNoTopic},
    {"DescribeSchemas",
     [](Wire* wire) {
         return request_error(wire, protocol::DescribeSchemasRequest{.topic = kTopic});
     },
     kNoTopic},
    {"GenerateIds",
     [](Wire* wire) { return request_error(wire, protocol::GenerateIdsRequest{.count = 1}); },
     kNoCluster},
    {"UpdateLease",
     [](Wire* wire) { return request_error(wire, protocol::UpdateLeaseRequest{.table = kTopic}); },
     kNoTopic},
    {"UpdateLease of the site lease",
     [](Wire* wire) { return request_error(wire, protocol::UpdateLeaseRequest{.table = "@site"}); },
     kNoCluster},
    {"ForgetKeys",
     [](Wire* wire) { return request_error(wire, protocol::ForgetKeysRequest{.topic = kTopic}); },
     kNoTopic},
    {"AppendCopy",
     [](Wire* wire) {
         protocol::AppendCopyRequest request;
         request.topics.push_back({.name = kTopic, .source = "other", .partitions = {{}}});
         return request_error(wire, std::move(request));
     },
     kNoTopic},
    {"AlterCopies",
     [](Wire* wire) {
         protocol::AlterCopiesRequest request;
         request.timeout_ms = 1'000;
         request.validate_only = true;
         request.new_topics.push_back({kTopic, 1, 1, {{"mirror.source", "other"}}});
         return request_error(wire, std::move(request));
     },
     kNoTopic},
    {"AppendLeaves",
     [](Wire* wire) { return request_error(wire, protocol::AppendLeavesRequest{.topic = kTopic}); },
     kNoTopic},
    {"TxnOffsetCommit",
     [](Wire* wire) {
         protocol::TxnOffsetCommitRequest request;
         request.transactional_id = "id";
         request.group_id = kGroup;
         request.topics.push_back({.name = kTopic, .partitions = {{.committed_metadata = ""}}});
         return request_error(wire, std::move(request));
     },
     kNoTransactionalId},
    {"DescribeTransactions",
     [](Wire* wire) {
         return request_error(wire,
                              protocol::DescribeTransactionsRequest{.transactional_ids = {"id"}});
     },
     kNoTransactionalId},
    {"OffsetForLeaderEpoch",
     [](Wire* wire) {
         protocol::OffsetForLeaderEpochRequest request;
         request.topics.push_back({.topic = kTopic, .partitions = {{.leader_epoch = 0}}});
         return request_error(wire, std::move(request));
     },
     kNoTopic},
    {"DescribeConfigs",
     [](Wire* wire) {
         protocol::DescribeConfigsRequest request;
         request.resources.push_back({.resource_type = 2, .resource_name = kTopic});
         return request_error(wire, std::move(request));
     },
     kNoTopic},
    {"AlterReplicaLogDirs",
     [](Wire* wire) {
         protocol::AlterReplicaLogDirsRequest request;
         request.dirs.push_back({.path = "data", .topics = {{.name = kTopic, .partitions = {0}}}});
         return request_error(wire, std::move(request));
     },
     kNoCluster},
    {"DescribeLogDirs",
     [](Wire* wire) { return request_error(wire, protocol::DescribeLogDirsRequest{}); },
     kNoCluster},
    {"CreatePartitions",
     [](Wire* wire) {
         protocol::CreatePartitionsRequest request;
         request.topics.push_back({.name = kTopic, .count = 2, .assignments = std::nullopt});
         return request_error(wire, std::move(request));
     },
     kNoTopic},
    {"DeleteGroups",
     [](Wire* wire) {
         protocol::DeleteGroupsRequest request;
         request.groups_names.emplace_back(kGroup);
         return request_error(wire, std::move(request));
     },
     kNoGroup},
    {"ElectLeaders",
     [](Wire* wire) { return request_error(wire, protocol::ElectLeadersRequest{}); }, kNoCluster},
    {"IncrementalAlterConfigs",
     [](Wire* wire) {
         protocol::IncrementalAlterConfigsRequest request;
         request.resources.push_back({.resource_type = 32, .resource_name = kGroup});
         return request_error(wire, std::move(request));
     },
     kNoGroup},
    {"AlterPartitionReassignments",
     [](Wire* wire) { return request_error(wire, protocol::AlterPartitionReassignmentsRequest{}); },
     kNoCluster},
    {"ListPartitionReassignments",
     [](Wire* wire) { return request_error(wire, protocol::ListPartitionReassignmentsRequest{}); },
     kNoCluster},
    {"OffsetDelete",
     [](Wire* wire) {
         protocol::OffsetDeleteRequest request;
         request.group_id = kGroup;
         return request_error(wire, std::move(request));
     },
     kNoGroup},
    {"DescribeClientQuotas",
     [](Wire* wire) { return request_error(wire, protocol::DescribeClientQuotasRequest{}); },
     kNoCluster},
    {"AlterClientQuotas",
     [](Wire* wire) {
         protocol::AlterClientQuotasRequest request;
         request.entries.push_back({.entity = {{.entity_type = "user", .entity_name = "ann"}}});
         return request_error(wire, std::move(request));
     },
     kNoCluster},
    {"DescribeAcls",
     [](Wire* wire) {
         return request_error(wire, protocol::DescribeAclsRequest{.resource_type_filter = 1});
     },
     kNoCluster},
    // Neither request has a valid ACL, because the first real ACL would deny all remaining
    // requests.
    {"CreateAcls",
     [](Wire* wire) {
         protocol::CreateAclsRequest request;
         request.creations.emplace_back();
         return request_error(wire, std::move(request));
     },
     kNoCluster},
    {"DeleteAcls",
     [](Wire* wire) {
         protocol::DeleteAclsRequest request;
         request.filters.emplace_back();
         return request_error(wire, std::move(request));
     },
     kNoCluster},
    {"DescribeUserScramCredentials",
     [](Wire* wire) {
         return request_error(wire, protocol::DescribeUserScramCredentialsRequest{});
     },
     kNoCluster},
    {"AlterUserScramCredentials",
     [](Wire* wire) {
         protocol::AlterUserScramCredentialsRequest request;
         request.deletions.push_back({.name = "ann", .mechanism = 1});
         return request_error(wire, std::move(request));
     },
     kNoCluster},
    {"DescribeQuorum",
     [](Wire* wire) { return request_error(wire, protocol::DescribeQuorumRequest{}); }, kNoCluster},
    {"UpdateFeatures",
     [](Wire* wire) { return request_error(wire, protocol::UpdateFeaturesRequest{}); }, kNoCluster},
    {"RescuePartitions",
     [](Wire* wire) { return request_error(wire, protocol::RescuePartitionsRequest{}); },
     kNoCluster},
    {"RotateLogKey",
     [](Wire* wire) { return request_error(wire, protocol::RotateLogKeyRequest{}); }, kNoCluster},
    {"DescribeProducers",
     [](Wire* wire) {
         protocol::DescribeProducersRequest request;
         request.topics.push_back({.name = kTopic, .partition_indexes = {0}});
         return request_error(wire, std::move(request));
     },
     kNoTopic},
    {"UnregisterBroker",
     [](Wire* wire) {
         return request_error(wire, protocol::UnregisterBrokerRequest{.broker_id = 9});
     },
     kNoCluster},
    {"ConsumerGroupHeartbeat",
     [](Wire* wire) {
         protocol::ConsumerGroupHeartbeatRequest request;
         request.group_id = kGroup;
         request.member_id = "m";
         return request_error(wire, std::move(request));
     },
     kNoGroup},
    {"ConsumerGroupDescribe",
     [](Wire* wire) {
         protocol::ConsumerGroupDescribeRequest request;
         request.group_ids.emplace_back(kGroup);
         return request_error(wire, std::move(request));
     },
     kNoGroup},
    {"ShareGroupHeartbeat",
     [](Wire* wire) {
         return request_error(
             wire, protocol::ShareGroupHeartbeatRequest{.group_id = kGroup, .member_id = "m"});
     },
     kNoGroup},
    {"ShareGroupDescribe",
     [](Wire* wire) {
         return request_error(wire, protocol::ShareGroupDescribeRequest{.group_ids = {kGroup}});
     },
     kNoGroup},
    {"ShareFetch",
     [](Wire* wire) {
         return request_error(wire,
                              protocol::ShareFetchRequest{.group_id = kGroup, .member_id = "m"});
     },
     kNoGroup},
    {"ShareAcknowledge",
     [](Wire* wire) {
         return request_error(
             wire, protocol::ShareAcknowledgeRequest{.group_id = kGroup, .member_id = "m"});
     },
     kNoGroup},
    {"StreamsGroupHeartbeat",
     [](Wire* wire) {
         return request_error(
             wire, protocol::StreamsGroupHeartbeatRequest{.group_id = kGroup, .member_id = "m"});
     },
     kNoGroup},
    {"StreamsGroupDescribe",
     [](Wire* wire) {
         return request_error(wire, protocol::StreamsGroupDescribeRequest{.group_ids = {kGroup}});
     },
     kNoGroup},
    {"DescribeShareGroupOffsets",
     [](Wire* wire) {
         return request_error(
             wire, protocol::DescribeShareGroupOffsetsRequest{.groups = {{.group_id = kGroup}}});
     },
     kNoGroup},
    {"AlterShareGroupOffsets",
     [](Wire* wire) {
         return request_error(wire, protocol::AlterShareGroupOffsetsRequest{.group_id = kGroup});
     },
     kNoGroup},
    {"DeleteShareGroupOffsets",
     [](Wire* wire) {
         return request_error(wire, protocol::DeleteShareGroupOffsetsRequest{.group_id = kGroup});
     },
     kNoGroup},
    {"ListConfigResources",
     [](Wire* wire) { return request_error(wire, protocol::ListConfigResourcesRequest{}); },
     kNoCluster},
    {"DescribeTopicPartitions",
     [](Wire* wire) {
         protocol::DescribeTopicPartitionsRequest request;
         request.topics.emplace_back().name = kTopic;
         request.response_partition_limit = 10;
         return request_error(wire, std::move(request));
     },
     kNoTopic},
    // This case is last, because it deletes the topic if it is authorized.
    {"DeleteTopics",
     [](Wire* wire) {
         protocol::DeleteTopicsRequest request;
         request.topics.emplace_back().name = kTopic;
         request.timeout_ms = 1'000;
         return request_error(wire, std::move(request));
     },
     kNoTopic},
};

/// Returns a node that allows all clients, no client, or only the test's client.
Cluster node_with(bool is_open, bool is_client_super) {
    node::NodeConfig config;
    config.access.is_open_without_rules = is_open;
    if (is_client_super) config.access.super_users.emplace_back();
    return Cluster(7, std::move(config));
}

Task<void> expect(Wire* wire, const Case* one, ErrorCode code) {
    CHECK(co_await one->ask(wire) == code);
}

TEST_CASE("without a rule every API refuses a client, in the words of what it lacks" *
          doctest::skip(!daemon::built::proofs || !daemon::built::registry)) {
    Cluster cluster = node_with(false, false);
    for (const Case& one : kCases) {
        CAPTURE(one.api);
        cluster.run([&one](Wire& wire) { return expect(&wire, &one, one.rejection); });
    }
    cluster.stop();
}

TEST_CASE("no API refuses anything to a super user, or to anybody while there are no rules" *
          doctest::skip(!daemon::built::proofs || !daemon::built::registry)) {
    for (const bool is_open : {true, false}) {
        CAPTURE(is_open);
        Cluster cluster = node_with(is_open, !is_open);
        cluster.run([](Wire& wire) { return create_topic(wire, kTopic, 1); });
        for (const Case& one : kCases) {
            CAPTURE(one.api);
            cluster.run([&one](Wire& wire) { return expect(&wire, &one, ErrorCode::kNone); });
        }
        cluster.stop();
    }
}

TEST_CASE("every API that looks at topics, groups or the cluster has its case") {
    for (const kafka::ApiEntry& api : kafka::api_table()) {
        using access::Operation;
        const bool asks_rules =
            api.on_topics != Operation::kAny || api.on_groups != Operation::kAny ||
            api.on_transactional_ids != Operation::kAny || api.on_cluster != Operation::kAny;
        // The first four filter their results instead, and AlterConfigs behaves like the next API.
        const bool is_apart = api.name == "ListGroups" || api.name == "ListTransactions" ||
                              api.name == "DescribeCluster" || api.name == "DescribeCatalog" ||
                              api.name == "AlterConfigs";
        const bool has_case =
            std::ranges::any_of(kCases, [&](const Case& one) { return one.api == api.name; });
        CHECK_MESSAGE((has_case || is_apart) == asks_rules, api.name);
    }
}

Task<void> see_nothing(Wire& wire) {
    const auto all = co_await call(wire, 12, protocol::MetadataRequest{.topics = std::nullopt});
    CHECK(all.message.topics.empty());
    // The response is the same whether or not the topic exists.
    for (const char* name : {kTopic, "unknown"}) {
        protocol::MetadataRequest request;
        request.topics.emplace().emplace_back().name = name;
        const auto one = co_await call(wire, 12, std::move(request));
        CHECK(one.message.topics.at(0).error_code == ErrorCode::kTopicAuthorizationFailed);
        CHECK(one.message.topics.at(0).topic_id.is_zero());
        CHECK(one.message.topics.at(0).partitions.empty());
    }
    const auto groups = co_await call(wire, 4, protocol::ListGroupsRequest{});
    CHECK(groups.message.groups.empty());
}

TEST_CASE("a topic that a client may not describe looks like one that does not exist") {
    Cluster cluster = node_with(false, false);
    cluster.run(see_nothing);
    cluster.stop();
}

}  // namespace
}  // namespace dlog::broker
