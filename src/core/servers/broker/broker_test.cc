// Tests the life cycle of a node, its connections and the records produced to it.
#include "broker/broker.h"

#include <doctest/doctest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/testing_node.h"
#include "partition/shard.h"
#include "protocol/frame.h"
#include "protocol/messages/delete_topics.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/list_offsets.h"
#include "protocol/messages/metadata.h"
#include "protocol/messages/offset_for_leader_epoch.h"
#include "protocol/messages/produce.h"

namespace dlog::broker {
namespace {

using port::Task;
using protocol::ErrorCode;
using testing::batch_of;
using testing::call;
using testing::Cluster;
using testing::create_topic;
using testing::fetch_request;
using testing::produce;
using testing::produce_request;
using testing::receive;
using testing::send;
using testing::send_bytes;
using testing::values_in;
using testing::Wire;

// ---- produce and fetch ----

Task<void> produce_and_fetch(Wire& wire) {
    co_await create_topic(wire, "t", 3);
    for (std::int32_t partition = 0; partition < 3; ++partition) {
        const auto first = co_await produce(wire, "t", partition, batch_of({"a", "b"}));
        CHECK(first.error_code == ErrorCode::kNone);
        CHECK(first.base_offset == 0);
        const auto second = co_await produce(wire, "t", partition, batch_of({"c"}));
        CHECK(second.base_offset == 2);
        const auto all = co_await call(wire, 12, fetch_request("t", partition, 0));
        const auto& data = all.message.responses.at(0).partitions.at(0);
        CHECK(data.error_code == ErrorCode::kNone);
        CHECK(data.high_watermark == 3);
        CHECK(values_in(data.records.view()) == std::vector<std::string>{"a", "b", "c"});
    }
    const auto beyond = co_await call(wire, 12, fetch_request("t", 0, 99));
    CHECK(beyond.message.responses.at(0).partitions.at(0).error_code ==
          ErrorCode::kOffsetOutOfRange);
    const auto unknown = co_await call(wire, 12, fetch_request("u", 0, 0));
    CHECK(unknown.message.responses.at(0).partitions.at(0).error_code ==
          ErrorCode::kUnknownTopicOrPartition);
    const auto no_partition = co_await produce(wire, "t", 3, batch_of({"x"}));
    CHECK(no_partition.error_code == ErrorCode::kUnknownTopicOrPartition);
}

TEST_CASE("what is produced to each core's partitions is fetched as it came") {
    for (std::uint64_t seed = 1; seed <= 5; ++seed) {
        Cluster cluster(seed);
        cluster.run(produce_and_fetch);
    }
}

Task<void> fetch_again(Wire& wire) {
    for (std::int32_t partition = 0; partition < 3; ++partition) {
        const auto all = co_await call(wire, 12, fetch_request("t", partition, 0));
        const auto& data = all.message.responses.at(0).partitions.at(0);
        CHECK(values_in(data.records.view()) == std::vector<std::string>{"a", "b", "c"});
    }
    const auto more = co_await produce(wire, "t", 1, batch_of({"d"}));
    CHECK(more.base_offset == 3);
    // The record was written after the restart, in a new epoch.
    protocol::OffsetForLeaderEpochRequest epochs;
    auto& topic = epochs.topics.emplace_back();
    topic.topic = "t";
    topic.partitions.push_back({.partition = 1, .leader_epoch = 1});
    const auto end = co_await call(wire, 4, std::move(epochs));
    CHECK(end.message.topics.at(0).partitions.at(0).end_offset == 3);
    CHECK(end.message.topics.at(0).partitions.at(0).leader_epoch == 1);
}

TEST_CASE("topics and acknowledged records are there after a stop, a kill and a loss of power") {
    for (const testing::Ending ending : testing::kEndings) {
        const auto way = static_cast<std::uint64_t>(ending);
        CAPTURE(way);
        Cluster cluster(7 + way);
        cluster.run(produce_and_fetch);
        cluster.restart(ending);
        cluster.run(fetch_again);
    }
}

// ---- order and pipelining ----

Task<void> pipeline(Wire& wire) {
    co_await create_topic(wire, "t", 4);
    constexpr int kRequests = 200;
    const std::int32_t before = wire.correlation_id;
    for (int i = 0; i < kRequests; ++i) {
        const std::int32_t partition = i % 4;
        co_await send(wire, 9, produce_request("t", partition, batch_of({std::to_string(i)}), 1));
    }
    for (int i = 0; i < kRequests; ++i) {
        const auto reply = co_await receive<protocol::ProduceResponse>(wire, 9, before + 1 + i);
        REQUIRE(reply.has_value());
        const auto& answer = reply->message.responses.at(0).partition_responses.at(0);
        CHECK(answer.error_code == ErrorCode::kNone);
        CHECK(answer.base_offset == i / 4);
    }
}

TEST_CASE("pipelined produce requests keep their order on every core and in the answers") {
    for (std::uint64_t seed = 1; seed <= 5; ++seed) {
        Cluster cluster(seed, {}, 3);
        cluster.run(pipeline);
    }
}

Task<void> produce_then_look(Wire& wire) {
    co_await create_topic(wire, "t", 1);
    for (int i = 0; i < 5; ++i) {
        co_await send(wire, 9, produce_request("t", 0, batch_of({"x"}), 0));
    }
    // acks=0 gets no response, but later requests on the connection see the records.
    protocol::ListOffsetsRequest latest;
    latest.replica_id = -1;
    auto& topic = latest.topics.emplace_back();
    topic.name = "t";
    topic.partitions.push_back({.partition_index = 0, .timestamp = -1});
    const auto reply = co_await call(wire, 7, std::move(latest));
    CHECK(reply.message.topics.at(0).partitions.at(0).offset == 5);
}

TEST_CASE("a request after produce requests without answers sees their records") {
    Cluster cluster;
    cluster.run(produce_then_look);
}

// ---- moving a connection to its partitions' core ----

/// Keeps four produce requests in flight. The first record gets the offset `first`.
Task<void> produce_four(Wire& wire, std::int32_t partition, std::int64_t first) {
    const std::int32_t before = wire.correlation_id;
    for (int i = 0; i < 4; ++i) {
        const Buffer batch = batch_of({std::to_string(first + i)});
        co_await send(wire, 9, produce_request("t", partition, batch, 1));
    }
    for (int i = 0; i < 4; ++i) {
        const auto reply = co_await receive<protocol::ProduceResponse>(wire, 9, before + 1 + i);
        REQUIRE(reply.has_value());
        const auto& answer = reply->message.responses.at(0).partition_responses.at(0);
        CHECK(answer.base_offset == first + i);
    }
}

/// Sends many requests for one partition, and uses a fetch session.
Task<void> use_one_partition(Wire& wire, std::int32_t partition) {
    protocol::FetchRequest fetch = fetch_request("t", partition, 0);
    fetch.max_wait_ms = 0;
    fetch.session_epoch = 0;
    const auto begun = co_await call(wire, 12, fetch);
    REQUIRE(begun.message.session_id != 0);
    fetch.session_id = begun.message.session_id;
    std::int64_t produced = 0;
    for (int round = 0; round < 40; ++round) {
        co_await produce_four(wire, partition, produced);
        produced += 4;
        fetch.topics[0].partitions[0].fetch_offset = produced - 1;
        fetch.session_epoch = round + 1;
        const auto news = co_await call(wire, 12, fetch);
        REQUIRE(news.message.error_code == ErrorCode::kNone);
        const auto values = values_in(news.message.responses.at(0).partitions.at(0).records.view());
        CHECK(values == std::vector<std::string>{std::to_string(produced - 1)});
    }
}

Task<void> use_every_partition(Wire& wire) {
    co_await create_topic(wire, "t", 4);
    for (std::int32_t partition = 0; partition < 4; ++partition) {
        co_await use_one_partition(wire, partition);
    }
}

TEST_CASE("a connection moves to the core of the partition that it uses, and nobody notices") {
    for (std::uint64_t seed = 1; seed <= 5; ++seed) {
        Cluster cluster(seed, {}, 4);
        cluster.run(use_every_partition);
        const std::string metrics = cluster.metrics();
        // The four partitions are on four cores, and the connection may have started on one of
        // them.
        const bool moved = metrics.find("dlog_connections_moved_total 3\n") != std::string::npos ||
                           metrics.find("dlog_connections_moved_total 4\n") != std::string::npos;
        CHECK_MESSAGE(moved, metrics);
        CHECK(metrics.find("dlog_fetch_sessions 4\n") != std::string::npos);
        cluster.stop();
    }
}

// ---- long polls and sessions ----

Task<void> produce_later(port::Ports& ports, Duration delay) {
    co_await port::sleep_for(ports.clock, delay);
    Wire wire{.ports = ports};
    CHECK(co_await connect(wire));
    co_await produce(wire, "t", 1, batch_of({"late"}));
}

Task<void> wait_for_record(Wire& wire) {
    co_await create_topic(wire, "t", 2);
    wire.ports.spawn.spawn(produce_later(wire.ports, milliseconds(200)));
    protocol::FetchRequest request = fetch_request("t", 0, 0);
    request.topics[0].partitions.push_back(request.topics[0].partitions[0]);
    request.topics[0].partitions[1].partition = 1;
    request.max_wait_ms = 60'000;
    const Instant begin = wire.ports.clock.now();
    const auto reply = co_await call(wire, 12, std::move(request));
    const Duration waited = wire.ports.clock.now() - begin;
    CHECK(waited >= milliseconds(200));
    CHECK(waited < seconds(5));
    bool has_record = false;
    for (const auto& data : reply.message.responses.at(0).partitions) {
        if (values_in(data.records.view()) == std::vector<std::string>{"late"}) has_record = true;
    }
    CHECK(has_record);
    // No more records arrive, so the long poll ends at its timeout.
    protocol::FetchRequest idle = fetch_request("t", 0, 0);
    idle.max_wait_ms = 300;
    const Instant idle_begin = wire.ports.clock.now();
    const auto nothing = co_await call(wire, 12, std::move(idle));
    CHECK(wire.ports.clock.now() - idle_begin >= milliseconds(300));
    CHECK(nothing.message.responses.at(0).partitions.at(0).records.size() == 0);
}

TEST_CASE("a fetch waits for a record on any core, and no longer than asked") {
    for (std::uint64_t seed = 1; seed <= 4; ++seed) {
        Cluster cluster(seed);
        cluster.run(wait_for_record);
    }
}

Task<void> use_session(Wire& wire) {
    co_await create_topic(wire, "t", 2);
    protocol::FetchRequest request = fetch_request("t", 0, 0);
    request.topics[0].partitions.push_back(request.topics[0].partitions[0]);
    request.topics[0].partitions[1].partition = 1;
    request.max_wait_ms = 10;
    request.session_epoch = 0;
    const auto full = co_await call(wire, 12, std::move(request));
    REQUIRE(full.message.session_id != 0);
    CHECK(full.message.responses.at(0).partitions.size() == 2);

    protocol::FetchRequest next;
    next.max_wait_ms = 10;
    next.min_bytes = 1;
    next.max_bytes = 1 << 20;
    next.session_id = full.message.session_id;
    next.session_epoch = 1;
    const auto nothing = co_await call(wire, 12, next);
    CHECK(nothing.message.responses.empty());

    co_await produce(wire, "t", 1, batch_of({"news"}));
    next.session_epoch = 2;
    const auto news = co_await call(wire, 12, next);
    REQUIRE(news.message.responses.size() == 1);
    CHECK(news.message.responses[0].partitions.size() == 1);
    CHECK(news.message.responses[0].partitions[0].partition_index == 1);

    const auto repeated = co_await call(wire, 12, next);
    CHECK(repeated.message.error_code == ErrorCode::kInvalidFetchSessionEpoch);
    next.session_id += 1;
    const auto unknown = co_await call(wire, 12, next);
    CHECK(unknown.message.error_code == ErrorCode::kFetchSessionIdNotFound);
}

TEST_CASE("an incremental fetch session sends only what is new (KIP-227)") {
    Cluster cluster;
    cluster.run(use_session);
}

// ---- bad peers ----

Task<void> expect_end(Wire& wire) {
    std::uint8_t byte[1];
    const auto end = co_await port::read_exactly(*wire.connection, byte);
    CHECK((!end || !*end));
}

Task<void> send_unknown_api(Wire& wire) {
    const std::uint8_t bytes[] = {0, 0, 0, 10, 0x7f, 0, 0, 0, 0, 0, 0, 1, 0xff, 0xff};
    CHECK(co_await send_bytes(wire, Buffer::copy_of(bytes)));
    co_await expect_end(wire);
}

Task<void> send_http(Wire& wire) {
    CHECK(co_await send_bytes(wire, Buffer::copy_of(as_bytes("GET / HTTP/1.1\r\n\r\n"))));
    co_await expect_end(wire);
}

Task<void> send_broken_body(Wire& wire) {
    // A Metadata v9 request whose array length exceeds its size.
    const std::uint8_t bytes[] = {0, 0, 0,    15,   0, 3,    0,    9,    0,   0,
                                  0, 1, 0xff, 0xff, 0, 0xff, 0xff, 0xff, 0x7f};
    CHECK(co_await send_bytes(wire, Buffer::copy_of(bytes)));
    co_await expect_end(wire);
}

Task<void> send_half(Wire& wire) {
    const std::uint8_t bytes[] = {0, 0, 1, 0, 0, 3};
    CHECK(co_await send_bytes(wire, Buffer::copy_of(bytes)));
    co_await expect_end(wire);
}

Task<void> stay_idle(Wire& wire) {
    const Instant begin = wire.ports.clock.now();
    co_await expect_end(wire);
    CHECK(wire.ports.clock.now() - begin >= seconds(30));
}

TEST_CASE("a broken, half or missing request ends its own connection and no other") {
    node::NodeConfig config;
    config.connection_idle_max = seconds(40);
    config.write_stall_max = seconds(10);
    Cluster cluster(1, config);
    cluster.run(send_unknown_api);
    cluster.run(send_http);
    cluster.run(send_broken_body);
    cluster.run(send_half);
    cluster.run(stay_idle);
    cluster.run(produce_and_fetch);
}

Task<void> never_read(Wire& wire) {
    co_await create_topic(wire, "t", 1);
    co_await produce(wire, "t", 0, batch_of({std::string(500'000, 'x')}));
    // Request far more responses than any socket buffer holds, and read none of them.
    for (int i = 0; i < 200; ++i) {
        protocol::Writer writer;
        static_cast<void>(protocol::encode_request_frame(writer, 12, 100 + i, std::string("t"),
                                                         fetch_request("t", 0, 0)));
        if (!co_await send_bytes(wire, writer.take())) co_return;
    }
    co_await port::sleep_for(wire.ports.clock, seconds(60));
    const bool is_open = co_await send_bytes(wire, Buffer::copy_of(as_bytes("x")));
    CHECK(!is_open);
}

/// Announces a 5 MB request and sends it byte by byte until the node closes the connection.
Task<void> trickle(Wire* wire, bool* is_closed) {
    const std::uint8_t length[] = {0, 0x4c, 0x4b, 0x40};
    Buffer next = Buffer::copy_of(length);
    while (co_await send_bytes(*wire, std::move(next))) {
        co_await port::sleep_for(wire->ports.clock, seconds(1));
        next = Buffer::copy_of(as_bytes("x"));
    }
    *is_closed = true;
}

Task<void> produce_beside_a_slow_client(Wire& wire, Duration head_start) {
    Wire slow{.ports = wire.ports};
    CHECK(co_await connect(slow));
    bool is_closed = false;
    wire.ports.spawn.spawn(trickle(&slow, &is_closed));
    co_await port::sleep_for(wire.ports.clock, head_start);
    CHECK(!is_closed);
    const auto answer = co_await produce(wire, "t", 0, batch_of({std::string(500'000, 'x')}));
    CHECK(answer.error_code == ErrorCode::kNone);
    while (!is_closed) co_await port::sleep_for(wire.ports.clock, seconds(1));
}

TEST_CASE("a request that comes slowly may take its time until others wait for its memory") {
    node::NodeConfig config;
    config.write_stall_max = seconds(10);
    config.request_memory_bytes_max = 5'000'000;
    Cluster cluster(1, config, 1);
    cluster.run([](Wire& wire) { return create_topic(wire, "t", 1); });
    for (const Duration head_start : {seconds(30), seconds(1)}) {
        cluster.run([&](Wire& wire) { return produce_beside_a_slow_client(wire, head_start); });
    }
    CHECK(cluster.metrics().find("dlog_connections_stalled_total 2\n") != std::string::npos);
}

Task<void> announce_large_request(Wire& wire) {
    const std::uint8_t one_mebibyte[] = {0, 0x10, 0, 0};
    CHECK(co_await send_bytes(wire, Buffer::copy_of(one_mebibyte)));
    // The connection stays open until the test ends. The clock is simulated.
    co_await port::sleep_for(wire.ports.clock, seconds(600));
}

Task<void> produce_large_batch(Wire& wire) {
    co_await create_topic(wire, "t", 1);
    const auto response = co_await produce(wire, "t", 0, batch_of({std::string(500'000, 'x')}));
    CHECK(response.error_code == ErrorCode::kNone);
}

TEST_CASE("a client that only announces large requests takes no more than its share of memory") {
    node::NodeConfig config;
    config.request_memory_bytes_max = 8 << 20;
    bool is_done = false;
    Cluster cluster(1, config, 1);
    port::Ports& greedy = cluster.world.add_host("greedy").ports();
    for (int i = 0; i < 10; ++i) {
        greedy.spawn.spawn(Cluster::run_script(greedy, announce_large_request, is_done));
    }
    cluster.world.run_for(seconds(1));
    cluster.run(produce_large_batch);
    CHECK(cluster.metrics().contains("dlog_connections_stalled_total 0\n"));
}

Task<void> list_topics(Wire& wire) {
    protocol::MetadataRequest all;
    all.topics = std::nullopt;
    CHECK((co_await call(wire, 12, all)).message.brokers.size() == 1);
}

TEST_CASE("a client that never reads its responses is closed") {
    node::NodeConfig config;
    config.write_stall_max = seconds(10);
    Cluster cluster(1, config);
    cluster.run(never_read);
    cluster.run(list_topics);
}

Task<ErrorCode> create_with_large_setting(Wire& wire, int number) {
    protocol::CreateTopicsRequest request;
    auto& topic = request.topics.emplace_back();
    topic.name = "t" + std::to_string(number);
    topic.num_partitions = 1;
    topic.replication_factor = 1;
    topic.configs.push_back({.name = "mirror.source", .value = std::string(10'000, 'x')});
    co_return (co_await call(wire, 7, std::move(request))).message.topics.at(0).error_code;
}

Task<void> fill_metadata(Wire& wire) {
    for (int i = 0; i < 7; ++i)
        CHECK(co_await create_with_large_setting(wire, i) == ErrorCode::kNone);
    CHECK(co_await create_with_large_setting(wire, 7) == ErrorCode::kPolicyViolation);
    protocol::DeleteTopicsRequest deletion;
    deletion.topics.push_back({.name = "t0"});
    CHECK((co_await call(wire, 6, deletion)).message.responses.at(0).error_code ==
          ErrorCode::kNone);
    CHECK(co_await create_with_large_setting(wire, 7) == ErrorCode::kNone);
}

TEST_CASE("the metadata does not outgrow a snapshot, and a deletion frees space") {
    node::NodeConfig config;
    config.metadata_segment_bytes = 100'000;
    config.metadata_snapshot_bytes = 20'000;
    Cluster(1, config).run(fill_metadata);
}

// ---- the data directory ----

Task<void> note_id_and_delete(Wire& wire, TopicId& id) {
    co_await create_topic(wire, "t", 2);
    protocol::MetadataRequest request;
    request.topics.emplace();
    request.topics->push_back({.name = "t"});
    const auto described = co_await call(wire, 12, std::move(request));
    id = described.message.topics.at(0).topic_id;
    protocol::DeleteTopicsRequest deletion;
    deletion.topics.push_back({.name = "t"});
    const auto reply = co_await call(wire, 6, std::move(deletion));
    CHECK(reply.message.responses.at(0).error_code == ErrorCode::kNone);
}

struct Found {
    bool is_left = true;
    bool is_other_there = false;
    bool is_done = false;
};

Task<void> make_dirs(port::Ports& ports, std::string left, std::string other, Found& found) {
    CHECK((co_await ports.disk.make_directories(left)).has_value());
    CHECK((co_await ports.disk.make_directories(other)).has_value());
    found.is_done = true;
}

Task<void> look_for_dirs(port::Ports& ports, std::string left, std::string other, Found& found) {
    found.is_left = (co_await ports.disk.stat_path(left)).has_value();
    found.is_other_there = (co_await ports.disk.stat_path(other)).has_value();
    found.is_done = true;
}

Task<void> make_and_delete(Wire& wire) {
    co_await create_topic(wire, "t", 3);
    co_await produce(wire, "t", 1, batch_of({"x"}));
    protocol::DeleteTopicsRequest request;
    request.topic_names.push_back("t");
    const auto reply = co_await call(wire, 5, std::move(request));
    CHECK(reply.message.responses.at(0).error_code == ErrorCode::kNone);
}

TEST_CASE("nothing of a deleted topic stays in the data folder") {
    Cluster cluster;
    cluster.run(make_and_delete);
    CHECK(cluster.host.disk().image.find("data/topics").has_value());
    CHECK_FALSE(cluster.host.disk().image.find("data/topics/t").has_value());
}

TEST_CASE("what a crash left of a deleted topic is removed at the next start, and nothing else") {
    Cluster cluster;
    TopicId id;
    cluster.run([&id](Wire& wire) { return note_id_and_delete(wire, id); });
    const std::string left = partition::partition_dir(
        "data", {.topic = "t", .topic_id = id, .partition = PartitionId(1)});
    const std::string other = "data/topics/t/1-00000000";
    Found found;
    cluster.host.ports().spawn.spawn(make_dirs(cluster.host.ports(), left, other, found));
    CHECK(cluster.world.run_until([&] { return found.is_done; }, seconds(10)));
    cluster.stop();
    cluster.world.kill(cluster.host);
    cluster.world.run_for(milliseconds(1));
    cluster.world.restart(cluster.host);
    cluster.wait_for_start();
    found.is_done = false;
    cluster.host.ports().spawn.spawn(look_for_dirs(cluster.host.ports(), left, other, found));
    CHECK(cluster.world.run_until([&] { return found.is_done; }, seconds(10)));
    CHECK(!found.is_left);
    CHECK(found.is_other_there);
}

Task<void> delete_topic(Wire& wire, std::string name) {
    protocol::DeleteTopicsRequest request;
    request.topic_names.push_back(name);
    const auto reply = co_await call(wire, 5, std::move(request));
    CHECK(reply.message.responses.at(0).error_code == ErrorCode::kNone);
}

Task<void> make_topics(Wire& wire) {
    for (const std::string name : {"t", "u"}) co_await create_topic(wire, name, 1);
    CHECK((co_await produce(wire, "t", 0, batch_of({"a"}))).error_code == ErrorCode::kNone);
}

Task<void> use_full_disk(Wire& wire) {
    const auto refused = co_await produce(wire, "t", 0, batch_of({"b"}));
    CHECK(refused.error_code == ErrorCode::kKafkaStorageError);
    const auto kept = co_await call(wire, 12, fetch_request("t", 0, 0));
    const auto& data = kept.message.responses.at(0).partitions.at(0);
    CHECK(values_in(data.records.view()) == std::vector<std::string>{"a"});
    co_await delete_topic(wire, "u");
}

/// Fills the disk completely, as another program might.
void fill_disk(sim::Image& image) {
    image.set_capacity_bytes(16 << 20);
    const auto file = image.open("filler", port::OpenMode::kCreate);
    REQUIRE(file.has_value());
    const std::vector<std::uint8_t> bytes(image.capacity_bytes() - image.used_bytes());
    CHECK(image.write(**file, 0, bytes).has_value());
}

TEST_CASE("on a full disk a node starts, reads and deletes; it goes on when there is room") {
    Cluster cluster;
    sim::Image& image = cluster.host.disk().image;
    cluster.run(make_topics);
    cluster.world.run_for(seconds(3));
    fill_disk(image);
    cluster.restart(testing::Ending::kKill);
    cluster.run(use_full_disk);

    REQUIRE(image.remove("filler").has_value());
    cluster.world.run_for(seconds(3));
    CHECK(image.find("data/reserve").has_value());
    cluster.run([](Wire& wire) { return delete_topic(wire, "t"); });
    cluster.run(make_topics);

    // The node behaves the same way when the disk fills up while it runs.
    fill_disk(image);
    cluster.world.run_for(seconds(3));
    cluster.run(use_full_disk);
}

TEST_CASE("a data folder of another node is refused in words") {
    Cluster cluster;
    cluster.stop();
    cluster.world.kill(cluster.host);
    cluster.world.run_for(milliseconds(1));
    node::NodeConfig other;
    other.node_id = NodeId(2);
    other.listeners = {{.listen = {"node", 9092}, .advertised = {"node", 9092}}};
    other.data_dir = "data";
    cluster.world.restart(cluster.host);
    cluster.wait_for_start();
    cluster.stop();
    auto second = std::make_unique<testing::NodeProgram>(cluster.host, other);
    CHECK(cluster.world.run_until([&] { return !second->failure.empty(); }, seconds(10)));
    CHECK(second->failure.find("belongs to node 1, but this is node 2") != std::string::npos);
}

}  // namespace
}  // namespace dlog::broker
