/// Tests conditional records on complete nodes (docs/guides/models/conditional-records.md).
#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "broker/testing_nodes.h"
#include "broker/testing_transactions.h"
#include "record/expectation.h"

namespace dlog::broker::testing {
namespace {

using ProduceResult = protocol::ProduceResponse::PartitionProduceResponse;

/// A record to write. Without a value it deletes its key; without an expectation it is
/// unconditional.
struct Write {
    std::string key;
    std::optional<std::string> value;
    std::optional<std::string> expected = {};
};

Buffer batch_of_writes(const std::vector<Write>& writes, record::BatchSpec spec = {}) {
    record::BatchBuilder builder(spec);
    for (const Write& write : writes) {
        std::vector<record::RecordHeader> headers;
        if (write.expected) {
            headers.push_back(
                {.key = as_bytes(record::kExpectHeader), .value = as_bytes(*write.expected)});
        }
        const auto value = write.value ? std::optional(as_bytes(*write.value)) : std::nullopt;
        builder.append(Timestamp{1'000}, as_bytes(write.key), value, headers);
    }
    return builder.build().value();
}

Task<ProduceResult> put_conditional(Wire& wire, std::vector<Write> writes,
                                    record::BatchSpec spec = {}) {
    return produce(wire, "t", 0, batch_of_writes(writes, spec));
}

/// Returns the conflict reported for the only rejected record.
record::Conflict conflict_in(const ProduceResult& answer) {
    CHECK(answer.error_code == ErrorCode::kInvalidRecord);
    CHECK(answer.base_offset == -1);
    CHECK(answer.record_errors.size() == 1);
    const auto conflict = record::find_conflict(answer.error_message.value_or(""));
    REQUIRE_MESSAGE(conflict.has_value(), answer.error_message.value_or(""));
    return *conflict;
}

Task<void> create_keyed(Wire& wire) {
    return create_topic(wire, "t", 1, {{"cleanup.policy", "compact"}});
}

TEST_CASE("a conditional record is accepted if its key has the offset, in any codec") {
    for (const auto codec : {codec::Compression::kNone, codec::Compression::kZstd}) {
        Cluster cluster;
        cluster.run([codec](Wire& wire) -> Task<void> {
            co_await create_keyed(wire);
            const record::BatchSpec spec{.compression = codec};
            CHECK((co_await put_conditional(wire, {{"a", "1"}}, spec)).base_offset == 0);
            CHECK((co_await put_conditional(wire, {{"a", "2", "0"}}, spec)).base_offset == 1);
            const ProduceResult late =
                co_await put_conditional(wire, {{"b", "1"}, {"a", "3", "0"}}, spec);
            CHECK(conflict_in(late) ==
                  record::Conflict{.key = "a", .expected = Offset(0), .actual = Offset(1)});
            CHECK(late.record_errors.at(0).batch_index == 1);
            // The rejected batch left no record.
            CHECK((co_await put_conditional(wire, {{"b", "2", "-1"}}, spec)).base_offset == 2);
            CHECK(conflict_in(co_await put_conditional(wire, {{"b", "3", "-1"}}, spec)).actual ==
                  Offset(2));
            CHECK((co_await put_conditional(wire, {{"b", std::nullopt, "2"}}, spec)).base_offset ==
                  3);
            CHECK(conflict_in(co_await put_conditional(wire, {{"b", "4", "2"}}, spec)).actual ==
                  kNoOffset);
            // Both conditions are checked against the log as it was before the batch.
            CHECK((co_await put_conditional(wire, {{"b", "5", "-1"}, {"b", "6", "-1"}}, spec))
                      .base_offset == 4);
        });
    }
}

TEST_CASE("a header that is no offset, or on a topic without keys, is refused with the reason") {
    Cluster cluster;
    cluster.run([](Wire& wire) -> Task<void> {
        co_await create_keyed(wire);
        const ProduceResult odd = co_await put_conditional(wire, {{"a", "1", "first"}});
        CHECK(odd.error_code == ErrorCode::kInvalidRecord);
        CHECK(odd.error_message.value_or("").contains("\"first\""));
        co_await create_topic(wire, "log", 1);
        const Buffer batch = batch_of_writes({{"a", "1"}, {"a", "1", "-1"}});
        const ProduceResult plain = co_await produce(wire, "log", 0, batch);
        CHECK(plain.error_code == ErrorCode::kInvalidRecord);
        CHECK(plain.record_errors.at(0).batch_index == 1);
        CHECK(plain.error_message.value_or("").contains("cleanup.policy=compact"));
        CHECK((co_await produce(wire, "log", 0, batch_of({"x"}))).base_offset == 0);
    });
}

TEST_CASE("a batch that comes again gets its first answer, though its key has moved on") {
    Cluster cluster;
    cluster.run([](Wire& wire) -> Task<void> {
        co_await create_keyed(wire);
        const record::BatchSpec spec{
            .producer_id = ProducerId(7), .producer_epoch = ProducerEpoch(0), .base_sequence = 0};
        CHECK((co_await put_conditional(wire, {{"a", "1", "-1"}}, spec)).base_offset == 0);
        CHECK((co_await put_conditional(wire, {{"a", "2"}})).base_offset == 1);
        const ProduceResult again = co_await put_conditional(wire, {{"a", "1", "-1"}}, spec);
        CHECK(again.error_code == ErrorCode::kNone);
        CHECK(again.base_offset == 0);
    });
}

TEST_CASE("the keys are known again after a restart, and what is cut off is not") {
    for (const Ending ending : kEndings) {
        Cluster cluster;
        cluster.run([](Wire& wire) -> Task<void> {
            co_await create_keyed(wire);
            for (int i = 0; i < 50; ++i) {
                co_await put_conditional(
                    wire, {{std::to_string(i % 10), "v", i < 10 ? "-1" : std::to_string(i - 10)}});
            }
        });
        cluster.restart(ending);
        cluster.run([](Wire& wire) -> Task<void> {
            CHECK(conflict_in(co_await put_conditional(wire, {{"3", "v", "33"}})).actual ==
                  Offset(43));
            CHECK((co_await put_conditional(wire, {{"3", "v", "43"}, {"4", "v", "44"}}))
                      .base_offset == 50);
        });
    }
}

/// Writes within the producer's transaction.
Task<ProduceResult> put_in(Wire& wire, Identity producer, std::int32_t sequence,
                           std::vector<Write> writes) {
    const Buffer batch = batch_of_writes(writes, {.producer_id = ProducerId(producer.id),
                                                  .producer_epoch = ProducerEpoch(producer.epoch),
                                                  .base_sequence = sequence,
                                                  .is_transactional = true});
    auto request = produce_request("t", 0, batch);
    request.transactional_id = "id";
    const auto reply = co_await call(wire, 12, std::move(request));
    co_return reply.message.responses.at(0).partition_responses.at(0);
}

/// Retries while the key is rejected because the marker is pending. Returns the first other
/// response.
Task<ProduceResult> put_after_end(Wire& wire, Write write) {
    while (true) {
        ProduceResult answer = co_await put_conditional(wire, {write});
        const auto conflict = record::find_conflict(answer.error_message.value_or(""));
        if (!conflict || conflict->actual) co_return answer;
        co_await port::sleep_for(wire.ports.clock, kPause);
    }
}

TEST_CASE("the keys of an open transaction are its own until it ends") {
    Cluster cluster;
    cluster.run([](Wire& wire) -> Task<void> {
        co_await create_keyed(wire);
        CHECK((co_await put_conditional(wire, {{"a", "0", "-1"}})).base_offset == 0);
        std::int32_t node = -1;
        co_await find_coordinator(wire, "id", node);
        Identity producer;
        CHECK(co_await init(wire, "id", producer) == ErrorCode::kNone);

        CHECK((co_await put_in(wire, producer, 0, {{"a", "1", "0"}})).base_offset == 1);
        CHECK((co_await put_in(wire, producer, 1, {{"a", "2", "1"}})).base_offset == 2);
        CHECK(conflict_in(co_await put_conditional(wire, {{"a", "x", "0"}})).actual ==
              std::nullopt);
        CHECK((co_await put_conditional(wire, {{"b", "x", "-1"}})).base_offset == 3);
        CHECK(co_await end(wire, "id", producer, false) == ErrorCode::kNone);
        // The transaction marker is at offset 4.
        CHECK((co_await put_after_end(wire, {"a", "3", "0"})).base_offset == 5);

        CHECK((co_await put_in(wire, producer, 0, {{"a", "4", "5"}})).base_offset == 6);
        CHECK(co_await end(wire, "id", producer, true) == ErrorCode::kNone);
        CHECK(conflict_in(co_await put_after_end(wire, {"a", "x", "5"})).actual == Offset(6));
    });
}

TEST_CASE("a producer's batches stay in order while the keys are read for the first of them") {
    Cluster cluster;
    cluster.run([](Wire& wire) -> Task<void> {
        co_await create_keyed(wire);
        // Write enough that loading the log takes a while.
        for (int i = 0; i < 20; ++i) {
            std::vector<Write> writes;
            for (int k = 0; k < 500; ++k)
                writes.push_back({std::to_string(k), std::string(100, 'v')});
            co_await put_conditional(wire, std::move(writes));
        }
        constexpr std::int32_t kBatches = 5;
        for (std::int32_t i = 0; i < kBatches; ++i) {
            const std::string key = "n" + std::to_string(i);
            const auto expected = i == 0 ? std::optional<std::string>("-1") : std::nullopt;
            const Buffer batch =
                batch_of_writes({{key, "v", expected}}, {.producer_id = ProducerId(7),
                                                         .producer_epoch = ProducerEpoch(0),
                                                         .base_sequence = i});
            co_await send(wire, 9, produce_request("t", 0, batch));
        }
        for (std::int32_t i = 0; i < kBatches; ++i) {
            const auto reply = co_await receive<protocol::ProduceResponse>(
                wire, 9, wire.correlation_id - kBatches + 1 + i);
            REQUIRE(reply.has_value());
            const ProduceResult& answer = reply->message.responses.at(0).partition_responses.at(0);
            CHECK(answer.error_code == ErrorCode::kNone);
            CHECK(answer.base_offset == 10'000 + i);
        }
    });
}

TEST_CASE("the next leader of a partition knows the keys too") {
    Nodes nodes(3);
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) -> Task<void> {
        protocol::CreateTopicsRequest request;
        request.topics.push_back({.name = "t",
                                  .num_partitions = 1,
                                  .replication_factor = 3,
                                  .configs = {{.name = "cleanup.policy", .value = "compact"}}});
        const auto reply = co_await call(wire, 7, std::move(request));
        CHECK(reply.message.topics.at(0).error_code == ErrorCode::kNone);
    });
    const std::int32_t first = leader_of(nodes, 1, "t");
    nodes.run(first, [](Wire& wire) -> Task<void> {
        CHECK((co_await put_conditional(wire, {{"a", "1", "-1"}})).error_code == ErrorCode::kNone);
        CHECK((co_await put_conditional(wire, {{"a", "2", "0"}})).error_code == ErrorCode::kNone);
    });
    nodes.world.crash(nodes.host(first));
    const std::int32_t second = next_leader_of(nodes, first % 3 + 1, "t", first);
    REQUIRE(second > 0);
    nodes.run(second, [](Wire& wire) -> Task<void> {
        ProduceResult answer;
        do {
            answer = co_await put_conditional(wire, {{"a", "3", "0"}});
        } while (answer.error_code == ErrorCode::kNotLeaderOrFollower);
        CHECK(conflict_in(answer).actual == Offset(1));
        CHECK((co_await put_conditional(wire, {{"a", "3", "1"}})).error_code == ErrorCode::kNone);
    });
}

}  // namespace
}  // namespace dlog::broker::testing
