// DLOG_MIRROR_STRIDE=1 kills at every step, and DLOG_MIRROR_SEEDS=100 runs more seeds.
#include "mirror/rounds.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <string>

#include "base/testing_environment.h"
#include "client/admin/admin.h"
#include "client/producer/transactions.h"
#include "mirror/failover.h"
#include "mirror/fence.h"
#include "mirror/served_cuts.h"
#include "mirror/testing_clusters.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "record/builder.h"

namespace dlog::mirror::testing {

namespace {

/// The topics "a" and "b" take part in rounds. Their values are not rows, so they have no schema.
MirrorConfig config_with_rounds() {
    return {.snapshot_topics = Selection::make({"a|b"}, {}).value(), .interval = milliseconds(300)};
}

Task<void> mirror_in_rounds(Sites& sites) {
    Mirror mirror(sites, config_with_rounds());
    co_await mirror.run();
}

/// Returns false if the process was killed.
bool fail_over_by_force(ClusterPair& two, std::uint64_t calls_max = UINT64_MAX) {
    const auto work = [](Sites& sites) -> Task<void> {
        const auto copies = co_await copies_at_risk(sites.target, Selection(), true);
        REQUIRE_MESSAGE(copies.has_value(), copies.error().text());
        Values topics;
        for (const CopyAtRisk& copy : *copies) topics.push_back(copy.topic);
        const auto promoted = co_await promote_all(sites, topics, true);
        CHECK_MESSAGE(promoted.has_value(), promoted.error().text());
    };
    return two.run_process(two.east, two.west, work, calls_max);
}

Task<bool> open_transaction(Application* application, std::string topic, std::string value) {
    client::Transactions& transactions = application->producer.transactions();
    if (!co_await transactions.initialize(kNever) || !transactions.begin()) co_return false;
    co_return co_await application->send(std::move(topic), 0, Values(1, value));
}

/// Each transaction writes its value to all three partitions of "a" and "b". Every fourth aborts.
struct Transfers {
    explicit Transfers(ClusterPair& sites) : two(sites) {
        two.create(two.east, "a", 2);
        two.create(two.east, "b");
        for (const char* const name : {"x", "y"}) {
            ++running;
            two.application_host.ports().spawn.spawn(
                write(&two.add_application(two.east, name), name));
        }
    }
    ~Transfers() { end(); }
    void end() {
        is_wanted = false;
        CHECK(two.world.run_until([&] { return running == 0; }, seconds(300)));
    }

    Task<void> write(Application* application, std::string name) {
        port::Clock& clock = two.application_host.ports().clock;
        client::Transactions& transactions = application->producer.transactions();
        bool is_well = (co_await transactions.initialize(kNever)).has_value();
        for (int i = 0; is_well && is_wanted && transactions.begin(); ++i) {
            const bool aborts = i % 4 == 3;
            const Values values(1, aborts ? "aborted" : name + std::to_string(i));
            is_well = co_await application->send("a", 0, values) &&
                      co_await application->send("a", 1, values) &&
                      co_await application->send("b", 0, values);
            const Instant deadline = clock.now() + seconds(60);
            if (is_well && aborts) {
                is_well = transactions.give_up() && co_await transactions.abort(deadline);
            } else if (is_well) {
                is_well = (co_await transactions.commit(deadline)).has_value();
            }
            co_await port::sleep_for(clock, milliseconds(30));
        }
        --running;
    }

    /// Checks that west has whole transactions that east committed, and returns their number.
    std::size_t check() {
        end();
        const auto sorted = [&](Site& site, const char* topic, std::int32_t partition) {
            Values values = two.read(site, topic, partition).committed;
            std::ranges::sort(values);
            return values;
        };
        const Values values = sorted(two.west, "a", 0);
        CHECK(values == sorted(two.west, "a", 1));
        CHECK(values == sorted(two.west, "b", 0));
        CHECK(std::ranges::includes(sorted(two.east, "a", 0), values));
        CHECK_FALSE(two.has_said("warning"));
        return values.size();
    }

    ClusterPair& two;
    bool is_wanted = true;
    int running = 0;
};

/// Runs a round whose cuts are all at offset 1. If it `fences_last` topic just before the commit,
/// that topic does not get its record.
Task<void> copy_one_record(Sites* sites, bool fences_last) {
    const Survey found = (co_await survey(*sites, Selection())).value();
    Link link(*sites, true);
    Journal journal(link.target, link.writer, journal_name(found.clusters.source, ""));
    CHECK((co_await journal.open(false)).has_value());
    for (const TopicPair& pair : found.topics) {
        PartitionCopy copy(link,
                           {pair.source.place(0), pair.target.place(0), pair.target.mirror_source});
        CHECK((co_await copy.stage({Offset{0}, Offset{1}}, &journal)).value());
    }
    if (fences_last) {
        Fence fence{found.topics.back().name, found.topics.back().target.origin().value()};
        fence.origin.is_being_promoted = true;
        CHECK((co_await fence_mirrors(sites->target, std::vector(1, fence))).has_value());
    }
    client::RoundCommit round = journal.last_round();
    round.changes.clear();
    for (client::TopicCut& topic : round.topics) topic.partitions.at(0).end = 1;
    CHECK((co_await journal.commit(round)).has_value() != fences_last);
    co_await link.close();
}

bool has_journal(ClusterPair& two) {
    const auto is_journal = [](const auto& topic) { return topic->name.starts_with("__mirror."); };
    return std::ranges::any_of(two.run(two.west.client->all_topics(kNever)).value(), is_journal);
}

/// Returns the served end offset of each topic's first partition, or -1 if it is unavailable.
std::map<std::string, std::int64_t> served_ends(ClusterPair& two) {
    std::map<std::string, std::int64_t> ends;
    two.run_process(two.east, two.west, [&](Sites& sites) -> Task<void> {
        const Survey found = (co_await survey(sites, Selection())).value();
        Link link(sites, true);
        ServedCuts served(link.target, link.writer, found.clusters.source);
        const client::RoundCommit round =
            (co_await served.load()).value().value_or(client::RoundCommit());
        for (const TopicPair& pair : found.topics) {
            const client::TopicCut* const cut = pair.target.info == nullptr
                                                    ? nullptr
                                                    : client::find_cut(round, pair.target.info->id);
            if (cut != nullptr)
                ends[pair.name] = cut->partitions.empty() ? -1 : cut->partitions[0].end;
        }
        co_await link.close();
    });
    return ends;
}

Buffer batch_at(std::int64_t offset, ByteView value) {
    record::BatchSpec spec;
    spec.base_offset = Offset(offset);
    record::BatchBuilder builder(spec);
    builder.append(Timestamp{1}, std::nullopt, value);
    return builder.build().value();
}

}  // namespace

TEST_CASE("a forced failover divides no transaction, wherever the mirror and it are killed") {
    const std::uint64_t stride = number_from_environment("DLOG_MIRROR_STRIDE", 13);
    for (std::uint64_t calls = 1; calls < 260; calls += stride) {
        CAPTURE(calls);
        ClusterPair two(calls);
        Transfers transfers(two);
        two.world.run_for(milliseconds(500));
        CHECK(two.mirror_once(two.east, two.west, config_with_rounds()).all_problems() == Values());
        two.world.run_for(milliseconds(200));
        two.run_process(two.east, two.west, mirror_in_rounds, calls);
        if (!fail_over_by_force(two, calls * 7 % 200)) fail_over_by_force(two);
        CHECK(transfers.check() > 0);
        CHECK(two.write(two.west, "b", {"at west"}));
        CHECK_FALSE(has_journal(two));
    }
}

TEST_CASE("a forced failover beside two mirrors divides no transaction after nodes have crashed") {
    for (std::uint64_t seed = 1; seed <= number_from_environment("DLOG_MIRROR_SEEDS", 1); ++seed) {
        CAPTURE(seed);
        ClusterPair two(seed, 3);
        Transfers transfers(two);
        CHECK(two.mirror_once(two.east, two.west, config_with_rounds()).all_problems() == Values());
        std::vector<sim::Host*> victims = two.east.hosts;
        victims.insert(victims.end(), two.west.hosts.begin(), two.west.hosts.end());
        for (int i = 0; i < 2; ++i) {
            victims.push_back(&two.start(two.east, two.west, mirror_in_rounds));
        }
        Random& random = two.world.random();
        for (int i = 0; i < 5; ++i) {
            sim::Host& victim = *victims[static_cast<std::size_t>(random.between(0, 7))];
            two.world.run_for(milliseconds(random.between(10, 900)));
            two.world.crash(victim);
            two.world.run_for(milliseconds(random.between(10, 900)));
            two.world.restart(victim);
        }
        const Offset end = two.read(two.east, "b").range.end;
        CHECK(two.eventually([&] { return two.read(two.west, "b").range.end >= end; }));
        fail_over_by_force(two);
        CHECK(transfers.check() > 0);
    }
}

TEST_CASE("an open transaction delays no round, and a forced failover aborts it") {
    ClusterPair two;
    two.create(two.east, "a");
    Application& application = two.add_application(two.east, "billing");
    REQUIRE(two.run(open_transaction(&application, "a", "open")));
    REQUIRE(two.write(two.east, "a", {"later"}));
    CHECK(two.mirror_once(two.east, two.west, config_with_rounds()).all_problems() == Values());
    fail_over_by_force(two);
    CHECK(two.read(two.west, "a").committed == Values{"later"});
    CHECK(two.has_said("the tables are at the source's snapshot of"));
}

TEST_CASE("a forced failover commits a visible transaction whose marker is beyond the cut") {
    ClusterPair two;
    two.create(two.east, "a");
    CHECK(two.mirror_once(two.east, two.west, config_with_rounds()).all_problems() == Values());
    Application& application = two.add_application(two.east, "billing");
    REQUIRE(two.run(open_transaction(&application, "a", "visible")));
    REQUIRE(two.run(application.producer.transactions().commit(kNever)).has_value());
    two.run_process(two.east, two.west,
                    [](Sites& sites) { return copy_one_record(&sites, false); });
    CHECK(two.read(two.west, "a").committed.empty());
    CHECK(served_ends(two).at("a") == 1);
    SUBCASE("with the journal") {
        fail_over_by_force(two);
    }
    SUBCASE("without the journal, because SQL has shown it") {
        two.run_process(two.east, two.west, [](Sites& sites) -> Task<void> {
            CHECK((co_await promote_all(sites, Values(1, "a"), false)).has_value());
        });
    }
    CHECK(two.read(two.west, "a").committed == Values{"visible"});
}

TEST_CASE("a round that has reached only one of its tables is completed without the source") {
    ClusterPair two;
    for (const char* const topic : {"a", "b"}) two.create(two.east, topic);
    CHECK(two.mirror_once(two.east, two.west, config_with_rounds()).all_problems() == Values());
    for (const char* const topic : {"a", "b"}) REQUIRE(two.write(two.east, topic, {"1"}));
    two.run_process(two.east, two.west, [](Sites& sites) { return copy_one_record(&sites, true); });
    two.world.kill(*two.east.hosts[0]);
    CHECK(two.read(two.west, "a").committed == Values{"1"});
    CHECK(two.read(two.west, "b").committed.empty());
    fail_over_by_force(two);
    CHECK(two.read(two.west, "b").committed == Values{"1"});
    CHECK_FALSE(two.has_said("warning"));
}

TEST_CASE("tables are served at a whole round or are unavailable, wherever the mirror is killed") {
    for (std::uint64_t calls = 1; calls < 400;
         calls += number_from_environment("DLOG_MIRROR_STRIDE", 13)) {
        CAPTURE(calls);
        ClusterPair two(calls);
        for (const char* const topic : {"a", "b"}) two.create(two.east, topic);
        const auto once = [](Sites& sites) -> Task<void> {
            MirrorConfig config = config_with_rounds();
            config.is_once = true;
            Mirror mirror(sites, config);
            co_await mirror.run();
        };
        for (const std::int64_t count : {1, 2}) {
            for (const char* const topic : {"a", "b"}) REQUIRE(two.write(two.east, topic, {"1"}));
            two.run_process(two.east, two.west, once, calls);
            auto ends = served_ends(two);
            for (const char* const topic : {"a", "b"}) {
                const std::int64_t stored = two.read(two.west, topic).range.end.value;
                CHECK((ends.contains(topic) ? ends.at(topic) <= stored : stored <= 0));
            }
            CHECK((ends.size() < 2 || ends.at("a") == ends.at("b")));
            two.run_process(two.east, two.west, once);
            CHECK(served_ends(two) == decltype(ends){{"a", count}, {"b", count}});
        }
    }
}

TEST_CASE("the served cuts precede the tables, and outlive the failover of other topics") {
    ClusterPair two;
    for (const char* const topic : {"a", "plain"}) two.create(two.east, topic);
    const auto has_table = [&] {
        return std::ranges::any_of(two.run(two.west.client->all_topics(kNever)).value(),
                                   [](const auto& topic) { return topic->name == "a"; });
    };
    for (std::uint64_t calls = 1; !has_table(); ++calls) {
        two.run_process(two.east, two.west, mirror_in_rounds, calls);
    }
    CHECK(has_journal(two));
    CHECK(two.mirror_once(two.east, two.west, {.uses_snapshots = false}).all_problems() ==
          Values());
    two.run_process(two.east, two.west, [](Sites& sites) -> Task<void> {
        const Survey found = (co_await survey(sites, Selection())).value();
        Link link(sites, true);
        ServedCuts served(link.target, link.writer, found.clusters.source);
        ServedChange first_copy;
        first_copy.added.push_back(found.topics.at(0).target.info->id);
        CHECK((co_await served.update(first_copy)).value());
        co_await link.close();
        CHECK((co_await promote_all(sites, Values(1, "plain"), true)).has_value());
    });
    CHECK(served_ends(two) == std::map<std::string, std::int64_t>{{"a", -1}});
}

TEST_CASE("a delayed change of the served cuts has no effect") {
    const TopicId id{1, 2};
    const client::TopicCut unavailable{{}, {}, id, 5, {}};
    const client::TopicCut served{{}, {}, id, 5, {{.end = 3}}};
    client::RoundCommit round;
    CHECK_FALSE(apply_served_change(round, {.cuts = {served}}));
    CHECK(apply_served_change(round, {.added = {id}}));
    CHECK(apply_served_change(round, {.cuts = {unavailable}}));
    CHECK(apply_served_change(round, {.cuts = {served}}));
    CHECK_FALSE(apply_served_change(round, {.cuts = {unavailable}, .added = {id}}));
    CHECK_FALSE(apply_served_change(round, {.cuts = {{{}, {}, id, 4, {{.end = 1}}}}}));
    CHECK(round.topics == std::vector{served});
}

TEST_CASE("a round continues to a later snapshot if compaction has overtaken its cut") {
    ClusterPair two;
    two.create(
        two.east, "a", 1,
        {{"cleanup.policy", "compact"}, {"segment.ms", "100"}, {"min.cleanable.dirty.ratio", "0"}});
    CHECK(two.mirror_once(two.east, two.west, config_with_rounds()).all_problems() == Values());
    for (int i = 0; i < 4; ++i) {
        REQUIRE(two.write(two.east, "a", {"k" + std::to_string(i)}));
        two.world.run_for(seconds(20));
    }
    // The key has no record before offset 1 any more, although it had one at that cut.
    two.run_process(two.east, two.west, [](Sites& sites) -> Task<void> {
        const Survey found = (co_await survey(sites, Selection())).value();
        const TopicPair& pair = found.topics.at(0);
        Link link(sites, true);
        Journal journal(link.target, link.writer, journal_name(found.clusters.source, ""));
        CHECK((co_await journal.open(false)).has_value());
        PartitionCopy copy(link,
                           {pair.source.place(0), pair.target.place(0), pair.target.mirror_source});
        CHECK_FALSE((co_await copy.stage({Offset{0}, Offset{1}}, &journal)).value());
        co_await link.close();
    });
    CHECK(two.mirror_once(two.east, two.west, config_with_rounds()).all_problems() == Values());
    CHECK(two.read(two.west, "a").committed.back() == "k3");
}

TEST_CASE("a new table joins the rounds, and a deleted one stays at its snapshot") {
    ClusterPair two;
    two.create(two.east, "a");
    REQUIRE(two.write(two.east, "a", {"1"}));
    two.commit(two.east, "readers", "a", 1);
    two.start(two.east, two.west, mirror_in_rounds);
    CHECK(two.eventually(
        [&] { return has_journal(two) && two.committed(two.west, "readers") == 1; }));
    two.create(two.east, "b");
    REQUIRE(two.write(two.east, "b", {"2"}));
    CHECK(two.eventually([&] { return two.are_same("b"); }));
    REQUIRE(two.run(client::delete_topics(*two.east.client, Values(1, "a"), kNever)).has_value());
    REQUIRE(two.write(two.east, "b", {"3"}));
    CHECK(two.eventually([&] { return two.are_same("b"); }));
    fail_over_by_force(two);
    CHECK(two.has_said("may disagree with the others: a"));
}

TEST_CASE("a forced failover names a table that was copied without snapshots") {
    ClusterPair two;
    two.create(two.east, "t", 1, {{"schema", "n INT"}});
    CHECK(two.mirror_once(two.east, two.west).all_problems() == Values());
    CHECK(has_journal(two));
    REQUIRE(two.write(two.east, "t", {R"({"n":1})"}));
    CHECK(two.mirror_once(two.east, two.west, {.uses_snapshots = false}).all_problems() ==
          Values());
    CHECK(served_ends(two).empty());
    fail_over_by_force(two);
    CHECK(two.has_said("not at a snapshot of the source: t"));
}

TEST_CASE("a forced failover names a table whose later markers commit an excluded transaction") {
    ClusterPair two;
    two.create(two.east, "a");
    Application& application = two.add_application(two.east, "billing");
    REQUIRE(two.run(open_transaction(&application, "a", "excluded")));
    REQUIRE(two.write(two.east, "a", {"later"}));
    CHECK(two.mirror_once(two.east, two.west, config_with_rounds()).all_problems() == Values());
    REQUIRE(two.run(application.producer.transactions().commit(kNever)).has_value());
    two.world.run_for(seconds(1));
    CHECK(two.mirror_once(two.east, two.west, {.uses_snapshots = false}).all_problems() ==
          Values());
    two.run_process(two.east, two.west, [](Sites& sites) -> Task<void> {
        CHECK((co_await promote_all(sites, Values(1, "a"), true)).has_value());
    });
    CHECK(two.read(two.west, "a").committed == Values{"excluded", "later"});
    CHECK_FALSE(two.has_said("the tables are at the source's snapshot of"));
}

TEST_CASE("an append that was staged for a deleted mirror topic does not reach its successor") {
    ClusterPair two;
    two.create(two.east, "a");
    CHECK(two.mirror_once(two.east, two.west, config_with_rounds()).all_problems() == Values());
    two.run_process(two.east, two.west, [](Sites& sites) -> Task<void> {
        const Survey found = (co_await survey(sites, Selection())).value();
        Link link(sites, true);
        Journal journal(link.target, link.writer, journal_name(found.clusters.source, ""));
        CHECK((co_await journal.open(false)).has_value());
        const Place deleted{"a", TopicId{1, 2}, 0};
        client::CopyAppend append{.from = Offset{0}, .to = Offset{1}};
        append.batches = batch_at(0, as_bytes("stale"));
        CHECK((co_await journal.stage(deleted, std::move(append))).has_value());
        client::RoundCommit round = journal.last_round();
        round.topics.at(0).partitions.at(0).end = 1;
        CHECK((co_await journal.commit(round)).has_value());
        co_await link.close();
    });
    CHECK(two.read(two.west, "a").committed.empty());
}

TEST_CASE("a planned failover beside a running mirror loses no transaction of the tables") {
    ClusterPair two;
    Transfers transfers(two);
    two.start(two.east, two.west, mirror_in_rounds);
    two.world.run_for(seconds(1));
    two.run_process(two.east, two.west, [](Sites& sites) -> Task<void> {
        const auto taken = co_await take_over(sites, config_with_rounds(), seconds(1));
        CHECK_MESSAGE(taken.has_value(), taken.error().text());
    });
    const std::size_t count = transfers.check();
    CHECK(count == two.read(two.east, "b").committed.size());
    CHECK_FALSE(has_journal(two));
    REQUIRE(two.write(two.west, "b", {"at west"}));
    CHECK(two.mirror_once(two.west, two.east, config_with_rounds()).all_problems() == Values());
    CHECK(two.are_same("b"));
}

TEST_CASE("the remainder of a staged append starts at the end of the log") {
    const Buffer first = batch_at(5, as_bytes("a"));
    const Buffer second = batch_at(8, as_bytes("b"));
    const std::string both = std::string(as_text(first.view())).append(as_text(second.view()));
    const client::StagedAppend staged{"t", 0, 5, 10, -1, as_bytes(both), 0, {}};
    CHECK_FALSE(client::remainder_of(staged, Offset{4}).has_value());
    CHECK(client::remainder_of(staged, Offset{5}) == staged);
    CHECK(client::remainder_of(staged, Offset{7}) ==
          client::StagedAppend{"t", 0, 7, 10, -1, second.view(), 0, {}});
    CHECK(client::remainder_of(staged, Offset{9}).value().batches.empty());
    CHECK_FALSE(client::remainder_of(staged, Offset{10}).has_value());
}

TEST_CASE("a journal rejects records that no mirror writes") {
    const auto is_valid = [](const client::JournalEntry& entry) {
        return client::decode_entries(batch_at(0, client::encode_entry(entry).view()).view())
            .has_value();
    };
    CHECK(is_valid(client::StagedAppend{"t", 0, 1, 2, -1, {}, 0, {}}));
    CHECK_FALSE(is_valid(client::StagedAppend{"t", -1, 1, 2, -1, {}, 0, {}}));
    CHECK_FALSE(is_valid(client::StagedAppend{"t", 0, 2, 1, -1, {}, 0, {}}));
    CHECK_FALSE(is_valid(client::RoundCommit{{{"a", {}, {}, -1, {}}}, {}}));
    CHECK_FALSE(client::decode_entries(batch_at(0, as_bytes("text")).view()).has_value());
}

TEST_CASE("a continuous query brings its plain input topics into the rounds") {
    const auto tables = tables_among(
        {{.name = "plain"},
         {.name = "clicks"},
         {.name = "ids", .settings = {{"sequence", "START 1"}}},
         {.name = "counts", .settings = {{"live.query", "SELECT 1"}, {"live.inputs", "clicks"}}}});
    CHECK(tables.contains("ids"));
    CHECK(tables.contains("counts"));
    CHECK(tables.contains("clicks"));
    CHECK_FALSE(tables.contains("plain"));
}

}  // namespace dlog::mirror::testing
