// Whole members, each with a complete node, in the simulator: TLS links, topics, crashes and
// partitions.
#include "federation/cli/federator/federator.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "base/testing_environment.h"
#include "broker/testing_nodes.h"
#include "client/admin/admin.h"
#include "client/producer/single_record.h"
#include "federation/chain/testing_federation.h"
#include "sim/run_task.h"
#include "sim/world.h"

namespace dlog::federator {

namespace {

using Values = std::vector<std::string>;

client::ClusterConfig cluster_of(int firm) {
    return {.bootstrap = {{"n" + std::to_string(firm), 9092}},
            .connection = {},
            .request_timeout = seconds(5)};
}

struct MemberProgram final : sim::Program {
    MemberProgram(sim::Host& host, int firm, chain::CharterPtr genesis)
        : cluster(host.ports(), cluster_of(firm)),
          federator(host.ports(), cluster,
                    {.member = {chain::testing::key_of(firm), std::move(genesis)},
                     .listen = {"0.0.0.0", 1}}) {
        host.ports().spawn.spawn(run(this));
    }

    static Task<void> run(MemberProgram* self) {
        const auto ran = co_await self->federator.run();
        self->outcome = ran ? "stopped" : ran.error().text();
    }

    client::Cluster cluster;
    Federator federator;
    std::string outcome;
};

struct Firms {
    explicit Firms(std::uint64_t seed, chain::Settings settings = {})
        : genesis(chain::testing::make_genesis(4, std::move(settings))),
          world(seed),
          user(world.add_host("user")) {
        for (int firm = 0; firm < 4; ++firm) {
            const std::string name = "n" + std::to_string(firm);
            node::NodeConfig config;
            config.listeners = {{.listen = {"0.0.0.0", 9092}, .advertised = {name, 9092}}};
            config.data_dir = "data";
            REQUIRE(node::apply_settings(config).has_value());
            nodes.push_back(&world.add_host(name));
            nodes.back()->boot([config](sim::Host& host) {
                return std::make_unique<broker::testing::NodeProgram>(host, config);
            });
            members.push_back(&start(chain::testing::member_name(firm), firm));
            clients.emplace_back(user.ports(), cluster_of(firm));
        }
        REQUIRE(
            world.run_until([&] { return std::ranges::all_of(members, is_running); }, seconds(60)));
    }
    ~Firms() {
        for (sim::Host* const host : all_members) world.kill(*host);
    }

    static MemberProgram& program(sim::Host* host) {
        return static_cast<MemberProgram&>(*host->program());
    }
    static bool is_running(sim::Host* host) { return program(host).federator.driver() != nullptr; }

    sim::Host& start(std::string name, int firm) {
        sim::Host& host = *all_members.emplace_back(&world.add_host(std::move(name)));
        host.boot([this, firm](sim::Host& booted) {
            return std::make_unique<MemberProgram>(booted, firm, genesis);
        });
        return host;
    }

    template <class T>
    T run(Task<T> task) {
        std::optional<T> result;
        const auto keep = [](Task<T> inner, std::optional<T>* to) -> Task<void> {
            to->emplace(co_await std::move(inner));
        };
        REQUIRE(sim::run_task(world, user.ports(), keep(std::move(task), &result)));
        return *std::move(result);
    }

    void write(std::size_t firm) {
        const std::string value = std::to_string(firm) + '/' + std::to_string(written[firm].size());
        const client::ProducerRecord record{
            .topic = "t.out", .key = {}, .value = as_bytes(value), .headers = {}};
        REQUIRE(run(client::write_single(clients[firm], {.may_create_topics = false}, record))
                    .has_value());
        written[firm].push_back(value);
    }

    /// Waits until all firms have the same topic, with each outbox once and in order.
    void converge() {
        std::int64_t total = 0;
        for (const Values& values : written) total += std::ssize(values);
        const auto has_all = [&](sim::Host* host) {
            return is_running(host) &&
                   program(host).federator.driver()->member().stored_state()->end_offset >= total;
        };
        REQUIRE_MESSAGE(
            world.run_until([&] { return std::ranges::all_of(members, has_all); }, seconds(300)),
            world.last_lines(60));
        const auto read = [&](client::Cluster& cluster) {
            return chain::testing::values_of(
                run(read_range(cluster, "t", Offset{0}, Offset(total))).value());
        };
        const Values agreed = read(clients[0]);
        for (client::Cluster& cluster : clients) CHECK(read(cluster) == agreed);
        std::vector<Values> by_origin(4);
        for (const std::string& value : agreed)
            by_origin.at(static_cast<std::size_t>(value[0] - '0')).push_back(value);
        CHECK(by_origin == written);
    }

    chain::CharterPtr genesis;
    sim::World world;
    sim::Host& user;
    std::vector<sim::Host*> nodes, members, all_members;
    std::deque<client::Cluster> clients;
    std::vector<Values> written{4};
};

void disturb(Firms& firms) {
    sim::World& world = firms.world;
    Random& random = world.random();
    const std::size_t firm = random.below(4);
    const std::uint64_t kind = random.below(10);
    sim::Host& host = *(kind == 0 ? firms.nodes : firms.members)[firm];
    if (kind < 3) {
        world.crash(host);
        world.run_for(milliseconds(random.between(0, 1500)));
        world.restart(host);
    } else if (kind == 3) {
        world.network().set_blocked(host.number(), firms.members[random.below(4)]->number(), true);
    } else if (kind == 4) {
        world.network().open_all_links();
        world.network().reset_one();
    } else {
        firms.write(firm);
    }
    world.run_for(microseconds(random.between(0, 20'000)));
}

TEST_CASE("records arrive once and in order while nodes and members lose power") {
    const std::uint64_t seeds = number_from_environment("DLOG_SEEDS", 3);
    for (std::uint64_t seed = 0; seed < seeds; ++seed) {
        INFO("seed ", seed);
        Firms firms(seed, {{"storage.interval.ms", "5000"}});
        for (int i = 0; i < 80; ++i) disturb(firms);
        firms.world.heal();
        firms.converge();
        firms.world.run_for(seconds(30));
        const chain::State& state =
            *Firms::program(firms.members[0]).federator.driver()->member().state();
        CHECK(state.misbehaviors.empty());
        for (const auto& [name, account] : state.accounts)
            CHECK_MESSAGE(account.balance > 1000, name, " proved no storage");
        Archive archive(firms.clients[1], {"t"});
        CHECK(firms.run(archive.prove(Offset(state.end_offset / 2))).has_value());
    }
}

TEST_CASE("a second process of a member fences the first, which exits before it signs again") {
    Firms firms(1);
    firms.write(0);
    firms.converge();
    sim::Host* const first = std::exchange(firms.members[3], &firms.start("standby", 3));
    REQUIRE(
        firms.world.run_until([&] { return Firms::is_running(firms.members[3]); }, seconds(60)));
    for (int i = 0; i < 20; ++i) firms.write(3);
    firms.converge();
    firms.world.run_for(seconds(60));
    CHECK(Firms::program(first).outcome.contains("another process has taken over"));
    CHECK(Firms::program(firms.members[3]).outcome == "");
    CHECK(Firms::program(firms.members[0])
              .federator.driver()
              ->member()
              .state()
              ->misbehaviors.empty());
    Firms::program(firms.members[3]).federator.stop();
    firms.world.run_for(seconds(5));
    CHECK(Firms::program(firms.members[3]).outcome == "stopped");
}

TEST_CASE("a process that is fenced just before its checkpoint deletes nothing") {
    Firms firms(1);
    firms.world.kill(*firms.members[0]);
    Store first(firms.clients[0], firms.genesis);
    Store second(firms.clients[0], firms.genesis);
    for (Store* const store : {&first, &second})
        REQUIRE(firms.run(store->recover(false)).has_value());
    const auto start = [&] {
        return firms.run(offset_at(firms.clients[0], "t.journal", client::kEarliestOffset));
    };
    const Offset before = start().value();
    const auto write_checkpoint = [&](Store& store) {
        std::deque<member::Write> writes = {
            {{}, chain::encode(member::JournalEntry(member::Checkpoint())), true}};
        return firms.run(store.perform(store.plan(writes)));
    };
    CHECK(!write_checkpoint(first).has_value());
    CHECK(start().value() == before);
    CHECK(write_checkpoint(second).has_value());
    CHECK(start().value() > before);
}

TEST_CASE(
    "an outbox that is replaced while its member waits for a quorum is reported, not skipped") {
    Firms firms(1);
    for (const std::size_t firm : {2, 3}) {
        firms.write(firm);
        firms.converge();
    }
    for (const std::size_t firm : {2, 3}) firms.world.kill(*firms.members[firm]);
    for (int i = 0; i < 2; ++i) {
        firms.write(0);
        firms.world.run_for(seconds(1));
    }
    const Values agreed = firms.written[0];
    REQUIRE(firms.run(client::delete_topics(firms.clients[0], {"t.out"}, kNever)).has_value());
    REQUIRE(firms.run(set_up_outbox(firms.clients[0], firms.genesis, true)).has_value());
    firms.clients[0].forget_topic("t.out");
    for (int i = 0; i < 5; ++i) firms.write(0);
    for (const std::size_t firm : {2, 3}) firms.world.restart(*firms.members[firm]);
    firms.world.run_for(seconds(30));
    firms.written[0] = agreed;
    firms.converge();
    const Driver& driver = *Firms::program(firms.members[0]).federator.driver();
    CHECK(driver.member().state()->end_offset == 4);
    CHECK(driver.problems().at(0).contains("--outbox-from 2:OFFSET"));
}

TEST_CASE("a member whose topics were deleted downloads them again") {
    Firms firms(2);
    for (std::size_t i = 0; i < 12; ++i) firms.write(i % 4);
    firms.converge();
    firms.world.kill(*firms.members[2]);
    Values deleted;
    SUBCASE("the records") {
        deleted = {"t"};
    }
    SUBCASE("the blocks") {
        deleted = {"t.blocks"};
    }
    SUBCASE("everything") {
        deleted = {"t", "t.blocks", "t.ledger", "t.journal"};
    }
    REQUIRE(firms.run(client::delete_topics(firms.clients[2], deleted, kNever)).has_value());
    firms.clients[2].forget_topic("t");
    firms.world.restart(*firms.members[2]);
    firms.write(2);
    firms.converge();
}

TEST_CASE("a lost ledger is rebuilt from the blocks, and a lost journal begins an abstention") {
    Firms firms(3);
    for (std::size_t i = 0; i < 4; ++i) firms.write(i);
    firms.converge();
    for (std::size_t firm = 0; firm < 4; ++firm) {
        firms.world.kill(*firms.members[firm]);
        const Values deleted = firm == 0 ? Values{"t.ledger", "t.journal"} : Values{"t.ledger"};
        REQUIRE(firms.run(client::delete_topics(firms.clients[firm], deleted, kNever)).has_value());
    }
    for (sim::Host* const host : firms.members) firms.world.restart(*host);
    firms.converge();
    CHECK(Firms::program(firms.members[0]).federator.driver()->member().is_abstaining());
    firms.write(0);
    firms.converge();
}

}  // namespace

}  // namespace dlog::federator
