// Tests that clients cannot change internal topics by accident, and that a corrupt record there
// affects no other record.
#include "kafka/internal_topics.h"
#include "base/system_topics.h"

#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <utility>

#include "broker/testing_node.h"
#include "coordination/group/records.h"
#include "coordination/runtime/groups.h"
#include "coordination/runtime/partition_of.h"
#include "protocol/messages/create_partitions.h"
#include "protocol/messages/delete_records.h"
#include "protocol/messages/delete_topics.h"
#include "protocol/messages/find_coordinator.h"
#include "protocol/messages/offset_commit.h"
#include "protocol/messages/offset_fetch.h"

namespace dlog::broker {
namespace {

using port::Task;
using protocol::ErrorCode;
using testing::call;
using testing::Cluster;
using testing::create_topic;
using testing::Wire;

constexpr std::int32_t kInternalPartitions = 4;
const std::string kOffsets(kOffsetsTopicName);

node::NodeConfig few_partitions() {
    node::NodeConfig config;
    config.offsets_topic_partitions = kInternalPartitions;
    return config;
}

Task<std::string> write_record(Wire& wire, std::int32_t partition,
                               coordination::GroupRecord record) {
    record::BatchBuilder builder(record::BatchSpec{});
    const auto value = record.is_tombstone ? std::nullopt : std::optional(record.value.view());
    builder.append(Timestamp{1'000}, record.key.view(), value);
    const auto answer = co_await testing::produce(wire, kOffsets, partition, *builder.build());
    std::string text(protocol::error_code_name(answer.error_code));
    if (answer.error_message) text += ": " + *answer.error_message;
    co_return text;
}

/// Creates the topic, and a group "g" with a committed offset.
Task<void> commit_first(Wire& wire) {
    co_await create_topic(wire, "t", 1);
    for (std::optional<ErrorCode> code; code != ErrorCode::kNone;) {
        if (code) co_await port::sleep_for(wire.ports.clock, milliseconds(10));
        protocol::OffsetCommitRequest commit;
        commit.group_id = "g";
        auto& topic = commit.topics.emplace_back();
        topic.name = "t";
        topic.partitions.push_back({.partition_index = 0, .committed_offset = 42});
        protocol::FindCoordinatorRequest find;
        find.coordinator_keys = {"g"};
        (void)co_await call(wire, 6, std::move(find));
        const auto reply = co_await call(wire, 9, std::move(commit));
        code = reply.message.topics.at(0).partitions.at(0).error_code;
    }
}

Task<void> write_records(Wire& wire) {
    co_await commit_first(wire);
    const std::int32_t own = coordinators::partition_of("g", kInternalPartitions);
    const auto offset = coordination::make_record(
        coordination::OffsetCommitKey{.group = "g", .topic = "t", .partition = 1},
        coordination::OffsetCommitValue{.offset = 7});
    const coordination::GroupRecord corrupt{.key = Buffer::copy_of(as_bytes("?")),
                                            .value = Buffer::copy_of(as_bytes("x"))};
    const coordination::GroupRecord tombstone{
        .key = corrupt.key, .value = Buffer(), .is_tombstone = true};
    CHECK((co_await write_record(wire, own, offset)).starts_with("INVALID_TOPIC_EXCEPTION: "));

    wire.client_id = "__admin_client";
    CHECK(co_await write_record(wire, own, offset) == "NONE");
    CHECK(co_await write_record(wire, own, tombstone) == "NONE");
    CHECK(co_await write_record(wire, own, corrupt) ==
          "INVALID_RECORD: The record is not valid for this topic: the key has no "
          "record type.");
    CHECK(co_await write_record(wire, (own + 1) % kInternalPartitions, offset) ==
          "INVALID_RECORD: The record is not valid for this topic: its group belongs "
          "to partition " +
              std::to_string(own) + ".");
    co_await create_topic(wire, "__transaction_state", 1);
    record::BatchBuilder builder(record::BatchSpec{});
    builder.append(Timestamp{1'000}, as_bytes("k"), as_bytes("v"));
    const auto answer = co_await testing::produce(wire, "__transaction_state", 0, *builder.build());
    CHECK(answer.error_code == ErrorCode::kInvalidRecord);
}

TEST_CASE("a record that the coordinator of groups could not read is refused") {
    Cluster(1, few_partitions()).run(write_records);
}

Task<ErrorCode> try_delete_topic(Wire& wire, std::string name, TopicId id) {
    protocol::DeleteTopicsRequest request;
    auto& topic = request.topics.emplace_back();
    if (!name.empty()) topic.name = std::move(name);
    topic.topic_id = id;
    const auto reply = co_await call(wire, 6, std::move(request));
    co_return reply.message.responses.at(0).error_code;
}

Task<ErrorCode> add_partitions(Wire& wire) {
    protocol::CreatePartitionsRequest request;
    request.topics.push_back({.name = kOffsets, .count = 9, .assignments = std::nullopt});
    const auto reply = co_await call(wire, 3, std::move(request));
    co_return reply.message.results.at(0).error_code;
}

Task<ErrorCode> delete_records(Wire& wire) {
    protocol::DeleteRecordsRequest request;
    auto& topic = request.topics.emplace_back();
    topic.name = kOffsets;
    topic.partitions.push_back({.partition_index = 0, .offset = -1});
    const auto reply = co_await call(wire, 2, std::move(request));
    co_return reply.message.topics.at(0).partitions.at(0).error_code;
}

Task<void> change_offsets_topic(Wire& wire) {
    co_await commit_first(wire);
    const auto fetched = co_await call(wire, 12, testing::fetch_request(kOffsets, 0, 0));
    CHECK(fetched.message.responses.at(0).partitions.at(0).error_code == ErrorCode::kNone);
    CHECK(co_await try_delete_topic(wire, kOffsets, {}) == ErrorCode::kInvalidTopicException);
    CHECK(co_await add_partitions(wire) == ErrorCode::kInvalidTopicException);
    CHECK(co_await delete_records(wire) == ErrorCode::kInvalidTopicException);

    wire.client_id = "__admin_client";
    CHECK(co_await delete_records(wire) == ErrorCode::kNone);
    CHECK(co_await add_partitions(wire) == ErrorCode::kNone);
    CHECK(co_await try_delete_topic(wire, kOffsets, {}) == ErrorCode::kNone);
}

TEST_CASE("only a client that says it means it changes the topic of groups") {
    Cluster(2, few_partitions()).run(change_offsets_topic);
}

// ---- corruption ----

Task<void> commit_in_turn(Wire& wire) {
    co_await commit_first(wire);
    for (int i = 0; i < 20; ++i) {
        protocol::OffsetCommitRequest commit;
        commit.group_id = "group-" + std::to_string(i);
        auto& topic = commit.topics.emplace_back();
        topic.name = "t";
        topic.partitions.push_back({.partition_index = 0, .committed_offset = i});
        const auto reply = co_await call(wire, 9, std::move(commit));
        CHECK(reply.message.topics.at(0).partitions.at(0).error_code == ErrorCode::kNone);
    }
}

/// Counts the test's groups that still have their committed offset.
Task<void> count_committed(Wire& wire, int& count) {
    protocol::OffsetFetchRequest request;
    for (int i = 0; i < 20; ++i) {
        auto& group = request.groups.emplace_back();
        group.group_id = "group-" + std::to_string(i);
        group.topics.emplace().push_back({.name = "t", .partition_indexes = {0}});
    }
    for (bool is_loading = true; is_loading;) {
        co_await port::sleep_for(wire.ports.clock, milliseconds(10));
        const auto reply = co_await call(wire, 8, request);
        count = 0;
        is_loading = false;
        for (const auto& group : reply.message.groups) {
            if (group.error_code == ErrorCode::kCoordinatorLoadInProgress) is_loading = true;
            if (group.error_code != ErrorCode::kNone) continue;
            count += group.topics.at(0).partitions.at(0).committed_offset >= 0 ? 1 : 0;
        }
    }
}

TEST_CASE("damage on the disk of a lone node costs groups what lay there, and no more") {
    node::NodeConfig config;
    config.offsets_topic_partitions = 1;
    Cluster cluster(3, std::move(config));
    cluster.run(commit_in_turn);
    cluster.stop();
    cluster.world.kill(cluster.host);
    std::string file;
    for (const std::string& path :
         cluster.host.disk().image.files_under("data/topics/" + kOffsets)) {
        if (path.ends_with(".log")) file = path;
    }
    REQUIRE(cluster.host.disk().flip_bit(file, 1000, 3));
    cluster.world.restart(cluster.host);
    cluster.wait_for_start();
    int count = 0;
    cluster.run([&](Wire& wire) { return count_committed(wire, count); });
    CHECK(count == 19);
    CHECK(cluster.metrics().contains("dlog_group_unreadable_records 1\n"));
}

}  // namespace
}  // namespace dlog::broker
