/// Tests splits and merges on complete nodes in the simulator.
#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "broker/testing_nodes.h"
#include "client/admin/admin.h"
#include "client/admin/delete_records.h"
#include "client/consumer/group_member.h"
#include "client/consumer/record_cursor.h"
#include "client/producer/producer.h"
#include "client/producer/transactions.h"
#include "protocol/messages/offset_fetch.h"
#include "protocol/range_client.h"

namespace dlog::broker::testing {
namespace {

using Numbers = std::vector<std::int32_t>;
/// The values of each key, in the order of their first delivery.
using KeyHistory = std::map<std::string, std::vector<int>>;

client::ClusterConfig client_config(std::int32_t count) {
    client::ClusterConfig config{.request_timeout = seconds(2), .backoff_max = milliseconds(200)};
    config.connection.connect_timeout = seconds(1);
    for (std::int32_t node = 1; node <= count; ++node)
        config.bootstrap.push_back({host_name(node), 9092});
    return config;
}

/// Nodes with the topic "t", which starts with one partition. One node runs standalone.
struct Deployment {
    explicit Deployment(std::int32_t count, std::uint64_t seed = 1)
        : nodes(count == 1 ? 0 : count, seed), cluster(nodes.client.ports(), client_config(count)) {
        if (count == 1) nodes.add(1, {});
        nodes.wait_for_all();
        nodes.run(1, [](Wire& wire) {
            return create_replicated(wire, "t", 1, {{"partitioning", "range"}});
        });
    }
    ~Deployment() {
        cluster.close();
        nodes.world.run_for(seconds(5));
    }

    static Task<void> signal(Task<void> task, bool* is_done) {
        co_await std::move(task);
        *is_done = true;
    }
    template <class T>
    static Task<void> store(Task<T> task, std::optional<T>* result) {
        result->emplace(co_await std::move(task));
    }
    void finish(Task<void> task) {
        bool is_done = false;
        nodes.client.ports().spawn.spawn(signal(std::move(task), &is_done));
        REQUIRE(nodes.world.run_until([&] { return is_done; }, seconds(300)));
    }
    template <class T>
    T finish(Task<T> task) {
        std::optional<T> result;
        finish(store(std::move(task), &result));
        return *std::move(result);
    }
    [[nodiscard]] Instant deadline() { return nodes.client.ports().clock.now() + seconds(30); }
    client::TopicInfoPtr topic() {
        cluster.forget_topic("t");
        return finish(cluster.topic("t", false, deadline())).value();
    }
    bool begin_change(Numbers parents) {
        const std::int32_t count = topic()->ranges->size() + (parents.size() == 1 ? 2 : 1);
        return finish(client::create_partitions(cluster, "t", count, deadline(), parents))
            .has_value();
    }
    void await(const std::function<bool()>& condition) {
        for (int tries = 0; !condition(); ++tries) {
            REQUIRE_MESSAGE(tries < 3000, nodes.world.last_lines(40));
            nodes.world.run_for(milliseconds(100));
        }
    }
    void await_change() {
        await([this] { return !topic()->ranges->is_changing(); });
    }
    protocol::ProduceResponse::PartitionProduceResponse append(std::int32_t partition,
                                                               Buffer batch) {
        std::optional<protocol::ProduceResponse::PartitionProduceResponse> response;
        nodes.run(1, [&](Wire& wire) {
            wire.client_id = protocol::kRangeClientPrefix;
            return store(produce(wire, "t", partition, batch), &response);
        });
        return *response;
    }

    Nodes nodes;
    client::Cluster cluster;
};

/// An idempotent producer whose values count from 0.
struct Writer final : client::DeliveryListener {
    explicit Writer(Deployment& deployment, std::string transactional_id = {})
        : at(deployment),
          producer(at.cluster, {.transactional_id = std::move(transactional_id)}, *this) {
        producer.start();
    }
    ~Writer() override { at.finish(producer.close()); }

    void delivered(const client::Delivery& delivery) override {
        if (delivery.error == nullptr)
            acknowledged.insert(delivery.tags.begin(), delivery.tags.end());
    }
    Task<void> send() {
        const std::uint64_t number = sent++;
        const std::string key = std::to_string(number % 23);
        const std::string value = std::to_string(number);
        (void)co_await producer.send(
            {.topic = "t", .key = as_bytes(key), .value = as_bytes(value), .tag = number});
    }
    Task<void> run() {
        while (!is_stopping) {
            for (int i = 0; i < 3; ++i) co_await send();
            (void)co_await at.cluster.wait(milliseconds(30), kNever);
        }
        co_await producer.flush();
        has_stopped = true;
    }
    /// Writes one record in a new transaction, and leaves it open.
    void open_transaction() {
        REQUIRE(producer.transactions().begin());
        at.finish(send());
        at.finish(producer.flush());
    }

    Deployment& at;
    client::Producer producer;
    std::uint64_t sent = 0;
    std::set<std::uint64_t> acknowledged;
    bool is_stopping = false;
    bool has_stopped = false;
};

/// Adds the fetched values to `history`, and returns the offset after the last record, or -1.
Offset add_values(const client::Fetched& fetched, bool skips_repeats, KeyHistory& history) {
    Offset next = kNoOffset;
    client::RecordCursor cursor(fetched);
    while (const record::Record* const one = cursor.next().value()) {
        std::vector<int>& values = history[std::string(as_text(*one->key))];
        const int value = std::stoi(std::string(as_text(*one->value)));
        if (!skips_repeats || std::ranges::count(values, value) == 0) values.push_back(value);
        next = one->offset + 1;
    }
    return next;
}

/// A slow group member. It knows nothing about ranges, so only the coordinator orders its reads.
struct Member final : client::GroupListener {
    Member(Deployment& deployment, client::GroupProtocol protocol, KeyHistory& shared)
        : cluster(deployment.nodes.client.ports(), client_config(3)),
          fetcher(cluster, {.wait_max = milliseconds(100), .partition_bytes_max = 400}),
          member(cluster,
                 {.group = "g",
                  .protocol = protocol,
                  .heartbeat_interval = seconds(1),
                  .poll_interval_max = seconds(10)},
                 *this),
          history(shared) {
        member.subscribe({"t"});
        member.start();
    }

    Task<void> revoked(client::TopicPartitions partitions) override {
        for (const std::int32_t one : partitions["t"]) {
            fetcher.unassign("t", one);
            owned.erase(one);
        }
        co_return;
    }
    Task<void> lost(client::TopicPartitions partitions) override {
        return revoked(std::move(partitions));
    }
    Task<void> assigned(client::TopicPartitions added) override {
        client::Result<std::vector<client::CommittedOffset>> committed;
        do {
            committed =
                co_await client::committed_offsets(cluster, "g", cluster.default_deadline());
        } while (!committed && co_await cluster.wait(milliseconds(100), kNever));
        for (const std::int32_t one : committed ? added["t"] : Numbers()) {
            const auto found =
                std::ranges::find(*committed, one, &client::CommittedOffset::partition);
            owned[one] = found == committed->end() ? Offset(0) : found->offset;
            fetcher.assign("t", one, owned[one]);
        }
    }
    void failed(client::Error error) override { FAIL_CHECK(error.text()); }
    [[nodiscard]] Instant last_poll() const override { return cluster.ports().clock.now(); }

    Task<void> run() {
        while (co_await cluster.wait(milliseconds(150), kNever) && !is_stopping) {
            const auto polled = co_await fetcher.poll(cluster.default_deadline());
            for (const client::Fetched& one : polled.value_or(std::vector<client::Fetched>())) {
                if (!owned.contains(one.partition)) continue;
                Offset& next = owned[one.partition];
                next = std::max(next, add_values(one, true, history));
            }
            std::vector<client::CommittedOffset> offsets;
            for (const auto& [partition, next] : owned)
                offsets.push_back({"t", partition, next, ""});
            (void)co_await member.commit(std::move(offsets), cluster.default_deadline());
        }
        cluster.close();
        co_await member.close();
        co_await fetcher.close();
        has_stopped = true;
    }

    client::Cluster cluster;
    client::Fetcher fetcher;
    client::GroupMember member;
    KeyHistory& history;
    std::map<std::int32_t, Offset> owned;
    bool is_stopping = false;
    bool has_stopped = false;
};

/// Reads all partitions at once, as a consumer without a group does.
KeyHistory read_topic(Deployment& at) {
    const Numbers partitions = at.topic()->partition_numbers();
    const auto ends = at.finish(
        client::list_offsets(at.cluster, "t", partitions, client::kLatestOffset, at.deadline()));
    client::Fetcher fetcher(at.cluster, {.wait_max = milliseconds(10), .keeps_key_order = true});
    for (const std::int32_t one : partitions) fetcher.assign("t", one, Offset(0));
    KeyHistory history;
    at.await([&] {
        const auto polled = at.finish(fetcher.poll(at.deadline()));
        for (const client::Fetched& one : polled.value()) add_values(one, false, history);
        return std::ranges::all_of(ends.value(), [&](const client::ListedOffset& end) {
            return fetcher.position("t", end.partition) >= end.offset;
        });
    });
    at.finish(fetcher.close());
    return history;
}

/// Splits twice for each merge, and crashes a node during each change.
void change_with_crashes(Deployment& at, std::uint64_t seed) {
    Random random(seed);
    for (std::uint64_t round = 0; round < 6; ++round) {
        at.nodes.world.run_for(milliseconds(500));
        const HashRangesPtr ranges = at.topic()->ranges;
        const auto open = ranges->writable();
        const bool merges = round % 3 == 2 && open.size() > 1;
        const std::size_t first = random.below(open.size() - (merges ? 1 : 0));
        (void)at.begin_change(merges ? Numbers{open[first], open[first + 1]}
                                     : Numbers{open[first]});
        at.nodes.world.run_for(milliseconds(random.between(0, 40)));
        // Each node has its turns, so this hits both the controller and the parents' leaders.
        at.nodes.kill_and_restart(static_cast<std::int32_t>(1 + (seed + round) % 3));
        at.await_change();
    }
    CHECK(at.topic()->ranges->sealed_count() >= 4);
}

TEST_CASE("through splits, merges and crashes, each key is written once and read in order") {
    for (std::uint64_t seed = 1; seed <= 4; ++seed) {
        CAPTURE(seed);
        Deployment at(3, seed);
        KeyHistory consumed;
        const auto protocol = static_cast<client::GroupProtocol>(seed % 2);
        Member first(at, protocol, consumed);
        Member second(at, protocol, consumed);
        Writer writer(at);
        port::Spawn& spawn = at.nodes.client.ports().spawn;
        for (Member* const member : {&first, &second}) spawn.spawn(member->run());
        spawn.spawn(writer.run());
        change_with_crashes(at, seed);
        writer.is_stopping = true;
        at.await([&] { return writer.has_stopped; });

        const KeyHistory stored = read_topic(at);
        std::set<std::uint64_t> all;
        for (const auto& [key, values] : stored) {
            CHECK(std::ranges::adjacent_find(values, std::greater_equal()) == values.end());
            all.insert(values.begin(), values.end());
        }
        CHECK(std::ranges::includes(all, writer.acknowledged));
        CHECK(writer.acknowledged.size() == writer.sent);
        at.await([&] {
            return std::ranges::all_of(stored, [&](const auto& one) {
                return consumed[one.first].size() >= one.second.size();
            });
        });
        CHECK((consumed == stored));
        first.is_stopping = second.is_stopping = true;
        at.await([&] { return first.has_stopped && second.has_stopped; });
    }
}

Buffer numbered(std::int32_t sequence) {
    return batch_of({"v"}, {.producer_id = ProducerId(7),
                            .producer_epoch = ProducerEpoch(0),
                            .base_sequence = sequence});
}

TEST_CASE("a sealed partition acknowledges a duplicate, and a child rejects a foreign key") {
    Deployment at(1);
    CHECK(at.append(0, numbered(0)).error_code == ErrorCode::kNone);
    REQUIRE(at.begin_change({0}));
    at.await_change();
    at.nodes.kill_and_restart(1);
    const auto duplicate = at.append(0, numbered(0));
    CHECK(duplicate.error_code == ErrorCode::kNone);
    CHECK(duplicate.base_offset == 0);
    CHECK(at.append(0, numbered(1)).error_code == ErrorCode::kInvalidPartitions);
    const auto keyed = [] {
        record::BatchBuilder builder({});
        builder.append(Timestamp{1000}, as_bytes("key"), as_bytes("v"));
        return builder.build().value();
    };
    const std::int32_t right = at.topic()->ranges->route(as_bytes("key"));
    CHECK(at.append(3 - right, keyed()).error_code == ErrorCode::kInvalidRecord);
    CHECK(at.append(right, keyed()).error_code == ErrorCode::kNone);
}

TEST_CASE("a split waits for open transactions, and its barrier excludes aborted records") {
    Deployment at(1);
    Writer open(at, "open");
    Writer late(at, "late");
    for (Writer* const one : {&open, &late})
        REQUIRE(at.finish(one->producer.transactions().initialize(at.deadline())));
    open.open_transaction();
    REQUIRE(at.begin_change({0}));
    at.nodes.world.run_for(seconds(2));
    CHECK(at.topic()->ranges->is_changing());
    CHECK(at.append(0, batch_of({"plain"})).base_offset == 1);
    CHECK(at.append(1, numbered(0)).error_code == ErrorCode::kNotEnoughReplicas);
    late.open_transaction();
    CHECK(late.acknowledged.empty());
    CHECK(at.finish(late.producer.transactions().abort(at.deadline())));
    for (int i = 0; i < 5; ++i) at.finish(open.send());
    at.finish(open.producer.flush());
    CHECK(open.acknowledged.size() == 6);
    REQUIRE(at.finish(open.producer.transactions().abort(at.deadline())));
    at.await_change();
    CHECK(at.topic()->ranges->at(0).barrier == Offset(2));
    // A pipelined batch must not overtake the one that the pending child has rejected.
    CHECK(at.append(1, numbered(1)).error_code == ErrorCode::kNotLeaderOrFollower);
    CHECK(at.append(1, numbered(0)).error_code == ErrorCode::kNone);
    late.open_transaction();
    CHECK(at.finish(late.producer.transactions().commit(at.deadline())));
}

Task<void> fetch_start(Wire& wire, std::int64_t& offset) {
    protocol::OffsetFetchRequest request;
    request.group_id = "g";
    request.topics.emplace().push_back({.name = "t", .partition_indexes = {0}});
    const auto reply = co_await call(wire, 7, std::move(request));
    if (reply.message.error_code == ErrorCode::kNone)
        offset = reply.message.topics.at(0).partitions.at(0).committed_offset;
}

TEST_CASE("a new group starts at the log start, and an emptied parent loses its barrier") {
    Deployment at(1);
    CHECK(at.append(0, batch_of({"a", "b", "c"})).error_code == ErrorCode::kNone);
    REQUIRE(at.begin_change({0}));
    at.await_change();
    REQUIRE(at.finish(client::delete_records(at.cluster, "t", 0, Offset(2), at.deadline())));
    // This request creates the coordinator's topic.
    REQUIRE(at.finish(client::committed_offsets(at.cluster, "g", at.deadline())));
    std::int64_t start = -1;
    at.nodes.run(1, [&](Wire& wire) { return fetch_start(wire, start); });
    CHECK(start == 2);
    at.nodes.world.run_for(seconds(6));
    CHECK(at.topic()->ranges->at(0).barrier == Offset(3));
    REQUIRE(at.finish(client::delete_records(at.cluster, "t", 0, Offset(3), at.deadline())));
    at.await([&] { return at.topic()->ranges->at(0).barrier == Offset(0); });
}

}  // namespace
}  // namespace dlog::broker::testing
