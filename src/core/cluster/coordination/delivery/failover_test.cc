/// Share consumers on three simulated nodes, while nodes crash and their clocks jump.
#include <doctest/doctest.h>

#include <map>
#include <set>

#include "base/random.h"
#include "broker/testing_nodes.h"
#include "protocol/messages/find_coordinator.h"
#include "protocol/messages/incremental_alter_configs.h"
#include "protocol/messages/share_acknowledge.h"
#include "protocol/messages/share_fetch.h"
#include "protocol/messages/share_group_heartbeat.h"

namespace dlog::broker::testing {
namespace {

constexpr std::int64_t kQueuedRecords = 300;

/// The consumers' behaviour depends on the offset, which is also the record's value.
bool is_rejected(std::int64_t offset) {
    return offset % 17 == 3;
}
bool is_always_released(std::int64_t offset) {
    return offset % 29 == 5;
}

struct QueueHistory {
    TopicId topic;
    /// A node has confirmed the acceptance of these offsets.
    std::set<std::int64_t> confirmed;
    /// These acceptances were sent, whatever their outcome.
    std::set<std::int64_t> accepted;
    std::int64_t redeliveries = 0;
    bool is_over = false;
    int running = 0;
};

/// Unlike `call`, this tolerates a connection that ends.
template <class Request>
Task<std::optional<Reply<typename Request::Response>>> attempt(Wire& wire, std::int16_t version,
                                                               Request request) {
    protocol::Writer writer;
    REQUIRE(
        protocol::encode_request_frame(writer, version, ++wire.correlation_id, "test", request));
    if (!co_await send_bytes(wire, writer.take())) co_return std::nullopt;
    co_return co_await receive<typename Request::Response>(wire, version, wire.correlation_id);
}

/// Fetches once and acknowledges. Returns false if the session cannot continue.
Task<bool> consume_once(Wire& wire, std::string member, std::int32_t epoch, QueueHistory& history,
                        Random& random) {
    protocol::ShareFetchRequest fetch;
    fetch.group_id = "g";
    fetch.member_id = member;
    fetch.share_session_epoch = epoch;
    fetch.max_wait_ms = 100;
    fetch.max_records = 4;
    fetch.share_acquire_mode = 1;
    fetch.topics.push_back({.topic_id = history.topic, .partitions = {{.partition_index = 0}}});
    const std::set<std::int64_t> confirmed_before = history.confirmed;
    const auto fetched = co_await attempt(wire, 2, std::move(fetch));
    if (!fetched || fetched->message.error_code != ErrorCode::kNone) co_return false;
    protocol::ShareAcknowledgeRequest acknowledge;
    acknowledge.group_id = "g";
    acknowledge.member_id = member;
    acknowledge.share_session_epoch = epoch + 1;
    acknowledge.topics.push_back({.topic_id = history.topic, .partitions = {{}}});
    std::vector<std::int64_t> accepted;
    for (const auto& topic : fetched->message.responses) {
        const auto& partition = topic.partitions.at(0);
        if (partition.error_code != ErrorCode::kNone) co_return false;
        const std::vector<std::string> values = values_in(partition.records.view());
        for (const auto& range : partition.acquired_records) {
            for (std::int64_t offset = range.first_offset; offset <= range.last_offset; ++offset) {
                CHECK_MESSAGE(!confirmed_before.contains(offset), offset, " is delivered again");
                CHECK(std::ranges::count(values, std::to_string(offset)) == 1);
                history.redeliveries += range.delivery_count > 1 ? 1 : 0;
                const std::int8_t type = is_rejected(offset)          ? 3
                                         : is_always_released(offset) ? 2
                                                                      : 1;
                if (type == 1) accepted.push_back(offset);
                acknowledge.topics[0].partitions[0].acknowledgement_batches.push_back(
                    {offset, offset, {type}});
            }
        }
    }
    // The consumer sometimes dies, and sometimes works for longer than its locks last.
    if (random.below(40) == 0) co_return false;
    co_await port::sleep_for(wire.ports.clock, milliseconds(random.below(30) == 0 ? 1500 : 150));
    history.accepted.insert(accepted.begin(), accepted.end());
    const auto result = co_await attempt(wire, 2, std::move(acknowledge));
    if (!result || result->message.error_code != ErrorCode::kNone) co_return false;
    if (!accepted.empty() &&
        result->message.responses.at(0).partitions.at(0).error_code == ErrorCode::kNone) {
        history.confirmed.insert(accepted.begin(), accepted.end());
    }
    co_return true;
}

/// Tries the nodes in turn. It joins at the coordinator, and fetches from the leader.
Task<void> run_share_consumer(port::Ports& ports, std::string member, QueueHistory& history,
                              std::uint64_t seed) {
    Random random(seed);
    ++history.running;
    for (std::int32_t turn = 0; !history.is_over; ++turn) {
        co_await port::sleep_for(ports.clock, milliseconds(30));
        Wire wire{.ports = ports};
        if (!co_await connect(wire, host_name(1 + (turn % 3)))) continue;
        protocol::ShareGroupHeartbeatRequest join;
        join.group_id = "g";
        join.member_id = member;
        join.subscribed_topic_names = {{"t"}};
        bool is_open = (co_await attempt(wire, 1, std::move(join))).has_value();
        for (std::int32_t epoch = 0; is_open && epoch < 20 && !history.is_over; epoch += 2) {
            is_open = co_await consume_once(wire, member, epoch, history, random);
        }
    }
    --history.running;
}

Task<void> set_up_queue(Wire& wire, QueueHistory& history) {
    co_await create_replicated(wire, "t", 1);
    co_await create_replicated(wire, "dlq.jobs", 1);
    history.topic = (co_await ask_metadata(wire, "t")).topics.at(0).topic_id;
    protocol::FindCoordinatorRequest find;
    find.coordinator_keys = {"g"};
    co_await call(wire, 4, std::move(find));
    protocol::IncrementalAlterConfigsRequest alter;
    alter.resources.push_back(
        {.resource_type = kGroupResource,
         .resource_name = "g",
         .configs = {{.name = "share.auto.offset.reset", .value = "earliest"},
                     {.name = "errors.deadletterqueue.topic.name", .value = "dlq.jobs"},
                     {.name = "errors.deadletterqueue.copy.record.enable", .value = "true"}}});
    const auto altered = co_await call(wire, 1, std::move(alter));
    CHECK(altered.message.responses.at(0).error_code == ErrorCode::kNone);
}

Task<void> fill_queue(Wire& wire) {
    for (std::int64_t first = 0; first < kQueuedRecords; first += 10) {
        std::vector<std::string> values;
        for (std::int64_t i = first; i < first + 10; ++i) values.push_back(std::to_string(i));
        co_await append_values(wire, "t", std::move(values));
    }
}

TEST_CASE("every queued record is acknowledged or dead-lettered, under failovers and clock jumps") {
    for (std::uint64_t seed = 1; seed <= 6; ++seed) {
        CAPTURE(seed);
        Nodes nodes(3, seed, {{"group.share.record.lock.duration.ms", "1000"}});
        nodes.wait_for_all();
        QueueHistory history;
        nodes.run(1, [&](Wire& wire) { return set_up_queue(wire, history); });
        nodes.run(leader_of(nodes, 1, "t"), fill_queue);
        for (const char* const member : {"a", "b", "c"}) {
            port::Ports& ports = nodes.client.ports();
            ports.spawn.spawn(run_share_consumer(
                ports, member, history, (seed * 256) + static_cast<unsigned char>(*member)));
        }
        Random random(seed);
        for (std::int32_t round = 0; round < 6; ++round) {
            nodes.world.run_for(milliseconds(static_cast<std::int64_t>(300 + random.below(900))));
            sim::Host& host = nodes.host(static_cast<std::int32_t>(1 + random.below(3)));
            host.set_wall_skew(seconds(static_cast<std::int64_t>(random.below(7200)) - 3600));
            // A killed process closes its connections, so the consumers need no timeouts.
            sim::Host& victim = nodes.host(1 + (round % 3));
            nodes.world.kill(victim);
            nodes.world.run_for(seconds(1));
            nodes.world.restart(victim);
            nodes.wait_for_all();
        }
        nodes.world.run_for(seconds(40));
        history.is_over = true;
        REQUIRE(nodes.world.run_until([&] { return history.running == 0; }, seconds(30)));

        std::vector<std::string> dead;
        nodes.run(leader_of(nodes, 1, "dlq.jobs"),
                  [&](Wire& wire) { return read_values(wire, "dlq.jobs", dead); });
        for (std::int64_t offset = 0; offset < kQueuedRecords; ++offset) {
            CAPTURE(offset);
            const bool is_dead = std::ranges::count(dead, std::to_string(offset)) > 0;
            CHECK((is_dead || history.accepted.contains(offset)));
            if (is_rejected(offset) || is_always_released(offset)) CHECK(is_dead);
        }
        CHECK(history.confirmed.size() > kQueuedRecords / 2);
        CHECK(history.redeliveries > 0);
    }
}

}  // namespace
}  // namespace dlog::broker::testing
