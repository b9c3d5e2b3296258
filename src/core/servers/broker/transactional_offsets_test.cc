/// Offsets that a producer commits in its transaction (KIP-447).
#include <doctest/doctest.h>

#include <cstdint>
#include <string>

#include "broker/testing_nodes.h"
#include "broker/testing_transactions.h"
#include "protocol/messages/add_offsets_to_txn.h"
#include "protocol/messages/end_txn.h"
#include "protocol/messages/find_coordinator.h"
#include "protocol/messages/init_producer_id.h"
#include "protocol/messages/offset_fetch.h"
#include "protocol/messages/txn_offset_commit.h"

namespace dlog::broker::testing {
namespace {

struct Producer {
    std::int64_t id = -1;
    std::int16_t epoch = -1;
};

bool needs_retry(ErrorCode error) {
    return error == ErrorCode::kConcurrentTransactions || error == ErrorCode::kNotCoordinator ||
           error == ErrorCode::kCoordinatorNotAvailable ||
           error == ErrorCode::kCoordinatorLoadInProgress ||
           error == ErrorCode::kUnstableOffsetCommit;
}

/// Waits for the coordinator. The lookup creates its internal topic, as for any client.
Task<void> await_coordinator(Wire& wire, std::int8_t key_type, std::string key) {
    protocol::FindCoordinatorRequest request;
    request.key_type = key_type;
    request.coordinator_keys = {std::move(key)};
    ErrorCode error = ErrorCode::kCoordinatorNotAvailable;
    while (needs_retry(error)) {
        const auto reply = co_await call(wire, 4, request);
        error = reply.message.coordinators.at(0).error_code;
        if (needs_retry(error)) co_await port::sleep_for(wire.ports.clock, kPause);
    }
    CHECK(error == ErrorCode::kNone);
}

Task<void> init_offset_producer(Wire& wire, Producer& producer) {
    co_await await_coordinator(wire, 0, "g");
    co_await await_coordinator(wire, 1, "id");
    protocol::InitProducerIdRequest request;
    request.transactional_id = "id";
    request.transaction_timeout_ms = 60'000;
    ErrorCode error = ErrorCode::kNotCoordinator;
    while (needs_retry(error)) {
        const auto reply = co_await call(wire, 5, request);
        error = reply.message.error_code;
        producer = {.id = reply.message.producer_id, .epoch = reply.message.producer_epoch};
        if (needs_retry(error)) co_await port::sleep_for(wire.ports.clock, kPause);
    }
    CHECK(error == ErrorCode::kNone);
}

protocol::TxnOffsetCommitRequest request_of(Producer producer, std::int64_t offset) {
    protocol::TxnOffsetCommitRequest request;
    request.transactional_id = "id";
    request.group_id = "g";
    request.producer_id = producer.id;
    request.producer_epoch = producer.epoch;
    request.topics.push_back(
        {.name = "t",
         .partitions = {
             {.partition_index = 0, .committed_offset = offset, .committed_metadata = ""}}});
    return request;
}

/// Since version 5, the commit itself adds the group's partition to the transaction (KIP-890).
Task<ErrorCode> ask_to_commit(Wire& wire, protocol::TxnOffsetCommitRequest request,
                              std::int16_t version = 5) {
    while (true) {
        const auto reply = co_await call(wire, version, request);
        const ErrorCode error = reply.message.topics.at(0).partitions.at(0).error_code;
        if (!needs_retry(error)) co_return error;
        co_await port::sleep_for(wire.ports.clock, kPause);
    }
}

Task<ErrorCode> commit(Wire& wire, Producer producer, std::int64_t offset,
                       std::int16_t version = 5) {
    return ask_to_commit(wire, request_of(producer, offset), version);
}

Task<void> end_transaction(Wire& wire, Producer& producer, bool is_commit) {
    protocol::EndTxnRequest request;
    request.transactional_id = "id";
    request.producer_id = producer.id;
    request.producer_epoch = producer.epoch;
    request.committed = is_commit;
    const auto reply = co_await call(wire, 5, request);
    CHECK(reply.message.error_code == ErrorCode::kNone);
    producer = {.id = reply.message.producer_id, .epoch = reply.message.producer_epoch};
}

/// Returns -1 if there is no committed offset, and -2 if it is not stable yet.
Task<std::int64_t> committed(Wire& wire, bool requires_stable) {
    protocol::OffsetFetchRequest request;
    request.require_stable = requires_stable;
    auto& group = request.groups.emplace_back();
    group.group_id = "g";
    group.topics.emplace().push_back({.name = "t", .partition_indexes = {0}});
    const auto reply = co_await call(wire, 8, std::move(request));
    const auto& answer = reply.message.groups.at(0).topics.at(0).partitions.at(0);
    if (answer.error_code == ErrorCode::kUnstableOffsetCommit) co_return -2;
    CHECK(answer.error_code == ErrorCode::kNone);
    co_return answer.committed_offset;
}

Task<void> await_committed(Wire& wire, std::int64_t offset) {
    std::int64_t found = -2;
    for (int tries = 0; found == -2 && tries < 500; ++tries) {
        found = co_await committed(wire, true);
        co_await port::sleep_for(wire.ports.clock, kPause);
    }
    CHECK(found == offset);
}

TEST_CASE("offsets of a transaction count when it is committed, and never if it is aborted") {
    Cluster cluster;
    cluster.run([](Wire& wire) -> Task<void> {
        co_await create_topic(wire, "t", 1);
        Producer producer;
        co_await init_offset_producer(wire, producer);
        CHECK(co_await commit(wire, producer, 10) == ErrorCode::kNone);
        CHECK(co_await committed(wire, false) == -1);
        CHECK(co_await committed(wire, true) == -2);
        co_await end_transaction(wire, producer, true);
        co_await await_committed(wire, 10);
        CHECK(co_await commit(wire, producer, 20) == ErrorCode::kNone);
        co_await end_transaction(wire, producer, false);
        co_await await_committed(wire, 10);
    });
}

TEST_CASE("a producer of old names the group first") {
    Cluster cluster;
    cluster.run([](Wire& wire) -> Task<void> {
        co_await create_topic(wire, "t", 1);
        Producer producer;
        co_await init_offset_producer(wire, producer);
        CHECK(co_await commit(wire, producer, 10, 3) != ErrorCode::kNone);
        protocol::AddOffsetsToTxnRequest add{.transactional_id = "id",
                                             .producer_id = producer.id,
                                             .producer_epoch = producer.epoch,
                                             .group_id = "g"};
        const auto added = co_await call(wire, 3, std::move(add));
        CHECK(added.message.error_code == ErrorCode::kNone);
        CHECK(co_await commit(wire, producer, 10, 3) == ErrorCode::kNone);
        co_await end_transaction(wire, producer, true);
        co_await await_committed(wire, 10);
    });
}

TEST_CASE("a fenced producer commits no offsets, and harms no others'") {
    Cluster cluster;
    cluster.run([](Wire& wire) -> Task<void> {
        co_await create_topic(wire, "t", 1);
        Producer zombie;
        co_await init_offset_producer(wire, zombie);
        CHECK(co_await commit(wire, zombie, 10) == ErrorCode::kNone);
        Producer producer;
        co_await init_offset_producer(wire, producer);
        CHECK(co_await commit(wire, zombie, 11) == ErrorCode::kInvalidProducerEpoch);
        CHECK(co_await commit(wire, producer, 12) == ErrorCode::kNone);
        co_await end_transaction(wire, producer, true);
        co_await await_committed(wire, 12);
    });
}

TEST_CASE("offsets that are not the producer's to commit get Kafka's error each") {
    Cluster cluster;
    cluster.run([](Wire& wire) -> Task<void> {
        co_await create_topic(wire, "t", 1);
        Producer producer;
        co_await init_offset_producer(wire, producer);
        const auto rejection = [&](auto change) {
            protocol::TxnOffsetCommitRequest request = request_of(producer, 10);
            change(request);
            return ask_to_commit(wire, std::move(request));
        };
        CHECK(co_await rejection([](auto& request) { request.producer_id = 999'999; }) ==
              ErrorCode::kInvalidProducerIdMapping);
        CHECK(co_await rejection([](auto& request) { request.transactional_id = "unknown"; }) ==
              ErrorCode::kInvalidProducerIdMapping);
        CHECK(co_await rejection([](auto& request) { ++request.producer_epoch; }) ==
              ErrorCode::kInvalidProducerEpoch);
        CHECK(co_await rejection([](auto& request) { request.topics[0].name = "unknown"; }) ==
              ErrorCode::kUnknownTopicOrPartition);
        CHECK(co_await rejection([](auto& request) {
                  request.generation_id_or_member_epoch = 7;
              }) == ErrorCode::kIllegalGeneration);
        CHECK(co_await commit(wire, producer, 11) == ErrorCode::kNone);
        co_await end_transaction(wire, producer, true);
        co_await await_committed(wire, 11);
    });
}

}  // namespace
}  // namespace dlog::broker::testing
