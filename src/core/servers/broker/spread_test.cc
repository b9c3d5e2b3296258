/// Tests record-level replication: each batch is stored on some replicas, and all replicas serve
/// it.
#include <string>

#include "broker/testing_nodes.h"
#include "protocol/messages/delete_records.h"

namespace dlog::broker::testing {

namespace {

constexpr std::size_t kValueBytes = 100'000;

Task<void> create_spread(Wire& wire, ErrorCode expected = ErrorCode::kNone,
                         std::string policy = "delete") {
    protocol::CreateTopicsRequest request;
    auto& topic = request.topics.emplace_back();
    topic.name = "t";
    topic.num_partitions = 1;
    topic.replication_factor = 5;
    topic.configs.push_back({.name = "replication.mode", .value = "record"});
    topic.configs.push_back({.name = "cleanup.policy", .value = policy});
    const auto reply = co_await call(wire, 7, std::move(request));
    CHECK_MESSAGE(reply.message.topics.at(0).error_code == expected,
                  reply.message.topics.at(0).error_message.value_or(""));
}

std::string value_of(int number) {
    std::string value = std::to_string(number) + ":";
    value.resize(kValueBytes, static_cast<char>('a' + number % 26));
    return value;
}

/// Reads [0, count) from the connected node, as a consumer in that node's rack does.
Task<void> read_from_rack(Wire& wire, std::string rack, int count, int& found) {
    for (found = 0; found < count;) {
        auto request = fetch_request("t", 0, found);
        request.rack_id = rack;
        auto reply = co_await call(wire, 12, std::move(request));
        const auto& partition = reply.message.responses.at(0).partitions.at(0);
        const int before = found;
        for (const std::string& value : values_in(partition.records.view())) {
            if (value != value_of(found)) co_return;
            ++found;
        }
        if (found == before) co_return;
    }
}

std::size_t stored_bytes(Nodes& nodes, std::int32_t node) {
    std::size_t bytes = 0;
    const sim::HostDisk& disk = nodes.host(node).disk();
    for (const std::string& path : disk.image.files_under("data/topics/t")) {
        if (path.ends_with(".log")) bytes += disk.contents(path).size();
    }
    return bytes;
}

void append_some(Nodes& nodes, std::int32_t leader, int from, int to) {
    for (int i = from; i < to; ++i) {
        nodes.run(leader, [i](Wire& wire) { return append_values(wire, "t", {value_of(i)}); });
    }
}

void check_read(Nodes& nodes, std::int32_t node, int count) {
    int found = 0;
    nodes.run(node, [&](Wire& wire) {
        return read_from_rack(wire, "r" + std::to_string(node), count, found);
    });
    CHECK_MESSAGE(found == count, nodes.world.last_lines(20));
}

/// Three nodes with a topic of several segments, whose records have one copy each.
struct SingleCopies : Nodes {
    static constexpr int kCount = 30;

    SingleCopies() : Nodes(3) {
        wait_for_all();
        run(1, [](Wire& wire) {
            return create_replicated(wire, "t", 1,
                                     {{"replication.mode", "record"},
                                      {"write.quorum", "1"},
                                      {"internal.segment.bytes", "150000"}});
        });
        world.run_for(seconds(2));
        leader = leader_of(*this, 1, "t");
        append_some(*this, leader, 0, kCount);
        world.run_for(seconds(1));
    }

    bool has_first_segment(std::int32_t node) {
        return std::ranges::any_of(
            host(node).disk().image.files_under("data/topics/t"),
            [](const std::string& path) { return path.ends_with("/00000000000000000000.log"); });
    }

    void lose_first_segment_and_checkpoint(std::int32_t node) {
        world.kill(host(node));
        auto& image = host(node).disk().image;
        for (const std::string& path : image.files_under("data/topics/t")) {
            if (path.contains("/00000000000000000000.") || path.ends_with("log.checkpoint"))
                REQUIRE(image.remove(path).has_value());
        }
        world.restart(host(node));
        wait_for_all();
        world.run_for(seconds(10));
    }

    std::int32_t leader = 0;
};

/// A read of lost records must fail, and not skip them.
Task<void> check_nothing_is_deleted(Wire& wire) {
    const auto reply = co_await call(wire, 12, fetch_request("t", 0, 0));
    const auto& partition = reply.message.responses.at(0).partitions.at(0);
    CHECK(partition.error_code != ErrorCode::kOffsetOutOfRange);
    CHECK(partition.log_start_offset <= 0);
}

Task<void> delete_records_before(Wire& wire, std::int64_t offset) {
    protocol::DeleteRecordsRequest request;
    request.topics.push_back({.name = "t", .partitions = {{.offset = offset}}});
    request.timeout_ms = 1000;
    (void)co_await call(wire, 2, std::move(request));
}

}  // namespace

TEST_CASE("a spread topic lies with a write quorum, and every replica serves all of it") {
    Nodes nodes(5);
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) { return create_spread(wire); });
    const std::int32_t leader = leader_of(nodes, 1, "t");
    constexpr int kCount = 30;
    append_some(nodes, leader, 0, kCount);
    nodes.world.run_for(seconds(1));
    std::size_t stored = 0;
    for (std::int32_t node = 1; node <= 5; ++node) stored += stored_bytes(nodes, node);
    CHECK(stored > 3 * kCount * kValueBytes);
    CHECK(stored < 3 * kCount * kValueBytes + 100'000);
    for (std::int32_t node = 1; node <= 5; ++node) check_read(nodes, node, kCount);

    // Any two nodes may fail: the others still have all records and keep serving.
    nodes.world.crash(nodes.host(leader));
    const std::int32_t next = next_leader_of(nodes, leader % 5 + 1, "t", leader);
    REQUIRE(next > 0);
    append_some(nodes, next, kCount, kCount + 5);
    nodes.world.crash(nodes.host(next));
    std::int32_t last = next;
    for (std::int32_t node = 1; node <= 5 && last == next; ++node) {
        if (node != leader && node != next) last = next_leader_of(nodes, node, "t", next);
    }
    REQUIRE(last > 0);
    check_read(nodes, last, kCount + 5);
}

TEST_CASE("with write.quorum=1, the files that one replica loses delete no other's records") {
    SingleCopies nodes;
    const std::int32_t leader = nodes.leader;
    for (const std::int32_t victim : {leader % 3 + 1, leader}) {
        nodes.lose_first_segment_and_checkpoint(victim);
        nodes.kill_and_restart(victim);
        nodes.world.run_for(seconds(70));
        CHECK(nodes.has_first_segment((leader + 1) % 3 + 1));
        nodes.run(leader_of(nodes, 1, "t"), check_nothing_is_deleted);
    }
}

TEST_CASE(
    "a leader that has lost its first records refills a new disk only once they are deleted") {
    SingleCopies nodes;
    const std::int32_t replaced = nodes.leader % 3 + 1;
    const std::int32_t intact = replaced % 3 + 1;
    nodes.lose_first_segment_and_checkpoint(nodes.leader);
    nodes.world.run_for(seconds(20));
    REQUIRE(leader_of(nodes, intact, "t") == nodes.leader);
    nodes.world.crash(nodes.host(replaced));
    nodes.host(replaced).disk().replace();
    nodes.world.restart(nodes.host(replaced));
    nodes.world.run_for(seconds(70));
    nodes.run(leader_of(nodes, intact, "t"), check_nothing_is_deleted);

    nodes.run(leader_of(nodes, intact, "t"),
              [](Wire& wire) { return delete_records_before(wire, SingleCopies::kCount); });
    append_some(nodes, leader_of(nodes, intact, "t"), 0, 3);
    nodes.world.run_for(seconds(20));
    CHECK(stored_bytes(nodes, replaced) > 0);
}

TEST_CASE("a topic whose records are spread is not compacted") {
    Nodes nodes(5);
    nodes.wait_for_all();
    nodes.run(1,
              [](Wire& wire) { return create_spread(wire, ErrorCode::kInvalidConfig, "compact"); });
}

}  // namespace dlog::broker::testing
