// Batches that are processed in the compute pool.
#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "broker/testing_node.h"
#include "daemon/built_features.h"
#include "kafka/loop_budget.h"
#include "protocol/messages/forget_keys.h"
#include "protocol/messages/list_offsets.h"
#include "protocol/messages/prove_record.h"
#include "protocol/messages/renew_delegation_token.h"
#include "record/expectation.h"

namespace dlog::broker::testing {
namespace {

/// Sends `batch` and then a cheap one of another producer in one request. Returns whether the
/// cheap one was appended first, which shows that `batch` has left the event loop.
Task<bool> is_overtaken(Wire& wire, std::string topic, Buffer batch, codec::Compression codec) {
    record::BatchBuilder builder({.compression = codec});
    builder.append(Timestamp{1'000}, std::nullopt, as_bytes("cheap"));
    builder.set_producer(ProducerId(7), ProducerEpoch(0), 0);
    const Buffer cheap = *builder.build();
    auto request = produce_request(topic, 0, batch, 1);
    request.topic_data[0].partition_data.push_back({.index = 0, .records = cheap.view()});
    const auto results =
        (co_await call(wire, 9, request)).message.responses.at(0).partition_responses;
    for (const auto& result : results) CHECK(result.error_code == ErrorCode::kNone);
    co_return results.at(1).base_offset < results.at(0).base_offset;
}

Task<void> recompress_at_high_level(Wire& wire, std::string name, std::string level) {
    co_await create_topic(wire, name, 1,
                          {{"compression.type", name}, {"compression." + name + ".level", level}});
    const codec::Compression codec = *codec::compression_named(name);
    Random random(1);
    std::string value(200'000, ' ');
    for (char& byte : value) byte = static_cast<char>(random.next());
    CHECK(co_await is_overtaken(wire, name, batch_of({value}), codec));

    // A connection's batches keep their order, even without a producer id.
    const Buffer batches[] = {batch_of({value}), batch_of({"last"}, {.compression = codec})};
    for (const Buffer& batch : batches) co_await send(wire, 9, produce_request(name, 0, batch, 0));
    const auto fetched = co_await call(wire, 12, fetch_request(name, 0, 1));
    const ByteView stored = fetched.message.responses.at(0).partitions.at(0).records.view();
    CHECK(record::read_batch_header(stored)->compression() == codec);
    CHECK((values_in(stored) == std::vector<std::string>{value, value, "last"}));
}

TEST_CASE("slow recompression delays only the later batches of its producer") {
    Cluster cluster;
    cluster.run([](Wire& wire) { return recompress_at_high_level(wire, "zstd", "22"); });
    cluster.run([](Wire& wire) { return recompress_at_high_level(wire, "gzip", "9"); });
    cluster.run([](Wire& wire) { return recompress_at_high_level(wire, "lz4", "17"); });
    cluster.stop();
}

Task<void> produce_inflating_batches(Wire& wire) {
    co_await create_topic(wire, "t", 1, {{"max.decompressed.message.bytes", "18000000"}});
    const record::BatchSpec zstd{.compression = codec::Compression::kZstd};
    const auto fits =
        co_await produce(wire, "t", 0, batch_of({std::string(17'000'000, 'x')}, zstd));
    CHECK(fits.error_code == ErrorCode::kNone);
    const auto bomb =
        co_await produce(wire, "t", 0, batch_of({std::string(19'000'000, 'x')}, zstd));
    CHECK(bomb.error_code != ErrorCode::kNone);
}

TEST_CASE("a batch that inflates beyond the loop's budget is subject to the topic's limit") {
    Cluster().run(produce_inflating_batches);
}

/// Each job in this cluster's compute pool takes kJobTime of simulated time.
struct SlowPool : Cluster {
    static constexpr Duration kJobTime = seconds(2);
    explicit SlowPool(node::NodeConfig config = {}, std::uint32_t cores = 1)
        : Cluster(1, std::move(config), cores) {
        run([](Wire& wire) -> Task<void> {
            co_await create_topic(wire, "slow", 2,
                                  {{"compression.type", "gzip"}, {"compression.gzip.level", "9"}});
            co_await create_topic(wire, "keyed", 1, {{"cleanup.policy", "compact"}});
            if (!daemon::built::proofs) co_return;
            co_await create_topic(wire, "sealed", 1, {{"encryption", "per-key"}});
            co_await produce(wire, "sealed", 0, records(1));
        });
        world.options().core.offload = {seconds(1), seconds(1)};
    }

    static Buffer records(int count, std::string_view expected = {}) {
        record::BatchBuilder builder({.compression = codec::Compression::kZstd});
        const record::RecordHeader header{as_bytes(record::kExpectHeader), as_bytes(expected)};
        for (int i = 0; i < count; ++i) {
            builder.append(Timestamp{1'000}, as_bytes("k"), as_bytes("v"),
                           {&header, expected.empty() ? 0U : 1U});
        }
        return *builder.build();
    }
};

/// Counts the SlowPool jobs that fit into the time since the last call.
struct JobCounter {
    port::Clock& clock;
    Instant last = clock.now();
    std::int64_t operator()() {
        return (clock.now() - std::exchange(last, clock.now())).ns / SlowPool::kJobTime.ns;
    }
};

Task<ErrorCode> receive_produced(Wire& wire, std::int32_t correlation_id) {
    const auto reply = co_await receive<protocol::ProduceResponse>(wire, 9, correlation_id);
    co_return reply.value().message.responses.at(0).partition_responses.at(0).error_code;
}

TEST_CASE("a request that waits for the compute pool keeps its request memory, on any core") {
    for (const std::size_t size : {10'000U, 100'000U}) {
        for (const std::int32_t partition : {0, 1}) {
            SlowPool({.request_memory_bytes_max = 400'000}, 2).run([=](Wire& wire) -> Task<void> {
                JobCounter jobs{wire.ports.clock};
                const Buffer batch = batch_of({std::string(size, 'x')});
                co_await send(wire, 9, produce_request("slow", partition, batch, 1));
                co_await port::sleep_for(wire.ports.clock, milliseconds(100));
                // This one is rejected as soon as it is read, which closes the connection.
                const Buffer large = batch_of({std::string(100'000, 'x')});
                co_await send(wire, 9, produce_request("missing", 0, large, 0));
                (void)co_await receive<protocol::ProduceResponse>(wire, 9, 1);
                CHECK(jobs() > 0);
            });
        }
    }
}

TEST_CASE("queued batches time out, except for the first of an idempotent producer") {
    SlowPool().run([](Wire& wire) -> Task<void> {
        const Buffer plain = batch_of({"x"});
        const Buffer first = batch_of(
            {"x"},
            {.producer_id = ProducerId(7), .producer_epoch = ProducerEpoch(0), .base_sequence = 0});
        const Buffer lengthy = batch_of({std::string(300'000, 'x')});
        co_await send(wire, 9, produce_request("slow", 0, lengthy, 1));
        co_await send(wire, 9, produce_request("slow", 1, plain, 1));
        co_await send(wire, 9, produce_request("slow", 1, first, 1));
        CHECK(co_await receive_produced(wire, 1) == ErrorCode::kNone);
        CHECK(co_await receive_produced(wire, 2) == ErrorCode::kRequestTimedOut);
        CHECK(co_await receive_produced(wire, 3) == ErrorCode::kNone);
    });
}

TEST_CASE("a new producer's batch does not overtake one that is rejected after a wait") {
    Cluster().run([](Wire& wire) -> Task<void> {
        co_await create_topic(wire, "t", 1, {{"max.decompressed.message.bytes", "18000000"}});
        const auto numbered = [](std::size_t size, std::int32_t sequence) {
            return batch_of({std::string(size, 'x')}, {.compression = codec::Compression::kZstd,
                                                       .producer_id = ProducerId(7),
                                                       .producer_epoch = ProducerEpoch(0),
                                                       .base_sequence = sequence});
        };
        const Buffer first = numbered(19'000'000, 0);
        const Buffer second = numbered(1, 1);
        auto request = produce_request("t", 0, first, 1);
        request.topic_data[0].partition_data.push_back({.index = 0, .records = second.view()});
        const auto results =
            (co_await call(wire, 9, request)).message.responses.at(0).partition_responses;
        CHECK(results.at(0).error_code != ErrorCode::kNone);
        CHECK(results.at(1).error_code == ErrorCode::kNotEnoughReplicas);
        CHECK((co_await produce(wire, "t", 0, numbered(1, 0))).base_offset == 0);
    });
}

TEST_CASE("a disconnect ends the work on a batch, unless it needs no acknowledgement") {
    for (const std::int16_t acks : {std::int16_t{0}, std::int16_t{1}}) {
        SlowPool cluster;
        cluster.run([acks](Wire& wire) -> Task<void> {
            const Buffer batch = batch_of({std::string(300'000, 'x')});
            co_await send(wire, 9, produce_request("slow", 0, batch, acks));
            co_await port::sleep_for(wire.ports.clock, seconds(1));
        });
        cluster.world.run_for(seconds(30));
        cluster.run([acks](Wire& wire) -> Task<void> {
            const auto fetched = co_await call(wire, 12, fetch_request("slow", 0, 0));
            CHECK(fetched.message.responses.at(0).partitions.at(0).high_watermark == 1 - acks);
        });
    }
}

TEST_CASE("anonymous clients on different hosts have a compute slot each") {
    SlowPool cluster;
    sim::Host& host = cluster.world.add_host("other");
    cluster.run([](Wire& wire) -> Task<void> {
        const Buffer batch = batch_of({std::string(900'000, 'x')});
        co_await send(wire, 9, produce_request("slow", 0, batch, 0));
        co_await port::sleep_for(wire.ports.clock, seconds(1));
    });
    const Script script = [](Wire& wire) -> Task<void> {
        const Buffer batch = batch_of({"x"});
        co_await send(wire, 9, produce_request("slow", 1, batch, 1));
        CHECK(co_await receive_produced(wire, 1) == ErrorCode::kNone);
    };
    bool is_done = false;
    host.ports().spawn.spawn(Cluster::run_script(host.ports(), script, is_done));
    CHECK(cluster.world.run_until([&] { return is_done; }, seconds(60)));
}

TEST_CASE("only large batches are encrypted and decrypted in the compute pool" *
          doctest::skip(!daemon::built::proofs)) {
    SlowPool().run([](Wire& wire) -> Task<void> {
        JobCounter jobs{wire.ports.clock};
        for (const int count : {10, 5'000}) {
            const Buffer batch = SlowPool::records(count);
            const auto produced = co_await call(wire, 9, produce_request("sealed", 0, batch, 1));
            CHECK((jobs() > 0) == (count > 10));
            const auto offset =
                produced.message.responses.at(0).partition_responses.at(0).base_offset;
            const auto fetched = co_await call(wire, 12, fetch_request("sealed", 0, offset));
            CHECK((jobs() > 0) == (count > 10));
            const auto values =
                values_in(fetched.message.responses.at(0).partitions.at(0).records.view());
            CHECK(std::ranges::count(values, "v") == count);
        }
    });
}

TEST_CASE("a batch is encrypted again if its key is forgotten while it is in the compute pool" *
          doctest::skip(!daemon::built::proofs)) {
    SlowPool cluster;
    cluster.world.options().core.offload = {seconds(30), seconds(30)};
    cluster.run([](Wire& wire) -> Task<void> {
        const Buffer batch = SlowPool::records(5'000);
        co_await send(wire, 9, produce_request("sealed", 0, batch, 0));
        co_await port::sleep_for(wire.ports.clock, seconds(1));
    });
    cluster.world.options().core = {};
    cluster.run([](Wire& wire) -> Task<void> {
        const protocol::ForgetKeysRequest request{
            .topic = "sealed", .keys = {{.key = as_bytes("k")}}, .timeout_ms = 20'000};
        CHECK((co_await call(wire, 0, request)).message.error_code == ErrorCode::kNone);
        co_await port::sleep_for(wire.ports.clock, seconds(40));
        const auto fetched = co_await call(wire, 12, fetch_request("sealed", 0, 1));
        const auto values =
            values_in(fetched.message.responses.at(0).partitions.at(0).records.view());
        CHECK(std::ranges::count(values, "v") == 5'000);
    });
}

TEST_CASE("many conflicts are reported, and many records searched, in the compute pool") {
    SlowPool().run([](Wire& wire) -> Task<void> {
        JobCounter jobs{wire.ports.clock};
        const auto unmet = co_await produce(wire, "keyed", 0, SlowPool::records(30'000, "5"));
        CHECK(record::find_conflict(unmet.error_message.value_or("")).has_value());
        CHECK(jobs() == 1);

        constexpr int kMany = kafka::kKeyedBatchRecordsMax + 1;
        const auto many = co_await produce(wire, "keyed", 0, SlowPool::records(kMany, "-1"));
        CHECK(many.error_code == ErrorCode::kMessageTooLarge);
        // Without conditions it is accepted, and later conditions see it.
        co_await produce(wire, "keyed", 0, SlowPool::records(kMany));
        (void)jobs();
        const auto late = co_await produce(wire, "keyed", 0, SlowPool::records(1, "-1"));
        CHECK(record::find_conflict(late.error_message.value()).value().actual ==
              Offset(kMany - 1));
        CHECK(jobs() == 1);

        protocol::ListOffsetsRequest request;
        request.topics.push_back({.name = "keyed", .partitions = {{.timestamp = 1'000}}});
        CHECK((co_await call(wire, 7, request)).message.topics.at(0).partitions.at(0).offset == 0);
        CHECK(jobs() == 1);
    });
}

/// Sends `request` on three connections at once, and returns how many jobs ran in sequence.
template <class Request>
Task<std::int64_t> count_serial_jobs(Wire& wire, std::int16_t version, Request request) {
    JobCounter jobs{wire.ports.clock};
    std::vector<Wire> wires;
    for (int i = 0; i < 3; ++i) {
        CHECK(co_await connect(wires.emplace_back(Wire{.ports = wire.ports})));
        co_await send(wires.back(), version, request);
    }
    for (Wire& one : wires) {
        CHECK((co_await receive<typename Request::Response>(one, version, 1)).has_value());
    }
    co_return jobs();
}

TEST_CASE("searches and receipts take their user's compute slot, and ledgers share one" *
          doctest::skip(!daemon::built::proofs)) {
    SlowPool().run([](Wire& wire) -> Task<void> {
        co_await create_topic(wire, "proven", 3, {{"verification", "true"}});
        const Buffer batch = SlowPool::records(20'000);
        JobCounter jobs{wire.ports.clock};
        for (const std::int32_t i : {0, 1, 2}) co_await produce(wire, "proven", i, batch);
        protocol::ProveRecordRequest prove;
        prove.topic = "proven";
        prove.partition = 2;
        prove.timeout_ms = 60'000;
        CHECK((co_await call(wire, 0, prove)).message.error_code == ErrorCode::kNone);
        // Three jobs for the ledgers, and one for the receipt.
        CHECK(jobs() >= 4);
        CHECK(co_await count_serial_jobs(wire, 0, prove) >= 3);
        protocol::ListOffsetsRequest search;
        search.topics.push_back({.name = "proven", .partitions = {{.timestamp = 1'000}}});
        CHECK(co_await count_serial_jobs(wire, 7, search) >= 3);
    });
}

TEST_CASE("a large change of the metadata is decided in the compute pool") {
    SlowPool().run([](Wire& wire) -> Task<void> {
        JobCounter jobs{wire.ports.clock};
        protocol::CreateTopicsRequest request;
        for (int i = 0; i < 70; ++i)
            request.topics.push_back(
                {.name = "t" + std::to_string(i), .num_partitions = 1, .replication_factor = 1});
        CHECK((co_await call(wire, 7, request)).message.topics.at(69).error_code ==
              ErrorCode::kNone);
        CHECK(jobs() > 0);
    });
}

TEST_CASE("the view after a change with many records is built in the compute pool") {
    SlowPool().run([](Wire& wire) -> Task<void> {
        JobCounter jobs{wire.ports.clock};
        co_await create_topic(wire, "narrow", 100);
        CHECK(jobs() == 0);
        co_await create_topic(wire, "wide", 1'100);
        CHECK(jobs() == 1);
    });
}

TEST_CASE("a request with too many elements closes its connection") {
    Cluster().run([](Wire& wire) -> Task<void> {
        // The base limit covers these partitions, so they do not raise it.
        co_await create_topic(wire, "t", 10);
        auto request = fetch_request("t", 0, 0);
        request.topics[0].partitions.resize(kafka::kRequestElementsBase + 1);
        co_await send(wire, 12, request);
        CHECK_FALSE((co_await receive<protocol::FetchResponse>(wire, 12, 2)).has_value());
    });
}

TEST_CASE("a request with megabytes of credentials closes its connection") {
    Cluster().run([](Wire& wire) -> Task<void> {
        const std::string password(1 << 20, 'x');
        co_await send(wire, 2, protocol::RenewDelegationTokenRequest{.hmac = as_bytes(password)});
        CHECK_FALSE(
            (co_await receive<protocol::RenewDelegationTokenResponse>(wire, 2, 1)).has_value());
    });
}

}  // namespace
}  // namespace dlog::broker::testing
