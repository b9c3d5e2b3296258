/// Tests row, table and advisory locks on three complete nodes in the simulator.
#include "lockmanager/transaction.h"

#include <doctest/doctest.h>

#include <atomic>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/testing_nodes.h"
#include "broker/testing_transactions.h"
#include "protocol/messages/delete_topics.h"

namespace dlog::lockmanager {
namespace {

using namespace broker::testing;
using contract::LockMode;
using contract::LockOptions;
using contract::LockWait;
using Keys = std::vector<std::string>;

constexpr LockOptions kNoWait{.wait = LockWait::kFail};

/// One session's transaction, and the outcome of its last call.
struct Client {
    node::Core* core = nullptr;
    std::int32_t process = 0;
    bool has_ended = false;
    std::shared_ptr<std::atomic<bool>> is_interrupted = std::make_shared<std::atomic<bool>>();
    std::optional<Transaction> locks = {};
    std::optional<contract::Result<LockProgress>> result = {};

    /// "waiting", "granted", or the SQLSTATE.
    [[nodiscard]] std::string state() const {
        return !result ? "waiting" : *result ? "granted" : result->error().sqlstate;
    }
    [[nodiscard]] AdvisoryLocks& advisory_locks() const {
        return core->part<LockManager>().advisory_locks();
    }
    [[nodiscard]] std::int64_t latest() const { return result->value().grants.at(0).latest; }
};

Task<void> run_lock_rows(Client* client, LockCall call, Keys keys) {
    std::vector<ByteView> views;
    for (const std::string& key : keys) views.push_back(as_bytes(key));
    client->result = co_await client->locks->lock_rows(call, views);
}

Task<void> run_lock_table(Client* client, LockCall call) {
    client->result = co_await client->locks->lock_table(call, true);
}

Task<void> run_confirm(Client* client) {
    const auto confirmed = co_await client->locks->confirm();
    client->result = LockProgress();
    if (!confirmed) client->result = std::unexpected(confirmed.error());
}

Task<void> run_take(Client* client, std::int64_t key) {
    AdvisoryRequest request{.requester = {client->process, "user", client->is_interrupted},
                            .lock = {.key = key},
                            .wait = seconds(60)};
    const auto is_taken = co_await client->advisory_locks().take(std::move(request));
    client->result = LockProgress();
    if (!is_taken) client->result = std::unexpected(is_taken.error());
    CHECK(is_taken.value_or(true));
}

Task<void> end_session(Client* client) {
    client->has_ended = true;
    co_await client->advisory_locks().release_all(client->process, false);
}

/// Has the keyed topic "t".
struct LockCluster : Nodes {
    explicit LockCluster(std::int32_t partitions = 1) : Nodes(3) {
        wait_for_all();
        run(1, [partitions](Wire& wire) {
            return create_replicated(wire, "t", partitions, {{"cleanup.policy", "compact"}});
        });
        world.run_for(seconds(2));
        topic = program(1).node->cores()[0]->view->find(std::string_view("t"))->topic->id;
        leader = leader_of(*this, 1, "t");
        follower = leader % 3 + 1;
        third = follower % 3 + 1;
    }

    Client& begin(std::int32_t node) { return begin(node, (clients.size() + 1) % 2); }
    /// Advisory locks need core 0.
    Client& begin(std::int32_t node, std::size_t core) {
        world.run_for(milliseconds(2));
        Client& added = clients.emplace_back();
        added.core = program(node).node->cores()[core];
        added.process = static_cast<std::int32_t>(clients.size());
        added.locks.emplace(added.core->part<LockManager>(),
                            Requester{added.process, "user", added.is_interrupted});
        return added;
    }
    /// Runs a task on the client's core, for less time than a waiter needs to repeat its request.
    void start(Client& client, Task<void> task) {
        const auto posted = [](node::Core* core, Task<void> work) -> Task<void> {
            co_await port::yield(core->ports.spawn);
            co_await std::move(work);
        };
        client.core->ports.spawn.spawn(posted(client.core, std::move(task)));
        world.run_for(milliseconds(100));
    }
    std::string lock(Client& client, Keys keys, LockOptions options = {},
                     std::size_t grants_max = SIZE_MAX) {
        client.result.reset();
        start(client, run_lock_rows(&client, {topic, options, true, grants_max}, std::move(keys)));
        return client.state();
    }
    std::string lock_table(Client& client, LockOptions options = {}) {
        client.result.reset();
        start(client, run_lock_table(&client, {topic, options}));
        return client.state();
    }
    std::string take(Client& client, std::int64_t key) {
        client.advisory_locks().on_loss([this](std::int32_t process) {
            return end_session(&clients.at(static_cast<std::size_t>(process - 1)));
        });
        client.result.reset();
        start(client, run_take(&client, key));
        return client.state();
    }
    std::string confirm(Client& client) {
        client.result.reset();
        start(client, run_confirm(&client));
        return await(client, seconds(2));
    }
    void end(Client& client) { start(client, client.locks->release()); }
    std::string await(Client& client, Duration limit) {
        (void)world.run_until([&] { return client.result.has_value(); }, limit);
        return client.state();
    }
    void write(const std::string& key, std::optional<std::string> value,
               record::BatchSpec spec = {}) {
        record::BatchBuilder builder(spec);
        builder.append(Timestamp{1'000}, as_bytes(key),
                       value ? std::optional(as_bytes(*value)) : std::nullopt);
        run(leader, [&](Wire& wire) -> Task<void> {
            CHECK((co_await produce(wire, "t", 0, builder.build().value())).error_code ==
                  ErrorCode::kNone);
        });
    }

    TopicId topic;
    std::int32_t leader = 0;  ///< of partition 0
    std::int32_t follower = 0;
    std::int32_t third = 0;
    std::deque<Client> clients;
};

TEST_CASE("waiters on three nodes get a row in arrival order, with its latest offset") {
    LockCluster cluster;
    cluster.write("a", "1");
    Client& first = cluster.begin(cluster.follower);
    Client& second = cluster.begin(cluster.third);
    Client& last = cluster.begin(cluster.leader);
    CHECK(cluster.lock(first, {"a"}) == "granted");
    CHECK(first.latest() == 0);
    CHECK(cluster.lock(second, {"a"}, kNoWait) == "55P03");
    CHECK(cluster.lock(second, {"a"}) == "waiting");
    CHECK(cluster.lock(last, {"a"}) == "waiting");
    contract::SessionInfo info;
    last.locks->describe(info);
    CHECK(info.blockers == std::vector{1, 2});
    cluster.write("a", "2");
    cluster.end(first);
    REQUIRE(second.state() == "granted");
    CHECK(second.latest() == 1);
    CHECK(last.state() == "waiting");
    cluster.write("a", std::nullopt);
    cluster.end(second);
    REQUIRE(last.state() == "granted");
    CHECK(last.latest() == -1);
}

TEST_CASE("a waiting request holds its earlier keys and none of its later ones") {
    LockCluster cluster(6);
    Keys keys;
    for (int i = 0; i < 20; ++i) keys.push_back(std::to_string(i));
    Client& holder = cluster.begin(1);
    Client& waiter = cluster.begin(2);
    Client& prober = cluster.begin(3);
    CHECK(cluster.lock(holder, {"10"}) == "granted");
    CHECK(cluster.lock(waiter, keys) == "waiting");
    REQUIRE(cluster.lock(prober, keys, {.wait = LockWait::kSkip}, 5) == "granted");
    const auto& grants = prober.result->value().grants;
    REQUIRE(grants.size() == 16);
    for (std::size_t i = 0; i < grants.size(); ++i) CHECK(grants[i].is_granted == (i > 10));
    cluster.end(prober);
    cluster.end(holder);
    CHECK(waiter.state() == "granted");
}

TEST_CASE("a table lock excludes row locks in all partitions, until its savepoint is undone") {
    LockCluster cluster(6);
    Client& holder = cluster.begin(1);
    Client& other = cluster.begin(2);
    CHECK(cluster.lock(holder, {"kept"}, {.step = 1}) == "granted");
    CHECK(cluster.lock_table(holder, {.step = 2}) == "granted");
    CHECK(cluster.lock(other, {"a", "b", "c"}) == "waiting");
    cluster.start(holder, holder.locks->roll_back_to(2));
    CHECK(other.state() == "granted");
    CHECK(cluster.lock(other, {"kept"}, kNoWait) == "55P03");
}

TEST_CASE("a wait ends at its timeout, at an interrupt, and leaves the queue") {
    LockCluster cluster;
    Client& holder = cluster.begin(cluster.leader);
    Client& waiter = cluster.begin(cluster.follower);
    CHECK(cluster.lock(holder, {"a"}) == "granted");
    CHECK(cluster.lock(waiter, {"a"}, {.timeout_ms = 150}) == "waiting");
    CHECK(cluster.await(waiter, milliseconds(100)) == "55P03");
    CHECK(cluster.lock(waiter, {"a"}) == "waiting");
    *waiter.is_interrupted = true;
    CHECK(cluster.await(waiter, seconds(1)) == "57014");
    cluster.end(holder);
    CHECK(cluster.lock(cluster.begin(cluster.third), {"a"}, kNoWait) == "granted");
}

TEST_CASE("a key counts as locked while an open transaction has written it, but not behind one") {
    LockCluster cluster;
    cluster.write("deleted", "1");
    cluster.write("old", "1");
    Identity producer;
    std::int32_t coordinator = 0;
    cluster.run(1, [&](Wire& wire) { return find_coordinator(wire, "x", coordinator); });
    cluster.run(coordinator, [&](Wire& wire) -> Task<void> { co_await init(wire, "x", producer); });
    record::BatchSpec spec;
    spec.producer_id = ProducerId(producer.id);
    spec.producer_epoch = ProducerEpoch(producer.epoch);
    spec.base_sequence = 0;
    spec.is_transactional = true;
    record::BatchBuilder open(spec);
    open.append(Timestamp{1'000}, as_bytes(std::string_view("open")), ByteView());
    cluster.run(cluster.leader, [&](Wire& wire) -> Task<void> {
        const Buffer batch = open.build().value();
        auto request = produce_request("t", 0, batch);
        request.transactional_id = "x";
        const auto reply = co_await call(wire, 12, request);
        CHECK(reply.message.responses.at(0).partition_responses.at(0).base_offset == 2);
    });
    cluster.write("deleted", std::nullopt);
    Client& rows = cluster.begin(cluster.follower);
    CHECK(cluster.lock(rows, {"old", "absent"}, kNoWait) == "granted");
    CHECK(cluster.lock(rows, {"deleted"}, kNoWait) == "granted");
    CHECK(cluster.lock(rows, {"open"}, kNoWait) == "55P03");
    cluster.end(rows);
    Client& table = cluster.begin(cluster.third);
    Client& waiter = cluster.begin(cluster.follower);
    CHECK(cluster.lock_table(table, {.mode = LockMode::kShared}) == "waiting");
    CHECK(cluster.lock(waiter, {"open"}, {.mode = LockMode::kShared}) == "waiting");
    cluster.run(coordinator,
                [&](Wire& wire) -> Task<void> { co_await end(wire, "x", producer, true); });
    REQUIRE(cluster.await(waiter, milliseconds(150)) == "granted");
    CHECK(waiter.latest() == 2);
    CHECK(cluster.await(table, milliseconds(50)) == "granted");
}

TEST_CASE("the youngest transaction of a deadlock across three nodes is aborted") {
    LockCluster cluster(6);
    for (sim::Host* const host : cluster.hosts) host->set_wall_skew({});
    Client* const ring[] = {&cluster.begin(1), &cluster.begin(2), &cluster.begin(3)};
    for (int i = 0; i < 3; ++i) CHECK(cluster.lock(*ring[i], {std::to_string(i)}) == "granted");
    for (int i = 2; i >= 0; --i)
        CHECK(cluster.lock(*ring[i], {std::to_string((i + 1) % 3)}) == "waiting");
    REQUIRE(cluster.await(*ring[2], seconds(2)) == "40P01");
    CHECK(ring[2]->result->error().detail.starts_with(
        "Process 3 waits for a lock on row in relation \"t\"; blocked by process 1.\n"));
    cluster.end(*ring[2]);
    CHECK(ring[1]->state() == "granted");
    CHECK(cluster.await(*ring[0], seconds(5)) == "waiting");
    cluster.end(*ring[1]);
    CHECK(ring[0]->state() == "granted");
}

TEST_CASE("a cycle through the order of a queue ends without an abort") {
    LockCluster cluster;
    const LockOptions shared{.mode = LockMode::kShared};
    Client& first = cluster.begin(1);
    Client& second = cluster.begin(2);
    Client& writer = cluster.begin(3);
    CHECK(cluster.lock(first, {"a"}, shared) == "granted");
    CHECK(cluster.lock(second, {"b"}) == "granted");
    CHECK(cluster.lock(writer, {"a"}) == "waiting");
    CHECK(cluster.lock(second, {"a"}, shared) == "waiting");
    CHECK(cluster.lock(first, {"b"}) == "waiting");
    CHECK(cluster.await(second, seconds(2)) == "granted");
    cluster.end(second);
    cluster.end(first);
    CHECK(writer.state() == "granted");
}

TEST_CASE("a dead node's locks are free within a second") {
    LockCluster cluster;
    Client& waiter = cluster.begin(cluster.third);
    Client& holder = cluster.begin(cluster.follower);
    CHECK(cluster.lock(holder, {"a"}) == "granted");
    CHECK(cluster.lock(waiter, {"a"}) == "waiting");
    CHECK(cluster.await(waiter, seconds(5)) == "waiting");
    holder.locks.reset();
    cluster.world.crash(cluster.host(cluster.follower));
    CHECK(cluster.await(waiter, seconds(1)) == "granted");
}

TEST_CASE("a node that sends heartbeats but receives nothing loses its locks") {
    LockCluster cluster;
    Client& waiter = cluster.begin(cluster.third);
    CHECK(cluster.lock(cluster.begin(cluster.follower), {"a"}) == "granted");
    CHECK(cluster.lock(waiter, {"a"}) == "waiting");
    for (const std::int32_t other : {cluster.leader, cluster.third}) {
        cluster.world.network().set_blocked(cluster.host(other).number(),
                                            cluster.host(cluster.follower).number(), true);
    }
    CHECK(cluster.await(waiter, seconds(5)) == "granted");
}

TEST_CASE("a lock whose release was lost is dropped") {
    LockCluster cluster;
    Client& holder = cluster.begin(cluster.follower);
    Client& waiter = cluster.begin(cluster.leader);
    CHECK(cluster.lock(holder, {"a"}) == "granted");
    CHECK(cluster.lock(waiter, {"a"}) == "waiting");
    holder.locks.reset();
    CHECK(cluster.await(waiter, seconds(2)) == "granted");
}

TEST_CASE("a leader change fails the transactions that lock tables or existing rows") {
    LockCluster cluster;
    cluster.write("row", "1");
    Client& rows = cluster.begin(cluster.follower);
    Client& table = cluster.begin(cluster.third);
    Client& inserter = cluster.begin(cluster.third);
    Client& undone = cluster.begin(cluster.third);
    CHECK(cluster.lock(rows, {"row"}, {.mode = LockMode::kShared}) == "granted");
    CHECK(cluster.lock(inserter, {"absent"}) == "granted");
    CHECK(cluster.lock(undone, {"row"}, {.mode = LockMode::kShared, .step = 1}) == "granted");
    cluster.start(undone, undone.locks->roll_back_to(1));
    CHECK(cluster.lock_table(table) == "waiting");
    cluster.world.crash(cluster.host(cluster.leader));
    CHECK(cluster.await(table, seconds(3)) == "granted");
    CHECK(cluster.confirm(table) == "granted");
    cluster.end(table);
    // The lock is free again, but the other transaction has had it.
    CHECK(cluster.lock(rows, {"row"}) == "granted");
    CHECK(cluster.confirm(rows) == "40001");
    CHECK(cluster.confirm(inserter) == "granted");
    CHECK(cluster.confirm(undone) == "granted");
}

TEST_CASE("a new leader grants no lock while a holder is committing") {
    LockCluster cluster;
    Client& holder = cluster.begin(cluster.follower);
    Client& waiter = cluster.begin(cluster.third);
    CHECK(cluster.lock_table(holder) == "granted");
    CHECK(cluster.lock_table(waiter) == "waiting");
    CHECK(cluster.confirm(holder) == "granted");
    cluster.world.crash(cluster.host(cluster.leader));
    CHECK(cluster.await(waiter, seconds(5)) == "waiting");
    cluster.end(holder);
    CHECK(cluster.await(waiter, seconds(1)) == "granted");
}

TEST_CASE("a transaction whose node was taken for failed has lost its locks") {
    LockCluster cluster;
    Client& holder = cluster.begin(cluster.follower);
    CHECK(cluster.lock_table(holder) == "granted");
    cluster.world.network().set_blocked(cluster.host(cluster.follower).number(),
                                        cluster.host(cluster.leader).number(), true);
    cluster.world.run_for(milliseconds(600));
    cluster.world.network().open_all_links();
    cluster.world.run_for(seconds(3));
    CHECK(cluster.lock(holder, {"a"}) == "granted");
    CHECK(cluster.confirm(holder) == "40001");
}

TEST_CASE("a request for a partition without a leader waits, and then fails") {
    LockCluster cluster;
    cluster.world.crash(cluster.host(cluster.leader));
    cluster.world.crash(cluster.host(cluster.third));
    Client& client = cluster.begin(cluster.follower);
    CHECK(cluster.lock(client, {"a"}) == "waiting");
    CHECK(cluster.await(client, Transaction::kLeaderlessMax - seconds(1)) == "waiting");
    REQUIRE(cluster.await(client, seconds(10)) == "57P03");
    CHECK(client.result->error().message.ends_with("partition 0 has no available leader"));
}

TEST_CASE("a wait ends when its table is dropped, and when its node stops") {
    LockCluster cluster;
    Client& stopped = cluster.begin(cluster.third);
    Client& waiter = cluster.begin(cluster.follower);
    CHECK(cluster.lock(cluster.begin(cluster.leader), {"a"}) == "granted");
    CHECK(cluster.lock(stopped, {"a"}) == "waiting");
    CHECK(cluster.lock(waiter, {"a"}) == "waiting");
    cluster.program(cluster.third).stop_soon();
    CHECK(cluster.await(stopped, seconds(10)) == "57P01");
    cluster.run(cluster.leader, [](Wire& wire) -> Task<void> {
        protocol::DeleteTopicsRequest request;
        request.topic_names = {"t"};
        request.timeout_ms = 10'000;
        (void)co_await call(wire, 5, request);
    });
    CHECK(cluster.await(waiter, seconds(2)) == "40001");
}

TEST_CASE("a deadlock of a row lock and an advisory lock across nodes aborts one session") {
    LockCluster cluster;
    for (sim::Host* const host : cluster.hosts) host->set_wall_skew({});
    Client& first = cluster.begin(cluster.follower, 0);
    Client& second = cluster.begin(cluster.third, 0);
    CHECK(cluster.lock(first, {"a"}) == "granted");
    CHECK(cluster.take(second, 7) == "granted");
    CHECK(cluster.lock(second, {"a"}) == "waiting");
    CHECK(cluster.take(first, 7) == "waiting");
    REQUIRE(cluster.await(first, seconds(2)) == "40P01");
    cluster.end(first);
    CHECK(second.state() == "granted");
    cluster.start(second, end_session(&second));
}

TEST_CASE("an advisory lock survives a leader change") {
    LockCluster cluster;
    Client& holder = cluster.begin(cluster.follower, 0);
    Client& waiter = cluster.begin(cluster.third, 0);
    CHECK(cluster.take(holder, 7) == "granted");
    CHECK(cluster.take(waiter, 7) == "waiting");
    cluster.world.crash(cluster.host(cluster.leader));
    CHECK(cluster.await(waiter, seconds(15)) == "waiting");
    CHECK_FALSE(holder.has_ended);
    cluster.start(holder, end_session(&holder));
    CHECK(cluster.await(waiter, seconds(1)) == "granted");
    cluster.start(waiter, end_session(&waiter));
}

TEST_CASE("an isolated node ends a session before another node grants its advisory lock") {
    LockCluster cluster;
    Client& holder = cluster.begin(cluster.follower, 0);
    Client& waiter = cluster.begin(cluster.third, 0);
    CHECK(cluster.take(holder, 7) == "granted");
    CHECK(cluster.take(waiter, 7) == "waiting");
    const std::uint32_t isolated = cluster.host(cluster.follower).number();
    for (const std::int32_t other : {cluster.leader, cluster.third}) {
        cluster.world.network().set_blocked(isolated, cluster.host(other).number(), true);
        cluster.world.network().set_blocked(cluster.host(other).number(), isolated, true);
    }
    CHECK(cluster.await(waiter, seconds(8)) == "waiting");
    CHECK(holder.has_ended);
    CHECK(cluster.await(waiter, seconds(4)) == "granted");
    cluster.start(waiter, end_session(&waiter));
}

TEST_CASE("the budget limits a user and a node, and a rejected reservation changes nothing") {
    LockBudget budget;
    constexpr std::size_t kFree = LockBudget::kUncountedRows;
    constexpr std::size_t kMax = kFree + LockBudget::kPerUserMax;
    CHECK(!budget.resize("a", 0, kMax + 1));
    for (std::size_t i = 0; i < LockBudget::kPerNodeMax / LockBudget::kPerUserMax; ++i)
        CHECK(budget.resize(std::to_string(i), 0, kMax));
    CHECK(budget.resize("a", 0, kFree));
    CHECK(!budget.resize("a", kFree, kFree + 1));
    CHECK(budget.resize("0", kMax, kMax - 1));
    CHECK(budget.resize("a", kFree, kFree + 1));
}

}  // namespace
}  // namespace dlog::lockmanager
