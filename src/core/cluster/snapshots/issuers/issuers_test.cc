/// Tests ids, timestamps and leases on complete nodes in the simulator.
#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/testing_environment.h"
#include "broker/testing_nodes.h"
#include "client/coordination/requests.h"
#include "node/core.h"

namespace dlog::broker::testing {
namespace {

using primitives::ErrorKind;
using primitives::LeaseRequest;
using primitives::Operation;
using primitives::Series;

client::ClusterConfig issuer_client_config(const std::vector<std::int32_t>& nodes) {
    client::ClusterConfig config{.request_timeout = seconds(2), .backoff_max = milliseconds(200)};
    config.connection.connect_timeout = seconds(1);
    for (const std::int32_t node : nodes) config.bootstrap.push_back({host_name(node), 9092});
    return config;
}

/// Blocking requests to the nodes `ids`. One node runs standalone.
struct IssuerNodes {
    explicit IssuerNodes(const std::vector<std::int32_t>& ids, std::uint64_t seed = 1)
        : nodes(0, seed), cluster(nodes.client.ports(), issuer_client_config(ids)) {
        for (const std::int32_t id : ids)
            nodes.add(id, ids.size() > 1 ? ids : std::vector<std::int32_t>());
        nodes.wait_for_all();
        REQUIRE(finish(cluster.all_topics(deadline())));
    }
    ~IssuerNodes() {
        cluster.close();
        nodes.world.run_for(seconds(5));
    }

    template <class T>
    static Task<void> store(Task<T> task, std::optional<T>* result) {
        result->emplace(co_await std::move(task));
    }
    template <class T>
    T finish(Task<T> task) {
        std::optional<T> result;
        nodes.client.ports().spawn.spawn(store(std::move(task), &result));
        REQUIRE(nodes.world.run_until([&] { return result.has_value(); }, seconds(60)));
        return *std::move(result);
    }
    template <class T>
    primitives::Result<T> decide(Task<client::Decided<T>> task) {
        auto decided = finish(std::move(task));
        if (!decided) FAIL(decided.error().text(), "\n", nodes.world.last_lines(20));
        return *std::move(decided);
    }
    [[nodiscard]] Instant now() { return nodes.client.ports().clock.now(); }
    [[nodiscard]] Instant deadline() { return now() + seconds(30); }
    primitives::Result<std::int64_t> generate(Series series, std::int32_t node,
                                              std::int64_t after = 0) {
        return decide(client::generate_ids(cluster, series, 1, after, deadline(), NodeId(node)));
    }
    primitives::Result<client::GrantedLease> lease(LeaseRequest request) {
        return decide(client::update_lease(cluster, "leases", std::move(request), deadline()));
    }
    primitives::Result<client::GrantedLease> acquire(std::string name, std::string holder) {
        return lease({Operation::kAcquire, std::move(name), std::move(holder), "", seconds(10)});
    }

    Nodes nodes;
    client::Cluster cluster;
};

template <class T>
bool is_error(const primitives::Result<T>& result, ErrorKind kind) {
    return !result && result.error().kind == kind;
}

TEST_CASE("a node whose clock is an hour back issues no id, before and after a power loss") {
    IssuerNodes one({1});
    const std::int64_t first = one.generate(Series::kSnowflake, 1).value();
    one.nodes.host(1).set_wall_skew(seconds(-3600));
    one.nodes.world.run_for(seconds(1));
    CHECK(is_error(one.generate(Series::kSnowflake, 1), ErrorKind::kClockBehind));
    one.nodes.kill_and_restart(1);
    CHECK(is_error(one.generate(Series::kSnowflake, 1), ErrorKind::kClockBehind));
    CHECK(is_error(one.generate(Series::kTimestamp, 1), ErrorKind::kClockBehind));
    one.nodes.host(1).set_wall_skew({});
    one.nodes.world.run_for(seconds(1));
    CHECK(one.generate(Series::kSnowflake, 1).value() > first);
}

TEST_CASE("two nodes with one generator id issue no id, and the third needs neither of them") {
    IssuerNodes three({1, 2, 1025});
    three.nodes.world.run_for(seconds(2));
    for (const std::int32_t node : {1, 1025})
        CHECK(is_error(three.generate(Series::kSnowflake, node), ErrorKind::kDuplicateGenerator));
    three.nodes.world.crash(*three.nodes.hosts[0]);
    three.nodes.world.crash(*three.nodes.hosts[2]);
    three.nodes.world.run_for(seconds(20));
    CHECK(primitives::parts_of(three.generate(Series::kSnowflake, 2).value()).generator == 2);
}

TEST_CASE("a timestamp follows earlier commits, and a client's timestamp moves no clock") {
    IssuerNodes one({1});
    const std::int64_t token = one.acquire("a", "ann")->token;
    one.nodes.host(1).set_wall_skew(seconds(-2));
    one.nodes.world.run_for(milliseconds(200));
    const std::int64_t time = one.generate(Series::kTimestamp, 1).value();
    CHECK(time > token);
    const std::int64_t far = time + seconds(3600).ns;
    CHECK(is_error(one.generate(Series::kTimestamp, 1, far), ErrorKind::kClockBehind));
    CHECK(one.acquire("b", "ann")->token < time + seconds(1).ns);
}

TEST_CASE("a full disk has its own error, and leases can still be renewed") {
    IssuerNodes one({1});
    const std::int64_t token = one.acquire("a", "ann")->token;
    // Otherwise the first checkpoint could meet the full disk, and free the reserve for the lease.
    one.nodes.world.run_for(milliseconds(100));
    sim::HostDisk& disk = one.nodes.host(1).disk();
    disk.set_capacity(disk.image.used_bytes());
    const LeaseRequest large{Operation::kAcquire, "b", "bob", std::string(4096, 'x'), seconds(1)};
    CHECK(is_error(one.lease(large), ErrorKind::kDiskFull));
    CHECK(one.lease({.operation = Operation::kRenew, .name = "a", .token = token}).has_value());
    CHECK(one.lease({.name = "b"})->token == 0);
}

TEST_CASE("a lease survives a restart, and then expires without any request") {
    IssuerNodes one({1});
    const std::int64_t token = one.acquire("a", "ann")->token;
    one.nodes.kill_and_restart(1);
    const auto log_end = [&] {
        for (node::Core* const core : one.nodes.program(1).node->cores()) {
            for (const partition::PartitionPtr& log : core->shard.partitions())
                if (log->key().topic == "leases") return log->log_end_offset().value;
        }
        return std::int64_t{-1};
    };
    one.nodes.world.run_for(seconds(9));
    CHECK(log_end() == 1);
    one.nodes.world.run_for(seconds(2));
    CHECK(log_end() == 2);
    CHECK(is_error(one.lease({.operation = Operation::kRenew, .name = "a", .token = token}),
                   ErrorKind::kLeaseExpired));
}

/// Clients that use every primitive during faults, and what they have seen. They share one clock.
struct Workload {
    struct Claim {
        std::int64_t token = 0;
        Instant valid_until = {};
    };

    /// Records that a client relies on a grant or renewal.
    void claim(const std::string& name, const client::GrantedLease& lease) {
        if (ports.clock.now() >= lease.valid_until) return;
        Claim& last = claims[name];
        if (lease.token != last.token) {
            CHECK_MESSAGE(last.valid_until <= ports.clock.now(), "two valid holders");
            CHECK_MESSAGE(lease.token > last.token, "a fencing token went back");
            ++grants;
        }
        last = {lease.token, lease.valid_until};
    }

    const port::Ports& ports;
    bool is_running = true;
    int clients = 0;
    int grants = 0;
    std::map<std::string, Claim> claims = {};
    /// The ids of each generator, as the last one that it has issued.
    std::map<std::int32_t, std::int64_t> last_ids = {};
    std::set<std::int64_t> timestamps = {};
};

/// A holder renews a few times. Then it releases the lease, or vanishes.
Task<void> contend(Workload* run, client::Cluster* cluster) {
    Random& random = cluster->random();
    port::Clock& clock = run->ports.clock;
    for (++run->clients; run->is_running; co_await port::sleep_for(clock, milliseconds(30))) {
        LeaseRequest request{Operation::kAcquire, std::string(1, "abc"[random.below(3)]),
                             client::unique_holder(*cluster, "client"), "",
                             milliseconds(random.between(100, 4000))};
        for (std::int64_t renewals = random.between(0, 5); renewals >= 0; --renewals) {
            const auto lease = co_await client::update_lease(*cluster, "leases", request,
                                                             cluster->default_deadline());
            if (!lease || !*lease) break;
            run->claim(request.name, **lease);
            request.operation = Operation::kRenew;
            request.token = (*lease)->token;
            co_await port::sleep_for(clock, Duration{random.between(0, request.ttl.ns / 2)});
        }
        if (request.token == 0 || random.chance(1, 3)) continue;
        Workload::Claim& claim = run->claims[request.name];
        if (claim.token == request.token) claim.valid_until = {};
        request.operation = Operation::kRelease;
        (void)co_await client::update_lease(*cluster, "leases", request,
                                            cluster->default_deadline());
    }
    --run->clients;
}

/// Only this client uses `node` for ids, so increasing ids with that generator id are unique.
Task<void> take_values(Workload* run, client::Cluster* cluster, std::int32_t node) {
    Random& random = cluster->random();
    port::Clock& clock = run->ports.clock;
    (void)co_await cluster->all_topics(cluster->default_deadline());
    std::int64_t time = 0;
    for (++run->clients; run->is_running; co_await port::sleep_for(clock, milliseconds(20))) {
        const std::int64_t count = random.between(1, primitives::kRangeMax);
        const auto id = co_await client::generate_ids(*cluster, Series::kSnowflake, count, 0,
                                                      clock.now() + seconds(8), NodeId(node));
        if (id && *id) {
            CHECK(primitives::parts_of(**id).generator == node);
            CHECK_MESSAGE(**id > run->last_ids[node], "an id went back");
            run->last_ids[node] = primitives::value_at(Series::kSnowflake, **id, count - 1);
        }
        const NodeId any(static_cast<std::int32_t>(random.between(1, 3)));
        const auto next = co_await client::generate_ids(*cluster, Series::kTimestamp, 1, time,
                                                        clock.now() + seconds(4), any);
        if (!next || !*next) continue;
        CHECK_MESSAGE(**next > std::exchange(time, **next), "a timestamp went back");
        CHECK(run->timestamps.insert(time).second);
    }
    --run->clients;
}

void inject_fault(Nodes& nodes, bool& may_replace_disk) {
    sim::World& world = nodes.world;
    Random& random = world.random();
    sim::Host& victim = *nodes.hosts[random.below(3)];
    const Duration span = milliseconds(random.between(50, 4000));
    // All clocks step together, so that their median goes back too.
    const Duration skew = milliseconds(random.between(-3000, 3000));
    const std::uint64_t kind = random.below(5);
    if (kind == 0) {
        // Clients still reach the isolated node.
        for (const sim::Host* const other : nodes.hosts) {
            world.network().set_blocked(victim.number(), other->number(), other != &victim);
            world.network().set_blocked(other->number(), victim.number(), other != &victim);
        }
    } else if (kind == 1) {
        world.kill(victim);
    } else if (kind <= 3) {
        world.crash(victim);
    }
    for (sim::Host* const host : nodes.hosts)
        host->set_wall_skew(skew + milliseconds(random.between(-500, 500)));
    world.run_for(span);
    if (kind == 3 && std::exchange(may_replace_disk, false)) {
        // A new disk is safe once the node was down for longer than the largest clock step.
        victim.disk().replace();
        world.run_for(seconds(8));
    }
    if (!victim.is_up()) world.restart(victim);
    world.network().open_all_links();
    nodes.wait_for_all();
    world.run_for(milliseconds(random.between(500, 5000)));
}

TEST_CASE("ids are unique, timestamps increase and a lock has one valid holder during faults") {
    const std::uint64_t seeds = number_from_environment("DLOG_COORDINATION_SEEDS", 4);
    for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
        CAPTURE(seed);
        IssuerNodes three({1, 2, 3}, seed);
        Nodes& nodes = three.nodes;
        for (sim::Host* const host : nodes.hosts) {
            nodes.world.kill(*host);
            host->set_clock_drift(nodes.world.random().between(-20, 20));
            nodes.world.restart(*host);
        }
        nodes.wait_for_all();
        nodes.world.run_for(seconds(2));
        REQUIRE(
            three.finish(client::create_lease_table(three.cluster, "leases", 2, three.deadline())));
        port::Ports& ports = nodes.client.ports();
        Workload run{ports};
        std::vector<std::unique_ptr<client::Cluster>> clusters;
        for (std::int32_t i = 1; i <= 8; ++i) {
            clusters.push_back(
                std::make_unique<client::Cluster>(ports, issuer_client_config({1, 2, 3})));
            client::Cluster* const cluster = clusters.back().get();
            ports.spawn.spawn(i <= 3 ? take_values(&run, cluster, i) : contend(&run, cluster));
        }
        nodes.world.run_for(seconds(2));
        bool may_replace_disk = seed % 2 == 0;
        for (int round = 0; round < 10; ++round) inject_fault(nodes, may_replace_disk);
        const int grants = run.grants;
        const auto ids = run.last_ids;
        nodes.world.run_for(seconds(20));
        CHECK(run.grants > grants);
        for (const auto& [node, id] : ids) CHECK(run.last_ids.at(node) > id);
        CHECK(ids.size() == 3);
        CHECK(run.timestamps.size() > 100);
        run.is_running = false;
        REQUIRE(nodes.world.run_until([&] { return run.clients == 0; }, seconds(60)));
        for (const auto& cluster : clusters) cluster->close();
        nodes.world.run_for(seconds(1));
    }
}

}  // namespace
}  // namespace dlog::broker::testing
