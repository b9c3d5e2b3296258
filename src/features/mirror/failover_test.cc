// DLOG_MIRROR_STRIDE=1 kills at every step, and DLOG_MIRROR_SEEDS=100 runs more seeds.
#include "mirror/failover.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <set>
#include <string>

#include "base/testing_environment.h"
#include "client/copies.h"
#include "client/producer/transactions.h"
#include "mirror/failback.h"
#include "mirror/testing_clusters.h"
#include "port/clock.h"
#include "port/spawn.h"

namespace dlog::mirror::testing {

namespace {

Result<FailedOver> try_failover(ClusterPair& two, Site& from, Site& to,
                                std::uint64_t calls_max = UINT64_MAX) {
    Result<FailedOver> taken = transfer::refused("killed");
    const auto work = [&](Sites& sites) -> Task<void> {
        taken = co_await take_over(sites, {}, seconds(1));
    };
    two.run_process(from, to, work, calls_max);
    return taken;
}

/// The former primary is always east.
Result<Rejoined> try_return(ClusterPair& two, bool saves, std::uint64_t calls_max = UINT64_MAX) {
    Result<Rejoined> rejoined = transfer::refused("killed");
    const auto work = [&](Sites& sites) -> Task<void> {
        rejoined = co_await rejoin(sites, Selection(), saves);
    };
    two.run_process(two.west, two.east, work, calls_max);
    return rejoined;
}

void force_failover(ClusterPair& two) {
    two.run_process(two.east, two.west, [](Sites& sites) -> Task<void> {
        const auto promoted = co_await promote_all(sites, Values(1, "t"), true);
        CHECK_MESSAGE(promoted.has_value(), promoted.error().text());
    });
}

Task<bool> begin_with(Application* application, Values values) {
    client::Transactions& transactions = application->producer.transactions();
    if (!co_await transactions.initialize(kNever) || !transactions.begin()) co_return false;
    co_return co_await application->send("t", 0, std::move(values));
}

/// Leaves the mirror of "t" in the middle of a transaction from east that wrote "open".
Application& copy_half_a_transaction(ClusterPair& two) {
    two.create(two.east, "t");
    REQUIRE(two.write(two.east, "t", {"shared"}));
    Application& application = two.add_application(two.east, "billing");
    REQUIRE(two.run(begin_with(&application, {"open"})));
    // A mirror reads no open transaction, but a page may end inside one that has ended.
    two.mirror_once(two.east, two.west);
    two.run_process(two.east, two.west, [](Sites& sites) -> Task<void> {
        const TopicPair pair = (co_await survey(sites, Selection())).value().topics.at(0);
        Reader reader(sites.source);
        const auto page = co_await reader.read(pair.source.place(0), Offset{1}, ReadKind::kProbe);
        client::CopyAppend append{"t", 0, pair.target.mirror_source, Offset{1}, Offset{2}};
        append.batches = page.value().bytes;
        const auto appended = co_await client::append_copy(sites.target, append, kNever);
        CHECK(appended.has_value());
        co_await reader.close();
    });
    return application;
}

/// Writes until the failover fences it, or `is_wanted` turns false.
struct Load {
    Application* application = nullptr;
    std::string name;
    bool is_wanted = true;
    bool has_ended = false;
    /// For transactions: the values of those whose commit was acknowledged, or was not tried.
    Values committed = {};
    Values aborted = {};
};

Task<void> write_plainly(Load* load, port::Clock* clock) {
    for (int i = 0; load->is_wanted; ++i) {
        Values values(1, load->name + std::to_string(i));
        if (!co_await load->application->send("t", i % 2, std::move(values))) break;
        co_await port::sleep_for(*clock, milliseconds(30));
    }
    load->committed = load->application->acknowledged;
    load->has_ended = true;
}

/// Each transaction has its value in both partitions. Every third is aborted.
Task<void> write_transactions(Load* load, port::Clock* clock) {
    client::Transactions& transactions = load->application->producer.transactions();
    bool is_well = (co_await transactions.initialize(kNever)).has_value();
    for (int i = 0; is_well && load->is_wanted && transactions.begin(); ++i) {
        const Values values(1, load->name + std::to_string(i));
        is_well = co_await load->application->send("t", 0, values);
        co_await port::sleep_for(*clock, milliseconds(40));
        if (is_well) is_well = co_await load->application->send("t", 1, values);
        const Instant deadline = clock->now() + seconds(60);
        if (!is_well || i % 3 == 2) {
            load->aborted.push_back(values[0]);
            // A rejected producer leaves its transaction open.
            if (is_well) is_well = transactions.give_up().has_value();
            if (is_well) is_well = (co_await transactions.abort(deadline)).has_value();
        } else {
            is_well = (co_await transactions.commit(deadline)).has_value();
            if (is_well) load->committed.push_back(values[0]);
        }
    }
    load->has_ended = true;
}

/// Starts both loads at east. The destructor waits for them to finish.
struct Loads {
    explicit Loads(ClusterPair& sites)
        : two(sites),
          plain{&two.add_application(two.east), "plain"},
          atomic{&two.add_application(two.east, "billing"), "atomic"} {
        port::Ports& ports = two.application_host.ports();
        ports.spawn.spawn(write_plainly(&plain, &ports.clock));
        ports.spawn.spawn(write_transactions(&atomic, &ports.clock));
    }
    ~Loads() { end(); }
    void end() {
        plain.is_wanted = atomic.is_wanted = false;
        CHECK(
            two.world.run_until([&] { return plain.has_ended && atomic.has_ended; }, seconds(300)));
    }

    /// Checks that west has every acknowledged record once, and only whole transactions.
    void check() {
        end();
        std::multiset<std::string> found[2];
        for (std::int32_t partition = 0; partition < 2; ++partition) {
            for (const std::string& value : two.read(two.west, "t", partition).committed) {
                CHECK_MESSAGE(!found[partition].contains(value), value);
                found[partition].insert(value);
            }
        }
        CHECK_FALSE(plain.committed.empty());
        for (const std::string& value : plain.committed) {
            CHECK_MESSAGE(found[0].count(value) + found[1].count(value) == 1, value);
        }
        for (const std::string& value : atomic.application->sent) {
            CHECK_MESSAGE(found[0].contains(value) == found[1].contains(value), value);
        }
        for (const std::string& value : atomic.committed)
            CHECK_MESSAGE(found[0].contains(value), value);
        for (const std::string& value : atomic.aborted)
            CHECK_MESSAGE(!found[0].contains(value), value);
    }

    ClusterPair& two;
    Load plain;
    Load atomic;
};

/// After a failover, west is primary, and east mirrors it from its previous end offsets.
void check_roles(ClusterPair& two) {
    CHECK_FALSE(two.write(two.east, "t", {"refused"}));
    CHECK(two.write(two.west, "t", {"at west"}));
    CHECK(two.mirror_once(two.west, two.east).all_problems() == Values());
    CHECK(two.are_same("t", 0));
    CHECK(two.are_same("t", 1));
}

/// Kills a mirror or a node for a while, or resets a connection.
void cause_fault(ClusterPair& two, const std::vector<sim::Host*>& victims) {
    Random& random = two.world.random();
    sim::Host& victim =
        *victims[static_cast<std::size_t>(random.between(0, std::ssize(victims) - 1))];
    const std::int64_t kind = random.between(0, 2);
    if (kind == 0) two.world.crash(victim);
    if (kind == 1) two.world.kill(victim);
    if (kind == 2) two.world.network().reset_one();
    two.world.run_for(milliseconds(random.between(10, 900)));
    if (!victim.is_up()) two.world.restart(victim);
    two.world.run_for(milliseconds(random.between(10, 400)));
}

}  // namespace

TEST_CASE("a takeover that is killed at any step and run again loses nothing") {
    const std::uint64_t stride = number_from_environment("DLOG_MIRROR_STRIDE", 97);
    bool was_killed = true;
    for (std::uint64_t calls = 1; was_killed; calls += stride) {
        CAPTURE(calls);
        ClusterPair two(calls);
        two.create(two.east, "t", 2);
        Loads loads(two);
        two.world.run_for(milliseconds(200));
        two.commit(two.east, "readers", "t", 1);
        const auto first = try_failover(two, two.east, two.west, calls);
        was_killed = !first && first.error().text() == "killed";
        REQUIRE_MESSAGE((first || was_killed), first.error().text());
        // The two clusters are never both writable.
        const Relation relation = two.read_status(two.east, two.west).topics.at(0).relation;
        CHECK(relation != Relation::kBothLead);
        const auto second = try_failover(two, two.east, two.west);
        REQUIRE_MESSAGE(second.has_value(), second.error().text());
        loads.check();
        CHECK(two.committed(two.west, "readers") == 1);
        check_roles(two);
    }
}

TEST_CASE("two mirrors and a takeover lose nothing while nodes and mirrors are killed") {
    for (std::uint64_t seed = 1; seed <= number_from_environment("DLOG_MIRROR_SEEDS", 1); ++seed) {
        CAPTURE(seed);
        ClusterPair two(seed, 3);
        two.create(two.east, "t", 2);
        Loads loads(two);
        std::vector<sim::Host*> victims = two.east.hosts;
        victims.insert(victims.end(), two.west.hosts.begin(), two.west.hosts.end());
        for (int i = 0; i < 2; ++i) victims.push_back(&two.start_mirror(two.east, two.west));
        victims.push_back(&two.start_mirror(two.west, two.east));
        for (int i = 0; i < 8; ++i) cause_fault(two, victims);
        victims.push_back(&two.start(two.east, two.west, [](Sites& sites) -> Task<void> {
            static_cast<void>(co_await take_over(sites, {}, seconds(1)));
        }));
        for (int i = 0; i < 4; ++i) cause_fault(two, victims);
        two.world.kill(*victims.back());
        Result<FailedOver> taken;
        const bool has_taken = two.eventually(
            [&] { return (taken = try_failover(two, two.east, two.west)).has_value(); });
        REQUIRE_MESSAGE(has_taken, taken.error().text());
        loads.check();
        check_roles(two);
        CHECK_FALSE(two.has_said("deleted offsets"));
    }
}

TEST_CASE("a takeover of many topics that is killed between two of them goes on with the others") {
    ClusterPair two;
    Values topics;
    while (topics.size() <= kTopicsAtOnce) {
        two.create(two.east, topics.emplace_back("t" + std::to_string(topics.size())));
    }
    REQUIRE(two.write(two.east, topics.back(), {"at east"}));
    sim::Host& first = two.start(two.east, two.west, [](Sites& sites) -> Task<void> {
        static_cast<void>(co_await take_over(sites, {}, seconds(1)));
    });
    const auto count_copies = [&] {
        return std::ranges::count_if(
            two.run(list_site(*two.west.client, Selection())).value().topics,
            [](const auto& named) { return named.second.origin().has_value(); });
    };
    const auto await_copies = [&](bool are_all) {
        const Instant end = two.world.now() + seconds(60);
        while ((count_copies() == std::ssize(topics)) != are_all) REQUIRE(two.world.now() < end);
    };
    await_copies(true);
    await_copies(false);
    two.world.kill(first);
    REQUIRE(count_copies() > 0);
    const auto taken = try_failover(two, two.east, two.west);
    REQUIRE_MESSAGE(taken.has_value(), taken.error().text());
    CHECK(count_copies() == 0);
    CHECK(two.read(two.west, topics.back()).committed == Values{"at east"});
    CHECK(two.mirror_once(two.west, two.east).totals().partitions == std::ssize(topics));
}

TEST_CASE("the old site takes over again") {
    ClusterPair two;
    two.create(two.east, "t");
    REQUIRE(two.write(two.east, "t", {"1"}));
    REQUIRE(try_failover(two, two.east, two.west).has_value());
    REQUIRE(two.write(two.west, "t", {"2"}));
    two.commit(two.west, "readers", "t", 2);
    REQUIRE(try_failover(two, two.west, two.east).has_value());
    CHECK_FALSE(two.write(two.west, "t", {"refused"}));
    CHECK(two.write(two.east, "t", {"3"}));
    CHECK(two.read(two.east, "t").committed == Values{"1", "2", "3"});
    CHECK(two.committed(two.east, "readers") == 2);
}

TEST_CASE("a takeover that cannot succeed fences nothing") {
    ClusterPair two;
    two.create(two.east, "t");
    for (Site* const site : {&two.east, &two.west}) two.create(*site, "both");
    CHECK(try_failover(two, two.east, two.west).error().text().contains("both: the target has"));
    CHECK(two.write(two.east, "t", {"a"}));
}

TEST_CASE("an old site without records of its own follows from where it is") {
    ClusterPair two;
    copy_half_a_transaction(two);
    force_failover(two);
    REQUIRE(two.write(two.west, "t", {"at west"}));
    // Each cluster aborts the transaction with its own marker.
    const auto rejoined = try_return(two, false);
    REQUIRE_MESSAGE(rejoined.has_value(), rejoined.error().text());
    CHECK(rejoined->converted == Values{"t"});
    CHECK(two.mirror_once(two.west, two.east).all_problems() == Values());
    CHECK(two.read(two.east, "t").committed == Values{"shared", "at west"});
}

TEST_CASE("records that only the old site has are counted, and saved wherever a return is killed") {
    const std::uint64_t stride = number_from_environment("DLOG_MIRROR_STRIDE", 59);
    bool was_killed = true;
    for (std::uint64_t calls = 1; was_killed; calls += stride) {
        CAPTURE(calls);
        ClusterPair two(calls);
        Application& application = copy_half_a_transaction(two);
        force_failover(two);
        REQUIRE(two.run(application.producer.transactions().commit(kNever)).has_value());
        REQUIRE(two.write(two.west, "t", {"at west", "more at west", "most at west", "last"}));
        REQUIRE(two.write(two.east, "t", {"at east"}));
        const auto refused = try_return(two, false);
        REQUIRE_MESSAGE(refused.has_value(), refused.error().text());
        const OwnRecords own = refused->diverged.at(0).partitions.at(0);
        CHECK(own.agreed == Offset{2});
        CHECK(own.count == 2);
        CHECK(own.is_certain);
        REQUIRE(two.write(two.east, "t", {"still at east"}));

        was_killed = !try_return(two, true, calls).has_value();
        const auto again = try_return(two, true);
        REQUIRE_MESSAGE(again.has_value(), again.error().text());
        CHECK(two.mirror_once(two.west, two.east).all_problems() == Values());
        CHECK(two.are_same("t"));
        const auto topics = two.run(two.east.client->all_topics(kNever)).value();
        const auto is_saved = [](const auto& topic) { return topic->name.starts_with("t.saved-"); };
        REQUIRE(std::ranges::count_if(topics, is_saved) == 1);
        CHECK(two.read(two.east, (*std::ranges::find_if(topics, is_saved))->name).committed ==
              Values{"open", "at east", "still at east"});
    }
}

}  // namespace dlog::mirror::testing
