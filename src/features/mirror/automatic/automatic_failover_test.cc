// Automatic failover among three simulated sites. Clients that no cut affects write to both
// clusters all the time, and `ThreeSites::check` verifies what each of them has acknowledged.
#include <doctest/doctest.h>

#include <algorithm>
#include <memory>
#include <set>

#include "base/result.h"
#include "base/testing_environment.h"
#include "client/outcome.h"
#include "client/producer/transactions.h"
#include "mirror/automatic/arming.h"
#include "mirror/automatic/standby.h"
#include "mirror/failback.h"
#include "mirror/failover.h"
#include "mirror/testing_clusters.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "protocol/messages/produce.h"
#include "record/builder.h"

namespace dlog::mirror::testing {

namespace {

constexpr Duration kTestLease = seconds(4);
constexpr Duration kTestMaxLag = seconds(12);

/// Makes one attempt to write to partition 0 of "t".
Task<Result<void>> produce_once(client::Cluster* cluster, std::string value) {
    const Instant deadline = cluster->ports().clock.now() + seconds(2);
    cluster->forget_topic("t");
    DLOG_CO_TRY_ASSIGN(const auto info, co_await cluster->topic("t", false, deadline));
    DLOG_CO_TRY_ASSIGN(const auto connection,
                       co_await cluster->connection_to(info->partitions.at(0).leader));
    record::BatchBuilder builder(record::BatchSpec{});
    builder.append(cluster->ports().clock.wall_now(), std::nullopt, as_bytes(value));
    client::CallOptions options{.deadline = deadline, .version_max = 9};
    options.externals.push_back(*builder.build());
    protocol::ProduceRequest request;
    request.acks = -1;
    request.timeout_ms = 2000;
    auto& topic = request.topic_data.emplace_back();
    topic.name = "t";
    topic.partition_data.push_back(
        {.index = 0, .records = protocol::Records::external(options.externals[0].size(), 0)});
    DLOG_CO_TRY_ASSIGN(const auto response,
                       co_await connection->call(std::move(request), std::move(options)));
    const auto& result = response->responses.at(0).partition_responses.at(0);
    co_return client::outcome(result.error_code, result.error_message);
}

struct Prober {
    struct Acknowledged {
        std::string value;
        Instant sent_at;
        Instant at;
    };

    static Task<void> run(Prober* self, Site* site, std::string prefix) {
        client::Cluster cluster(site->client->ports(), site->client->config());
        port::Clock& clock = cluster.ports().clock;
        for (int number = 0; !self->is_stopping; ++number) {
            const std::string value = prefix + std::to_string(number);
            const Instant sent_at = clock.now();
            const Result<void> written = co_await produce_once(&cluster, value);
            if (written) self->writes.push_back({value, sent_at, clock.now()});
            self->error = written ? "" : written.error().text();
            co_await port::sleep_for(clock, milliseconds(100));
        }
        self->has_stopped = true;
    }

    std::vector<Acknowledged> writes;
    std::string error;  ///< Of the last attempt.
    bool is_stopping = false;
    bool has_stopped = false;
};

/// `dlog mirror --witness` if it has a hook, and otherwise `dlog mirror guard`.
struct SiteProcess final : sim::Program {
    SiteProcess(sim::Host& host, ClusterPair& two, const Site& third, FailoverHook hook)
        : source(host.ports(), two.east.config),
          target(host.ports(), two.west.config),
          witness(host.ports(), third.config),
          sites{source, target, [&two](const std::string& text) { two.said.push_back(text); }} {
        if (!hook) {
            host.ports().spawn.spawn(guard.emplace(sites, witness, nullptr).run());
            return;
        }
        MirrorConfig config{.interval = milliseconds(300)};
        if (two.uses_rounds) config.snapshot_topics.emplace();
        mirror.emplace(sites, config);
        host.ports().spawn.spawn(standby.emplace(sites, witness, *mirror, std::move(hook)).run());
    }

    client::Cluster source;
    client::Cluster target;
    client::Cluster witness;
    Sites sites;
    std::optional<Mirror> mirror;
    std::optional<Standby> standby;
    std::optional<Guard> guard;
};

Task<Result<void>> count_hook_run(int* count) {
    ++*count;
    co_return Result<void>();
}

/// The mirror runs in west and the guard in north, which is the witness.
struct ThreeSites : ClusterPair {
    explicit ThreeSites(std::uint64_t seed = 1, std::int32_t nodes = 1)
        : ClusterPair(seed, nodes),
          mirror_host(world.add_host("mirror")),
          guard_host(world.add_host("guard")) {
        add_site(north, "north", 1);
        world.run_for(seconds(2));
        create(east, "t");
    }
    ~ThreeSites() {
        stop_probers();
        for (sim::Host* const host : {&mirror_host, &guard_host}) {
            if (host->is_up()) world.kill(*host);
        }
        north.client.reset();
    }

    void start_processes(bool has_guard = true) {
        mirror_host.boot([this](sim::Host& host) {
            return std::make_unique<SiteProcess>(host, *this, north,
                                                 [this] { return count_hook_run(&hook_runs); });
        });
        if (has_guard) start_guard();
    }
    void start_guard() {
        guard_host.boot([this](sim::Host& host) {
            return std::make_unique<SiteProcess>(host, *this, north, FailoverHook());
        });
    }
    Result<void> arm() {
        Sites sites = forth();
        return run(
            arm_failover(sites, *north.client, {.lease = kTestLease, .max_lag = kTestMaxLag}));
    }
    /// Arms the clusters, and starts the clients.
    void begin() {
        start_processes();
        const Result<void> armed = arm();
        REQUIRE_MESSAGE(armed.has_value(), armed.error().text());
        await_ready();
        has_probers = true;
        application_host.ports().spawn.spawn(Prober::run(&to_east, &east, "east"));
        application_host.ports().spawn.spawn(Prober::run(&to_west, &west, "west"));
        world.run_for(seconds(1));
        REQUIRE_MESSAGE(!to_east.writes.empty(), to_east.error);
    }
    void await_ready() {
        REQUIRE_MESSAGE(eventually([&] { return is(FailoverVerdict::Kind::kReady); }),
                        standby().verdict().reason);
        // A guard stores a known lag only from its second renewal on.
        world.run_for(kTestLease);
    }
    void stop_probers() {
        to_east.is_stopping = to_west.is_stopping = true;
        const auto have_stopped = [&] { return to_east.has_stopped && to_west.has_stopped; };
        if (has_probers) CHECK(world.run_until(have_stopped, seconds(60)));
    }

    Sites forth() {
        return {*east.client, *west.client, [](const std::string&) {}};
    }
    Standby& standby() { return *static_cast<SiteProcess*>(mirror_host.program())->standby; }
    bool is(FailoverVerdict::Kind kind) { return standby().verdict().kind == kind; }
    FailoverRecord record() { return run(read_failover_record(*west.client)).value(); }
    bool reaches(FailoverStage stage) {
        return eventually([&] { return stage_of(record()) == stage; });
    }
    bool is_writable(const Prober& prober) {
        const std::size_t count = prober.writes.size();
        world.run_for(seconds(3));
        return prober.writes.size() > count;
    }

    std::vector<sim::Host*> hosts_of(const Site& site) {
        std::vector<sim::Host*> hosts = site.hosts;
        if (&site != &east) hosts.push_back(&site == &west ? &mirror_host : &guard_host);
        return hosts;
    }
    void cut(const Site& one, const Site& other) {
        for (const sim::Host* const a : hosts_of(one)) {
            for (const sim::Host* const b : hosts_of(other)) {
                world.network().set_blocked(a->number(), b->number(), true);
                world.network().set_blocked(b->number(), a->number(), true);
            }
        }
    }
    void isolate_east() {
        cut(east, west);
        cut(east, north);
    }
    void crash(const Site& site) {
        for (sim::Host* const host : hosts_of(site)) world.crash(*host);
    }
    void repair() {
        world.heal();
        for (const Site* const site : {&east, &west, &north}) {
            for (sim::Host* const host : hosts_of(*site)) {
                if (!host->is_up()) world.restart(*host);
            }
        }
    }

    [[nodiscard]] bool have_overlapped() const {
        return !to_west.writes.empty() && to_east.writes.back().at >= to_west.writes.front().at;
    }
    /// Returns the acknowledged values that the failover has lost.
    Values check() {
        CHECK_FALSE(have_overlapped());
        Values lost;
        if (to_west.writes.empty()) return lost;
        const FailoverRecord report = record();
        const Values copied = read(west, "t").committed;
        const std::set<std::string> kept(copied.begin(), copied.end());
        Instant first_lost = kNever;
        for (const Prober::Acknowledged& write : to_east.writes) {
            if (kept.contains(write.value)) continue;
            lost.push_back(write.value);
            first_lost = std::min(first_lost, write.at);
            CHECK((write.sent_at - first_lost).ms() <= report.loss_window_ms);
        }
        CHECK(report.loss_window_ms <= kTestMaxLag.ms());
        const auto is_from_east = [](const std::string& value) {
            return value.starts_with("east");
        };
        CHECK(report.topics.at(0).ends.at(0) <= std::ranges::count_if(copied, is_from_east));
        return lost;
    }

    Site north;
    sim::Host& mirror_host;
    sim::Host& guard_host;
    Prober to_east;
    Prober to_west;
    bool has_probers = false;
    int hook_runs = 0;
};

Result<Rejoined> fail_back_to_east(ThreeSites& three) {
    Result<Rejoined> rejoined;
    three.run_process(three.west, three.east, [&](Sites& sites) -> Task<void> {
        rejoined = co_await rejoin(sites, Selection(), true);
    });
    three.mirror_once(three.west, three.east);
    return rejoined;
}

bool fail_over_as_planned(ThreeSites& three, Site& from, Site& to) {
    bool is_done = false;
    three.run_process(from, to, [&](Sites& sites) -> Task<void> {
        is_done = (co_await take_over(sites, {}, seconds(1))).has_value();
    });
    return is_done;
}

ObservedRecord observed_record(bool is_witness, FailoverStage stage, std::int64_t version) {
    const FailoverRecord record{.id = "west/1",
                                .is_witness = is_witness,
                                .source_cluster = "east",
                                .lease_ms = 1000,
                                .max_lag_ms = 3000,
                                .lag_ms = 160};
    return {{with_stage(record, stage), version}, Instant{}, Instant{} + seconds(1)};
}

TEST_CASE("a failover needs two records that were silent for a lease, and a known, small lag") {
    using enum FailoverVerdict::Kind;
    const ObservedRecord target = observed_record(false, FailoverStage::kArmed, 7);
    const ObservedRecord silent = observed_record(true, FailoverStage::kArmed, 9);
    const auto judge = [&](const std::function<void(ObservedRecord&)>& change) {
        ObservedRecord witness = silent;
        change(witness);
        return judge_failover(target, witness, target.checked_at).kind;
    };
    CHECK(loss_window(target.record, silent.record) == milliseconds(1170));
    CHECK(judge([](ObservedRecord&) {}) == kFailOver);
    CHECK(judge([](ObservedRecord& one) { one.since.ns = 1; }) == kReady);
    CHECK(judge([](ObservedRecord& one) { one.record.lag_ms = 2000; }) == kHalted);
    CHECK(judge([](ObservedRecord& one) { one.record.lag_ms = -1; }) == kHalted);
    CHECK(judge([](ObservedRecord& one) { one.record.id = "west/2"; }) == kNotReady);
    CHECK(judge([](ObservedRecord& one) { one.record.is_witness = false; }) == kNotReady);
}

TEST_CASE("a witness's vote stands until the target's record has changed") {
    const ObservedRecord target = observed_record(false, FailoverStage::kArmed, 7);
    ObservedRecord witness = observed_record(true, FailoverStage::kRevoked, 9);
    witness.record.target_version = 7;
    const Instant now = target.checked_at;
    const ControllerSighting controller{"east", "west/1", now};
    const auto plan = [&](FailoverStage stage, std::int64_t version) {
        return plan_guard_action(witness, observed_record(false, stage, version), controller, now);
    };
    CHECK(judge_failover(target, witness, now).kind == FailoverVerdict::Kind::kFailOver);
    CHECK(plan(FailoverStage::kArmed, 7) == GuardAction::kNone);
    CHECK(plan(FailoverStage::kPromoting, 8) == GuardAction::kNone);
    CHECK(plan(FailoverStage::kArmed, 8) == GuardAction::kRestore);
    CHECK(judge_failover(observed_record(false, FailoverStage::kArmed, 8), witness, now).kind ==
          FailoverVerdict::Kind::kNotReady);
}

TEST_CASE("only a cut that separates the source from two connected sites causes a failover") {
    for (unsigned cuts = 0; cuts < 8; ++cuts) {
        CAPTURE(cuts);
        ThreeSites three(cuts + 1);
        three.begin();
        if ((cuts & 1U) != 0) three.cut(three.east, three.west);
        if ((cuts & 2U) != 0) three.cut(three.east, three.north);
        if ((cuts & 4U) != 0) three.cut(three.west, three.north);
        three.world.run_for(kTestLease * 4);
        CHECK(three.is_writable(three.to_east) == ((cuts & 3U) != 3));
        CHECK(three.is_writable(three.to_west) == (cuts == 3));
        if ((cuts & 3U) == 3) CHECK(three.to_east.error.contains("no site lease"));
        three.check();
    }
}

TEST_CASE("the checker finds two active sites if the source does not fence itself") {
    ThreeSites three;
    three.begin();
    three.isolate_east();
    Sites sites = three.forth();
    REQUIRE(three.run(disarm_failover(sites, true)).has_value());
    three.world.run_for(kTestLease * 4);
    CHECK(three.have_overlapped());
}

TEST_CASE("the source continues without the witness's site, and without the target's") {
    ThreeSites three;
    three.begin();
    for (const Site* const site : {&three.north, &three.west}) {
        three.crash(*site);
        const std::size_t first = three.to_east.writes.size();
        three.world.run_for(kTestLease * 3);
        REQUIRE(three.to_east.writes.size() > first);
        for (std::size_t i = first; i < three.to_east.writes.size(); ++i)
            CHECK(three.to_east.writes[i].at - three.to_east.writes[i - 1].at < seconds(1));
        CHECK(three.to_east.error == "");
        three.repair();
        three.await_ready();
    }
    CHECK(three.to_west.writes.empty());
}

TEST_CASE("a failover reports the loss, fences the returning source, and allows a failback") {
    ThreeSites three;
    three.uses_rounds = true;
    three.begin();
    three.isolate_east();
    three.create(three.east, "late");
    REQUIRE(three.reaches(FailoverStage::kFailedOver));
    CHECK(three.hook_runs == 1);
    CHECK(three.standby().metrics().contains("\ndlog_mirror_failed_over 1\n"));
    three.world.crash(*three.east.hosts[0]);
    three.world.restart(*three.east.hosts[0]);
    three.world.run_for(seconds(5));
    CHECK_FALSE(three.is_writable(three.to_east));
    three.repair();
    REQUIRE(three.reaches(FailoverStage::kFenced));
    CHECK_FALSE(three.is_writable(three.to_east));
    CHECK(three.to_east.error.contains("the active cluster has the id"));
    CHECK_FALSE(three.write(three.east, "late", {"x"}));
    three.stop_probers();
    const Values lost = three.check();
    REQUIRE_FALSE(lost.empty());
    const Result<Rejoined> rejoined = fail_back_to_east(three);
    REQUIRE_MESSAGE(rejoined.has_value(), rejoined.error().text());
    const Values saved = three.read(three.east, rejoined->diverged.at(0).saved_in).committed;
    for (const std::string& value : lost) CHECK(std::ranges::count(saved, value) == 1);
    CHECK(three.are_same("t"));
}

TEST_CASE("the source's responses do not change the target if they arrive after a failover") {
    ThreeSites three;
    three.begin();
    three.isolate_east();
    three.create(three.east, "late");
    REQUIRE(three.world.run_until([&] { return three.hook_runs > 0; }, seconds(60)));
    three.world.heal();
    REQUIRE(three.reaches(FailoverStage::kFenced));
    three.world.run_for(kTestLease);
    client::Cluster& west = *three.west.client;
    CHECK_FALSE(three.run(west.shape_of("late", west.default_deadline())).has_value());
}

TEST_CASE(
    "a failover halts if the mirror was cut off earlier, also after a restart of the mirror") {
    ThreeSites three;
    three.begin();
    three.cut(three.east, three.west);
    three.world.run_for(kTestMaxLag);
    three.crash(three.east);
    three.world.kill(three.mirror_host);
    three.world.restart(three.mirror_host);
    REQUIRE(three.eventually([&] { return three.is(FailoverVerdict::Kind::kHalted); }));
    CHECK(three.standby().verdict().reason.contains("and the limit is 12000 ms"));
    CHECK_FALSE(three.is_writable(three.to_west));
    SUBCASE("the source resumes when it is back") {
        three.repair();
        CHECK(three.eventually([&] { return three.is_writable(three.to_east); }));
        CHECK(three.to_west.writes.empty());
    }
    SUBCASE("a forced failover keeps the source fenced") {
        CHECK(three.run(note_forced_failover(*three.west.client, Selection())).value());
        three.run_process(three.east, three.west, [](Sites& sites) -> Task<void> {
            CHECK((co_await promote_all(sites, Values(1, "t"), true)).has_value());
        });
        three.world.run_for(kTestLease);
        three.repair();
        CHECK(three.reaches(FailoverStage::kFenced));
        CHECK(three.is_writable(three.to_west));
        CHECK_FALSE(three.have_overlapped());
    }
}

TEST_CASE("a failover halts if a topic of the source is not mirrored") {
    ThreeSites three;
    three.begin();
    three.create(three.west, "taken");
    three.create(three.east, "taken");
    three.world.run_for(kTestLease);
    three.crash(three.east);
    REQUIRE(three.eventually([&] { return three.is(FailoverVerdict::Kind::kHalted); }));
    CHECK(three.standby().verdict().reason.contains("the lag is unknown"));
}

TEST_CASE("arming fails, and leaves the source writable, if a topic cannot be mirrored") {
    ThreeSites three;
    three.create(three.west, "taken");
    three.create(three.east, "taken");
    three.start_processes();
    const Result<void> armed = three.arm();
    REQUIRE_FALSE(armed.has_value());
    CHECK(armed.error().text().contains("a failover would halt"));
    three.isolate_east();
    three.world.run_for(kTestLease * 4);
    CHECK(three.write(three.east, "t", {"a"}));
}

TEST_CASE("a restarted mirror completes a failover that was killed at any step") {
    const std::uint64_t stride = 4 * number_from_environment("DLOG_MIRROR_STRIDE", 6);
    for (std::uint64_t calls = 0;; calls += stride) {
        CAPTURE(calls);
        ThreeSites three;
        three.begin();
        three.isolate_east();
        REQUIRE(three.world.run_until([&] { return three.has_said("failing over"); }, seconds(60)));
        const std::uint64_t last = three.mirror_host.processor().calls() + calls;
        const auto has_finished = [&] { return three.has_said("writes may be lost"); };
        REQUIRE(three.world.run_until(
            [&] { return has_finished() || three.mirror_host.processor().calls() >= last; },
            seconds(60)));
        if (has_finished()) break;
        three.world.kill(three.mirror_host);
        three.world.restart(three.mirror_host);
        REQUIRE(three.reaches(FailoverStage::kFailedOver));
        CHECK(three.hook_runs >= 1);
        CHECK(three.is_writable(three.to_west));
        three.check();
    }
}

Task<bool> write_in_transaction(Application* application) {
    client::Transactions& transactions = application->producer.transactions();
    if (!co_await transactions.initialize(kNever) || !transactions.begin()) co_return false;
    co_return co_await application->send("t", 0, Values(1, "open"));
}

TEST_CASE("a transaction does not commit after the lease has ended") {
    ThreeSites three;
    three.begin();
    Application& application = three.add_application(three.east, "billing");
    REQUIRE(three.run(write_in_transaction(&application)));
    three.world.kill(three.mirror_host);
    three.world.kill(three.guard_host);
    three.world.run_for(kTestLease);
    const Instant deadline = three.application_host.ports().clock.now() + seconds(3);
    CHECK_FALSE(three.run(application.producer.transactions().commit(deadline)).has_value());
    CHECK(std::ranges::count(three.read(three.east, "t").committed, "open") == 0);
}

TEST_CASE(
    "arming needs a guard, planned failovers work while armed, and disarming ends the lease") {
    ThreeSites three;
    three.start_processes(false);
    const Result<void> unguarded = three.arm();
    REQUIRE_FALSE(unguarded.has_value());
    CHECK(unguarded.error().text().contains("no guard"));
    three.start_guard();
    REQUIRE(three.arm().has_value());
    REQUIRE(three.arm().has_value());
    REQUIRE(three.write(three.east, "t", {"a"}));
    REQUIRE(fail_over_as_planned(three, three.east, three.west));
    REQUIRE(three.write(three.west, "t", {"b"}));
    REQUIRE(fail_over_as_planned(three, three.west, three.east));
    REQUIRE(three.write(three.east, "t", {"c"}));
    three.await_ready();
    Sites sites = three.forth();
    REQUIRE(three.run(disarm_failover(sites, false)).has_value());
    three.isolate_east();
    three.world.run_for(kTestLease * 4);
    CHECK(three.write(three.east, "t", {"d"}));
    CHECK_FALSE(three.write(three.west, "t", {"e"}));
}

void inject_site_fault(ThreeSites& three) {
    Random& random = three.world.random();
    const Site* const sites[] = {&three.east, &three.west, &three.north};
    const std::int64_t index = random.between(0, 2);
    const std::vector<sim::Host*> hosts = three.hosts_of(*sites[index]);
    sim::Host& host = *hosts[static_cast<std::size_t>(random.between(0, std::ssize(hosts) - 1))];
    const std::int64_t kind = random.between(0, 5);
    if (kind <= 1) three.cut(*sites[index], *sites[(index + 1) % 3]);
    if (kind == 2) three.isolate_east();
    if (kind == 3 && host.is_up()) three.world.crash(host);
    if (kind >= 4) three.repair();
    three.world.run_for(milliseconds(random.between(100, 2 * kTestLease.ms())));
}

TEST_CASE("under random cuts, crashes and clock drift, at most one site acknowledges writes") {
    const std::uint64_t seeds = 2 + number_from_environment("DLOG_MIRROR_SEEDS", 0) / 10;
    for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
        CAPTURE(seed);
        ThreeSites three(seed, 3);
        for (sim::Host* const host : {&three.mirror_host, &three.guard_host}) {
            host->set_clock_drift(three.world.random().between(0, 50));
            host->set_wall_skew(seconds(three.world.random().between(-600, 600)));
        }
        three.begin();
        for (int step = 0; step < 10; ++step) inject_site_fault(three);
        three.repair();
        three.world.run_for(seconds(15));
        const auto has_active_site = [&] {
            return three.is_writable(three.to_east) || three.is_writable(three.to_west);
        };
        CHECK_MESSAGE(three.eventually(has_active_site), three.to_east.error);
        three.check();
    }
}

}  // namespace

}  // namespace dlog::mirror::testing
