// Whole hosts against a simulated node. Hosts are killed, or cut off for longer than their session
// and then return as zombies; responses are lost, connections are reset, and the node crashes.
#include "sdk/hosting/runner/host.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "actors/topics.h"
#include "base/key_partition.h"
#include "base/result.h"
#include "base/testing_environment.h"
#include "broker/testing_nodes.h"
#include "client/admin/admin.h"
#include "client/producer/producer.h"
#include "sdk/hosting/testing_bank.h"
#include "sim/run_task.h"

namespace dlog::hosting {

namespace {

using port::Task;

/// Returns the committed records of a topic, once the transactions that are open now have ended.
Task<client::Result<std::vector<std::pair<std::string, Row>>>> read_log(client::Cluster* cluster,
                                                                        std::string topic,
                                                                        std::int32_t partition) {
    DLOG_CO_TRY_ASSIGN(const auto first, co_await actors::ranges_of(*cluster, topic));
    actors::PartitionRange range = first.at(partition);
    while (range.stable_end < first[partition].end) {
        co_await port::sleep_for(cluster->ports().clock, milliseconds(50));
        DLOG_CO_TRY_ASSIGN(const auto ranges, co_await actors::ranges_of(*cluster, topic));
        range = ranges.at(partition);
    }
    std::vector<std::pair<std::string, Row>> records;
    DLOG_CO_TRY(co_await actors::scan(*cluster, range, [&](const record::Record& each) {
        records.emplace_back(
            as_text(each.key.value_or(ByteView())),
            Row{each.offset.value, std::string(as_text(each.value.value_or(ByteView())))});
    }));
    co_return records;
}

constexpr std::int32_t kSimulatedShards = 2;

/// A simulated node has no SQL, so this folds the tables' logs.
struct LogTables final : Tables {
    explicit LogTables(client::Cluster& of) : cluster(of) {}

    Task<client::Result<Rows>> all(std::string table, std::int32_t partition) {
        DLOG_CO_TRY_ASSIGN(const auto records, co_await read_log(&cluster, table, partition));
        Rows found;
        for (const auto& [key, row] : records) found[key] = row;
        std::erase_if(found, [](const auto& each) { return each.second.json.empty(); });
        co_return found;
    }
    Task<client::Result<Rows>> rows(std::string table, std::vector<std::string> keys) override {
        const bool is_state = table == "t_state" && !keys.empty();
        return all(table, is_state ? partition_for_key(as_bytes(keys[0]), kSimulatedShards) : 0);
    }
    Task<client::Result<DueKeys>> due(std::string table, std::int32_t shard, std::size_t) override {
        DLOG_CO_TRY_ASSIGN(const Rows found, co_await all(table, shard));
        DueKeys keys;
        for (const auto& [key, row] : found) {
            const auto time = Json::parse(row.json).value()["actor_due"].as<std::int64_t>();
            if (time) keys.emplace_back(key, *time);
        }
        std::ranges::sort(keys, {}, [](const auto& each) { return each.second; });
        co_return keys;
    }
    Task<client::Result<bool>> has_had_host(std::string table, std::int32_t shard) override {
        DLOG_CO_TRY_ASSIGN(const Rows found, co_await all(table, shard));
        co_return !found.empty();
    }
    void close() override {}

    client::Cluster& cluster;
};

struct HostProcess final : sim::Program, Environment {
    HostProcess(sim::Host& machine, const HostConfig& config, const sdk::Behavior& actor,
                std::string* warnings)
        : ports(machine.ports()), behavior(actor), log(warnings), host(ports, config, *this) {
        ports.spawn.spawn(serve());
    }
    Task<void> serve() {
        CHECK((co_await host.run()).has_value());
        has_ended = true;
    }
    /// One handler in eight outlasts its round.
    Task<void> handle(std::shared_ptr<Attempt> attempt, std::function<void()> done) {
        co_await port::sleep_for(ports.clock,
                                 milliseconds(ports.entropy.next() % 8 == 0 ? 200 : 1));
        run_attempt(behavior, *attempt);
        done();
    }
    void start(std::shared_ptr<Attempt> attempt, std::function<void()> done) override {
        ports.spawn.spawn(handle(std::move(attempt), std::move(done)));
    }
    bool take_turn() override { return !std::exchange(is_turn_taken, true); }
    void end_turn() override { is_turn_taken = false; }
    std::unique_ptr<Tables> open_tables(client::Cluster& cluster) override {
        return std::make_unique<LogTables>(cluster);
    }
    void warn(const std::string& text) override { *log += text + '\n'; }

    const port::Ports& ports;
    const sdk::Behavior& behavior;
    std::string* log;
    Host host;
    bool is_turn_taken = false;
    bool has_ended = false;
};

struct SimulatedBank {
    static constexpr std::size_t kOrders = 60;

    explicit SimulatedBank(std::uint64_t seed)
        : nodes(1, seed, {{"group.initial.rebalance.delay.ms", "0"}}) {
        config.cluster.bootstrap = {{"n1", 9092}};
        config.cluster.request_timeout = seconds(15);
        config.settings = {.type = "t",
                           .shards = kSimulatedShards,
                           .supervision = {.attempts = 100},
                           .initial = initial_state(behavior).value(),
                           .actors_max = 2};
        cluster.emplace(nodes.client.ports(), config.cluster);
        nodes.wait_for_all();
        run(create_topics());
        for (const char* name : {"h1", "h2"}) {
            hosts.push_back(&world.add_host(name));
            hosts.back()->boot([this](sim::Host& machine) {
                return std::make_unique<HostProcess>(machine, config, behavior, &log);
            });
        }
    }

    void run(Task<void> task) {
        const bool has_ended = sim::run_task(world, nodes.client.ports(), std::move(task));
        DLOG_ASSERT(has_ended, world.seed(), log);
    }

    Task<void> create_topics() {
        const auto table = [](const char* name, std::int32_t partitions, const char* schema) {
            return client::NewTopic{name,
                                    partitions,
                                    1,
                                    {{"cleanup.policy", "compact"},
                                     {"schema", schema},
                                     {"schema.undeclared.members", "keep"}}};
        };
        const std::vector<client::NewTopic> topics = {
            {"t", kSimulatedShards, 1, {{"schema", R"("$Spawn" JSON)"}}},
            {"t.replies", 1, 1, {}},
            {"t.dead", 1, 1, {}},
            {"out", 1, 1, {}},
            table("t_state", kSimulatedShards, "actor_id TEXT PRIMARY KEY, actor_runtime JSON"),
            table("t_shards", 1, "shard INTEGER PRIMARY KEY, next_offset BIGINT")};
        const auto outcomes = co_await client::create_topics(*cluster, topics, kNever);
        for (const auto& each : outcomes.value())
            DLOG_ASSERT(each.result, each.result.error().text());
    }

    Task<void> send_orders() {
        actors::SendOutcome outcome;
        client::Producer producer(*cluster, {}, outcome);
        producer.start();
        Random& random = world.random();
        for (std::int64_t number = 0; number < std::int64_t{kOrders}; ++number) {
            const std::string key(1, "abcdef"[random.below(6)]);
            const char* const kinds[] = {"Pay", "Pay", "Pay", "Later", "Flaky"};
            const testing::Order order{kinds[random.below(5)], number,
                                       std::string(1, "abcdef"[random.below(6)]),
                                       random.between(0, 59)};
            const std::string value = sdk::encode_message(order).text;
            const std::string request = std::to_string(number);
            const record::RecordHeader header{as_bytes("actor-request"), as_bytes(request)};
            CHECK(co_await producer.send({.topic = "t",
                                          .key = as_bytes(key),
                                          .value = as_bytes(value),
                                          .headers = {&header, 1}}));
            co_await port::sleep_for(cluster->ports().clock, milliseconds(random.between(0, 1500)));
        }
        co_await producer.flush();
        co_await producer.close();
        CHECK_FALSE(outcome.error);
        is_sent = true;
    }

    /// The fault starts while a transaction is probably open.
    void inject_fault(std::uint64_t kind) {
        sim::Host& host = *hosts[world.random().below(hosts.size())];
        const std::uint32_t node = nodes.host(1).number();
        const std::size_t before = handled;
        world.run_until([&] { return handled > before; }, seconds(2));
        world.run_for(microseconds(world.random().between(0, 4000)));
        if (kind == 0) world.kill(host);
        if (kind == 1) world.network().set_blocked(host.number(), node, true);
        if (kind == 1 || kind == 2) world.network().set_blocked(node, host.number(), true);
        for (int i = 0; i < 6 && kind == 3; ++i) world.network().reset_one();
        if (kind == 4) nodes.kill_and_restart(1);
        world.run_for(seconds(kind == 1 || kind == 2 ? 9 : 1));
        if (kind == 2) world.network().reset_one();
        world.network().open_all_links();
        if (kind == 0) world.restart(host);
    }

    /// Waits until every order has a reply and all money has arrived, and then checks the effects.
    Task<void> audit() {
        std::vector<std::pair<std::string, Row>> replies;
        std::multiset<std::int64_t> seen, confirmed, emitted;
        for (std::int64_t surplus = -1; surplus != 0 || replies.size() < kOrders;) {
            co_await port::sleep_for(cluster->ports().clock, seconds(5));
            replies = (co_await read_log(&*cluster, "t.replies", 0)).value();
            seen.clear();
            surplus = 0;
            for (std::int32_t shard = 0; shard < kSimulatedShards; ++shard) {
                const Rows rows = (co_await LogTables(*cluster).all("t_state", shard)).value();
                for (const auto& [key, row] : rows) {
                    const auto account = Json::parse(row.json)->as<testing::Account>().value();
                    surplus += account.balance - testing::Account::kOpening;
                    seen.insert(account.seen.begin(), account.seen.end());
                    CHECK(std::ranges::is_sorted(account.seen));
                }
            }
        }
        for (const auto& [key, reply] : replies) {
            if (!reply.json.contains("insufficient funds")) confirmed.insert(std::stoi(key));
        }
        const auto out = (co_await read_log(&*cluster, "out", 0)).value();
        for (const auto& [key, row] : out) emitted.insert(std::stoi(row.json));
        CHECK(replies.size() == kOrders);
        CHECK(seen == confirmed);
        CHECK(emitted == confirmed);
    }

    /// Returns the hash of all effects.
    std::uint64_t play() {
        for (auto& [name, handler] : behavior.handlers) {
            handler = [this, inner = handler](sdk::Invocation& call) { ++handled, inner(call); };
        }
        nodes.client.ports().spawn.spawn(send_orders());
        for (std::uint64_t fault = world.seed(); !is_sent; ++fault) inject_fault(fault % 5);
        run(audit());
        for (sim::Host* host : hosts) {
            auto& process = static_cast<HostProcess&>(*host->program());
            process.host.stop();
            REQUIRE(world.run_until([&] { return process.has_ended; }, seconds(60)));
        }
        cluster.reset();
        return world.hash();
    }

    sdk::Behavior behavior = ActorDefinition<testing::Account>().behavior();
    HostConfig config;
    std::string log;
    std::size_t handled = 0;
    bool is_sent = false;
    broker::testing::Nodes nodes;
    sim::World& world = nodes.world;
    std::optional<client::Cluster> cluster;
    std::vector<sim::Host*> hosts;
};

}  // namespace

TEST_CASE("hosts conserve money through kills, zombies and lost responses, deterministically") {
    const std::uint64_t seeds = number_from_environment("DLOG_ACTOR_SEEDS", 3);
    bool has_zombie = false;
    for (std::uint64_t seed = 1; seed <= seeds || !has_zombie; ++seed) {
        REQUIRE_MESSAGE(seed <= seeds + 20, "no zombie has tried to commit");
        CAPTURE(seed);
        SimulatedBank bank(seed);
        const std::uint64_t hash = bank.play();
        has_zombie |= bank.log.contains("another host has taken");
        if (seed == 1) CHECK(SimulatedBank(seed).play() == hash);
    }
}

}  // namespace dlog::hosting
