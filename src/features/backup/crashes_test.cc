// Backups of simulated nodes, while the tool and the nodes crash and disks fill up.
#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "backup/create.h"
#include "backup/prune.h"
#include "backup/restore.h"
#include "backup/saved_index.h"
#include "backup/source.h"
#include "backup/verify.h"
#include "backup/written_ranges.h"
#include "base/hybrid_conversions.h"
#include "base/testing_environment.h"
#include "base/time_text.h"
#include "broker/testing_nodes.h"
#include "client/admin/admin.h"
#include "client/admin/delete_records.h"
#include "client/producer/producer.h"
#include "client/producer/transactions.h"
#include "objects/directory.h"
#include "record/end_marker.h"

namespace dlog::broker::testing {
namespace {

constexpr std::int32_t kPartitions = 2;
const std::vector<std::string> kTopics = {"plain", "proven"};
/// Small, so that a few records make many files and steps.
constexpr backup::SaveLimits kLimits{.segment_bytes = 2'000, .fetch_bytes = 1'000};

/// A process with a client and the destination on its host's disk.
struct Tool final : sim::Program, backup::Observer, client::DeliveryListener {
    explicit Tool(sim::Host& host)
        : cluster(host.ports(), config()),
          store(objects::open_dir(host.ports(), "saved")),
          at{host.ports(), *store, *this} {}

    static client::ClusterConfig config() {
        client::ClusterConfig config{.bootstrap = {{"n1", 9092}, {"n2", 9092}, {"n3", 9092}}};
        config.connection.client_id = transfer::kCopyClientId;
        return config;
    }
    void noted(std::string note) override { notes += note + '\n'; }
    void began(std::string_view name, std::int64_t /*record_count*/) override { step = name; }
    void delivered(const client::Delivery& delivery) override { CHECK(delivery.error == nullptr); }
    [[nodiscard]] Instant deadline() const { return cluster.default_deadline(); }

    client::Cluster cluster;
    objects::StorePtr store;
    backup::Destination at;
    std::string notes;
    std::string step;
};

template <class T>
Task<void> keep_result(Task<T> task, std::shared_ptr<std::optional<T>> result) {
    *result = co_await std::move(task);
}

/// Writes transactions to all partitions, and aborts every third.
Task<bool> write_records(Tool* tool, int transactions) {
    client::Producer producer(tool->cluster, {.transactional_id = "writer"}, *tool);
    producer.start();
    // A request to a node that has lost power gets no response, and is retried after a timeout.
    const Instant deadline = tool->deadline() + seconds(120);
    CHECK(co_await producer.transactions().initialize(deadline));
    for (int i = 0; i < transactions; ++i) {
        CHECK(producer.transactions().begin());
        const std::string value =
            std::string(400, 'v') + std::to_string(tool->cluster.random().next());
        for (int k = 0; k < 8; ++k) {
            CHECK(co_await producer.send({.topic = kTopics[static_cast<std::size_t>(k % 2)],
                                          .partition = k / 2 % kPartitions,
                                          .value = as_bytes(value)}));
        }
        co_await producer.flush();
        if (i % 3 == 2) {
            CHECK(producer.transactions().give_up());
            CHECK(co_await producer.transactions().abort(deadline));
        } else {
            const auto committed = co_await producer.transactions().commit(deadline);
            CHECK_MESSAGE(committed.has_value(), (committed ? "" : committed.error().text()));
        }
    }
    co_await producer.close();
    co_return true;
}

/// Describes each partition: its start, its end, and the offset and CRC of each non-empty batch.
Task<std::string> describe(Tool* tool, std::string topic) {
    std::vector<backup::SavedTopic> asked(1);
    asked[0] = {{.name = topic}, {{.number = kPartitions - 1}}};
    auto ranges = co_await backup::read_written_ranges(tool->cluster, &asked);
    if (!ranges) co_return ranges.error().text;
    std::string text;
    for (const auto& [partition, range] : ranges->of[topic]) {
        text += std::to_string(range.start.value) + '-' + std::to_string(range.end.value) + ':';
        client::Fetcher fetcher(tool->cluster, backup::fetcher_config(1 << 20));
        fetcher.assign(topic, partition, range.start);
        while (fetcher.position(topic, partition) < range.end) {
            const auto fetched = co_await backup::fetch_next(tool->cluster, fetcher, topic);
            REQUIRE((fetched && !fetched->error));
            for (const ByteView batch : fetched->batches) {
                const auto header = *record::read_batch_header(batch);
                text += ' ' + std::to_string(header.base_offset.value) + '=' +
                        std::to_string(header.crc);
            }
        }
        co_await fetcher.close();
    }
    co_return text;
}

/// Returns the number of committed transactions of `write_records`, which must be complete in all
/// partitions.
Task<int> count_transactions(Tool* tool, std::string topic) {
    std::set<int> counts;
    for (std::int32_t partition = 0; partition < kPartitions; ++partition) {
        const auto range = co_await backup::read_range(tool->cluster, topic, partition);
        REQUIRE(range.has_value());
        client::Fetcher fetcher(tool->cluster, backup::fetcher_config(1 << 20));
        fetcher.assign(topic, partition, range->start);
        int committed = 0;
        int open = 0;
        while (fetcher.position(topic, partition) < range->end) {
            const auto fetched = co_await backup::fetch_next(tool->cluster, fetcher, topic);
            REQUIRE((fetched && !fetched->error));
            for (const ByteView batch : fetched->batches) {
                const auto marker = record::read_end_marker(batch);
                if (marker && marker->is_commit) committed += open;
                open = marker ? 0 : open + record::read_batch_header(batch)->record_count;
            }
        }
        co_await fetcher.close();
        CHECK(open == 0);
        counts.insert(committed);
    }
    CHECK(counts.size() == 1);
    CHECK(*counts.begin() % 2 == 0);
    co_return *counts.begin() / 2;
}

struct Site {
    explicit Site(std::uint64_t seed) : nodes(3, seed), host(nodes.world.add_host("tool")) {
        for (sim::Host* const one : {&host, &nodes.client}) {
            one->boot([](sim::Host& booted) { return std::make_unique<Tool>(booted); });
        }
        nodes.wait_for_all();
        make_topics();
        write(12);
    }

    Tool& tool() { return static_cast<Tool&>(*host.program()); }
    Tool& user() { return static_cast<Tool&>(*nodes.client.program()); }

    template <class T>
    std::shared_ptr<std::optional<T>> start(sim::Host& where, Task<T> task) {
        auto result = std::make_shared<std::optional<T>>();
        where.ports().spawn.spawn(keep_result(std::move(task), result));
        return result;
    }
    template <class T>
    T finish(const std::shared_ptr<std::optional<T>>& result) {
        REQUIRE(nodes.world.run_until([&] { return result->has_value(); }, seconds(600)));
        return std::move(**result);
    }
    template <class T>
    T run(Task<T> task) {
        return finish(start(host, std::move(task)));
    }
    template <class T>
    T ask(Task<T> task) {
        return finish(start(nodes.client, std::move(task)));
    }
    template <class T>
    T succeed(Task<backup::Result<T>> task) {
        auto result = run(std::move(task));
        REQUIRE_MESSAGE(result.has_value(), (result ? "" : result.error().text));
        return *std::move(result);
    }

    void make_topics() {
        std::vector<client::NewTopic> topics = {
            {"plain", kPartitions, -1, {}},
            {"proven", kPartitions, -1, {{"verification", "true"}}}};
        REQUIRE(ask(client::create_topics(user().cluster, topics, user().deadline())));
        nodes.world.run_for(seconds(1));
    }
    void delete_topics() {
        REQUIRE(ask(client::delete_topics(user().cluster, kTopics, user().deadline())));
        nodes.world.run_for(seconds(1));
        for (Tool* const one : {&user(), &tool()}) {
            for (const std::string& topic : kTopics) one->cluster.forget_topic(topic);
        }
    }
    void write(int transactions) {
        ask(write_records(&user(), transactions));
        nodes.world.run_for(milliseconds(200));
    }
    void erase_before(const std::string& topic, std::int64_t offset) {
        REQUIRE(ask(
            client::delete_records(user().cluster, topic, 0, Offset(offset), user().deadline())));
    }
    std::string logs() {
        return ask(describe(&user(), "plain")) + ask(describe(&user(), "proven"));
    }

    Task<backup::Result<backup::Created>> create(bool is_full = false) {
        return backup::create(tool().at, tool().cluster, {.is_full = is_full, .limits = kLimits});
    }
    Task<backup::Result<backup::Restored>> restore(backup::RestoreOptions options = {}) {
        return backup::restore(tool().at, tool().cluster, std::move(options));
    }
    /// Restores the verified topic under a new name, and counts its transactions.
    int count_restored(backup::RestoreOptions options) {
        const std::string name = "copy" + std::to_string(++copies);
        options.selection.topics = {"proven"};
        options.new_name = name;
        CHECK(succeed(restore(std::move(options))).shortfalls.empty());
        const int count = ask(count_transactions(&user(), name));
        REQUIRE(ask(client::delete_topics(user().cluster, {name}, user().deadline())));
        return count;
    }
    Timestamp wall_now() { return host.ports().clock.wall_now(); }
    backup::Report verify() { return succeed(backup::verify(tool().at, {})); }

    /// Runs the task for `steps` simulator effects. If it has not finished by then, the tool is
    /// killed or loses power.
    template <class T>
    std::optional<T> interrupt(Task<T> task, std::uint64_t steps) {
        sim::World& world = nodes.world;
        const auto result = start(host, std::move(task));
        const std::uint64_t until = world.effects() + steps;
        world.run_until([&] { return result->has_value() || world.effects() >= until; },
                        seconds(600));
        world.random().next() % 2 == 0 ? world.kill(host) : world.crash(host);
        world.run_for(milliseconds(1));
        world.restart(host);
        return std::move(*result);
    }
    /// A node loses power after up to `steps_max` simulator effects, and restarts.
    template <class T>
    void crash_node_during(const std::shared_ptr<std::optional<T>>& work, std::uint64_t steps_max) {
        const std::uint64_t until = nodes.world.effects() + nodes.world.random().next() % steps_max;
        nodes.world.run_until([&] { return nodes.world.effects() >= until; }, seconds(60));
        CHECK(!work->has_value());
        sim::Host& node =
            nodes.host(static_cast<std::int32_t>(nodes.world.random().next() % 3) + 1);
        nodes.world.crash(node);
        nodes.world.run_for(seconds(2));
        nodes.world.restart(node);
        nodes.wait_for_all();
    }

    Nodes nodes;
    sim::Host& host;
    int copies = 0;
};

/// DLOG_BACKUP_SEEDS=N runs more seeds. Each shifts the kills by one step.
std::uint64_t seed_count() {
    return number_from_environment("DLOG_BACKUP_SEEDS", 1);
}

TEST_CASE("a create that is killed again and again leaves only whole backups") {
    for (std::uint64_t seed = 1; seed <= seed_count(); ++seed) {
        CAPTURE(seed);
        Site site(seed);
        site.erase_before("proven", 4);
        std::optional<backup::Result<backup::Created>> created;
        int kills = -1;
        for (std::uint64_t steps = 1 + seed % 40; !created; steps += 40, ++kills) {
            created = site.interrupt(site.create(), steps);
        }
        REQUIRE_MESSAGE(created->has_value(), (*created ? "" : created->error().text));
        CHECK(kills > 10);
        // The last run has reused the segments of the killed ones.
        const auto files = (*created)->manifest.files();
        const std::string own = backup::dir_of((*created)->manifest.id);
        const auto is_own = [&](const backup::File* file) { return file->name.starts_with(own); };
        CHECK(std::cmp_less(2 * std::ranges::count_if(files, is_own), files.size()));
        const backup::Report report = site.verify();
        CHECK(report.findings.empty());
        CHECK(report.tree_count == kPartitions * report.backups.size());
        const std::string before = site.logs();
        site.delete_topics();
        site.succeed(site.restore());
        CHECK(site.logs() == before);
    }
}

TEST_CASE("a restore that is killed again and again leaves nothing half writable") {
    for (std::uint64_t seed = 1; seed <= seed_count(); ++seed) {
        CAPTURE(seed);
        Site site(seed);
        site.succeed(site.create());
        site.write(3);
        site.erase_before("plain", 7);
        site.erase_before("proven", 10);
        site.succeed(site.create());
        std::map<std::string, std::string> before;
        for (const auto& topic : kTopics) before[topic] = site.ask(describe(&site.user(), topic));
        site.delete_topics();
        std::optional<backup::Result<backup::Restored>> restored;
        int copies_seen = 0;
        for (std::uint64_t steps = 1 + seed % 60; !restored; steps += 60) {
            restored = site.interrupt(site.restore(), steps);
            for (const std::string& topic : kTopics) {
                const auto source = site.ask(
                    transfer::source_of(site.user().cluster, topic, site.user().deadline()));
                copies_seen += source && !source->empty();
                if (!source || !source->empty()) continue;
                CHECK(site.ask(describe(&site.user(), topic)) == before[topic]);
            }
        }
        REQUIRE_MESSAGE(restored->has_value(), (*restored ? "" : restored->error().text));
        CHECK(copies_seen > 0);
        CHECK(site.logs() == before["plain"] + before["proven"]);
        CHECK(site.succeed(site.restore()).topics.at(0).was_there);
        site.write(1);
    }
}

/// Only fetches and appends survive a node that loses power before it responds.
template <class T>
bool has_ended_well(const backup::Result<T>& result) {
    if (result) return true;
    const std::optional<client::Error>& error = result.error().of_cluster;
    INFO(result.error().text);
    CHECK((error && error->is_retriable()));
    if (seed_count() > 1) MESSAGE("it has to run again");
    return false;
}

TEST_CASE("nodes crash during a create and a restore, while a producer writes") {
    for (std::uint64_t seed = 1; seed <= seed_count(); ++seed) {
        CAPTURE(seed);
        Site site(seed);
        const auto writing = site.start(site.nodes.client, write_records(&site.user(), 6));
        const auto first = site.start(site.host, site.create());
        site.crash_node_during(first, 1'500);
        has_ended_well(site.finish(first));
        site.finish(writing);
        site.nodes.world.run_for(seconds(2));
        site.succeed(site.create());
        CHECK(site.verify().findings.empty());
        const std::string before = site.logs();
        site.delete_topics();
        const auto restoring = site.start(site.host, site.restore());
        site.crash_node_during(restoring, 1'500);
        if (!has_ended_well(site.finish(restoring))) site.succeed(site.restore());
        CHECK(site.logs() == before);
    }
}

/// Returns true if a backup had a committed transaction whose marker was not written yet.
bool check_backups_during_transactions(Duration interval) {
    Site site(1);
    bool has_late_marker = false;
    int previous = 8;
    const auto writing = site.start(site.nodes.client, write_records(&site.user(), 60));
    std::vector<std::shared_ptr<std::optional<backup::Result<backup::Created>>>> backups;
    while (!writing->has_value() && backups.size() < 16) {
        backups.push_back(site.start(site.host, site.create()));
        site.nodes.world.run_for(interval);
    }
    site.finish(writing);
    std::map<HybridTime, std::string> ids;
    for (const auto& running : backups) {
        const auto created = site.finish(running);
        REQUIRE_MESSAGE(created.has_value(), (created ? "" : created.error().text));
        ids[created->manifest.snapshot_time] = created->manifest.id;
        for (const auto& saved : created->manifest.find("proven")->partitions) {
            REQUIRE(saved.cut.has_value());
            has_late_marker |= !saved.cut->committed.empty();
        }
    }
    for (const auto& [time, id] : ids) {
        const int count = site.count_restored({.backups = {id}});
        CHECK(count >= std::exchange(previous, count));
    }
    site.succeed(site.create());
    CHECK(site.count_restored({}) == 48);
    CHECK(site.verify().findings.empty());
    return has_late_marker;
}

TEST_CASE("incremental backups at any moment of a transaction restore it whole or not at all") {
    // Which interval hits that window depends on the size of every message.
    bool has_late_marker = false;
    for (int interval_ms = 23; interval_ms > 10 && !has_late_marker; --interval_ms)
        has_late_marker = check_backups_during_transactions(milliseconds(interval_ms));
    CHECK(has_late_marker);
}

TEST_CASE("a restore to any time has whole transactions, from any later backup") {
    Site site(1);
    const auto writing = site.start(site.nodes.client, write_records(&site.user(), 9));
    const backup::Manifest early = site.succeed(site.create()).manifest;
    site.finish(writing);
    const backup::Manifest last = site.succeed(site.create()).manifest;
    const std::string& late = last.id;
    // A commit's own millisecond rarely includes its markers.
    std::map<Timestamp, int> expected;
    int committed = 0;
    for (const backup::IndexFile& file : last.find("proven")->partitions[0].index) {
        const auto page = site.succeed(backup::read_index_file(site.tool().at, file));
        for (const storage::CommitTransaction& one : page.transactions) {
            if (one.commit_time == HybridTime{}) continue;
            const Timestamp time = timestamp_of(one.commit_time);
            expected.emplace(Timestamp{time.ms - 1}, committed);
            expected[time] = ++committed;
        }
    }
    CHECK(committed == 14);
    for (const auto& [time, count] : expected) {
        CHECK(site.count_restored({.backups = {late}, .time = time}) == count);
    }
    const Timestamp time{timestamp_of(early.snapshot_time).ms - 1};
    CHECK(site.count_restored({.backups = {early.id}, .time = time}) ==
          site.count_restored({.backups = {late}, .time = time}));
    CHECK(!site.tool().notes.contains("no commit timestamps"));
}

TEST_CASE("a restore into a gap writes nothing, and names the nearest times that work") {
    Site site(1);
    site.nodes.world.run_for(seconds(20));
    const Timestamp lost{site.wall_now().ms + 100};
    site.write(2);
    for (const std::int32_t node : {1, 2, 3}) site.nodes.world.crash(site.nodes.host(node));
    site.nodes.world.run_for(seconds(10));
    for (const std::int32_t node : {1, 2, 3}) site.nodes.world.restart(site.nodes.host(node));
    site.nodes.wait_for_all();
    CHECK(site.succeed(site.create()).shortfalls.empty());
    const transfer::stored::Selection proven{.topics = {"proven"}};
    const auto rejected =
        site.run(site.restore({.selection = proven, .time = lost, .new_name = "b"}));
    REQUIRE(!rejected);
    CHECK(site.ask(transfer::list_topics(site.user().cluster, site.user().deadline())) == kTopics);
    const std::string& hint = rejected.error().hint;
    std::vector<int> counts;
    for (std::size_t at = 0; (at = hint.find("--to 2", at)) != std::string::npos; ++at) {
        const Timestamp time{*parse_rfc3339(hint.substr(at + 5, utc_text(lost).size()))};
        counts.push_back(site.count_restored({.time = time}));
    }
    CHECK(counts == std::vector{8, 10});
}

TEST_CASE("records go on moving after their leader has lost power for good") {
    for (const bool is_restore : {false, true}) {
        CAPTURE(is_restore);
        Site site(1);
        const transfer::stored::Selection plain{.topics = {"plain"}};
        const auto create = [&] {
            return backup::create(site.tool().at, site.tool().cluster,
                                  {.selection = plain, .limits = kLimits});
        };
        const auto crash_leader = [&](std::string_view step, const std::string& topic) {
            REQUIRE(
                site.nodes.world.run_until([&] { return site.tool().step == step; }, seconds(60)));
            site.nodes.world.run_for(milliseconds(2));
            const auto found =
                site.run(site.tool().cluster.shape_of(topic, site.tool().deadline()));
            site.nodes.world.crash(site.nodes.host((*found)->partitions[0].leader.value));
        };
        const std::string before = site.ask(describe(&site.user(), "plain"));
        const auto creating = site.start(site.host, create());
        if (!is_restore) crash_leader("saving", "plain");
        REQUIRE(creating->has_value() == false);
        const auto created = site.finish(creating);
        REQUIRE_MESSAGE(created.has_value(), (created ? "" : created.error().text));
        const auto restoring =
            site.start(site.host, site.restore({.selection = plain, .new_name = "back"}));
        if (is_restore) crash_leader("restoring", "back");
        const auto restored = site.finish(restoring);
        REQUIRE_MESSAGE(restored.has_value(), (restored ? "" : restored.error().text));
        // The restored topic has all its replicas, although one of their nodes is down.
        const auto back = site.run(site.tool().cluster.shape_of("back", site.tool().deadline()));
        CHECK((*back)->partitions[0].replicas.size() == 3);
        CHECK(site.run(describe(&site.tool(), "back")) == before);
    }
}

TEST_CASE("a topic that is deleted at any step does not fail or delay the backup") {
    Site site(1);
    client::Cluster& user = site.user().cluster;
    const transfer::stored::Selection plain{.topics = {"plain"}};
    const std::string first = site.succeed(site.create()).manifest.id;
    for (std::int64_t delay_ms = -12; delay_ms < 60; delay_ms += 4) {
        CAPTURE(delay_ms);
        const std::string name = "scratch" + std::to_string(delay_ms);
        site.succeed(site.restore({.backups = {first}, .selection = plain, .new_name = name}));
        const auto start_deletion = [&] {
            site.start(site.nodes.client,
                       client::delete_topics(user, {name}, user.default_deadline()));
        };
        const Instant began = site.nodes.world.now();
        if (delay_ms < 0) {
            start_deletion();
            site.nodes.world.run_for(milliseconds(-delay_ms));
        }
        const auto creating = site.start(site.host, site.create());
        if (delay_ms >= 0) {
            site.nodes.world.run_for(milliseconds(delay_ms));
            start_deletion();
        }
        const auto created = site.finish(creating);
        REQUIRE_MESSAGE(created.has_value(), (created ? "" : created.error().text));
        CHECK(created->shortfalls.empty());
        CHECK(created->manifest.find("plain") != nullptr);
        CHECK(site.nodes.world.now() < began + seconds(10));
    }
    CHECK(site.tool().notes.contains("was deleted during the backup"));
    CHECK(site.verify().findings.empty());
}

TEST_CASE("a backup saves the readable partitions, and does not replace a complete one") {
    Site site(1);
    client::Cluster& user = site.user().cluster;
    REQUIRE(site.ask(client::create_topics(user, {{"one", 1, 1, {}}, {"spread", 3, 1, {}}},
                                           user.default_deadline())));
    site.nodes.world.run_for(seconds(1));
    const std::string complete = site.succeed(site.create()).manifest.id;
    sim::Host& lost = site.nodes.host(leader_of(site.nodes, 1, "one"));
    site.nodes.world.kill(lost);
    site.nodes.world.run_for(seconds(20));
    site.succeed(site.create());
    const backup::Created created = site.succeed(site.create());
    CHECK(created.shortfalls.size() == 2);
    CHECK(created.manifest.incomplete == std::set<std::string>{"one", "spread"});
    REQUIRE(created.manifest.find("spread") != nullptr);
    CHECK(created.manifest.find("spread")->partitions.size() == 2);
    site.succeed(backup::prune(site.tool().at, {.keep = 1}));
    CHECK(site.verify().backups == std::vector{complete, created.manifest.id});

    site.nodes.world.restart(lost);
    site.nodes.wait_for_all();
    const std::string before = site.logs();
    site.delete_topics();
    CHECK(site.succeed(site.restore({.skips_existing = true})).shortfalls.size() == 1);
    CHECK(site.logs() == before);
    const auto older = site.run(site.restore({.selection = {.topics = {"one"}}, .new_name = "b"}));
    CHECK((!older && older.error().text.contains("could not read one")));

    // The retention of scheduled backups does not count the incomplete backup.
    const backup::Manifest last = site.succeed(site.create()).manifest;
    REQUIRE(last.incomplete.empty());
    const auto removed_by = [&](backup::PruneOptions options) {
        options.is_dry = true;
        return site.succeed(backup::prune(site.tool().at, std::move(options))).removed.size();
    };
    CHECK(removed_by({.keep = 2}) == 1);
    CHECK(removed_by({.keep = 2, .cluster_id = last.cluster_id}) == 0);
    CHECK(removed_by({.keep = 1, .cluster_id = last.cluster_id}) == 2);
    CHECK(removed_by({.keep = 1, .cluster_id = "another"}) == 0);
    CHECK(removed_by({.keep = 1, .keep_since = created.manifest.started_at}) == 1);
}

TEST_CASE("a disk that is full at any step gives an error, and the next run goes on") {
    Site site(1);
    int failures = 0;
    for (std::uint64_t capacity = 0;; capacity += 12'288, ++failures) {
        site.host.disk().set_capacity(capacity);
        const auto created = site.run(site.create());
        if (created) break;
        REQUIRE_MESSAGE(created.error().text.contains("space"), created.error().text);
        // Unfinished manifests take space too, and the capacity has to outgrow them.
        capacity = std::max(capacity, site.host.disk().image.used_bytes()) + 1'024 * failures;
    }
    CHECK(failures > 3);
    const backup::Report report = site.verify();
    CHECK(report.backups.size() == 1);
    CHECK(report.findings.empty());
}

TEST_CASE("two creates and a prune at once do no harm") {
    for (std::uint64_t seed = 1; seed <= seed_count(); ++seed) {
        CAPTURE(seed);
        Site site(seed);
        site.succeed(site.create());
        for (int round = 0; round < 3; ++round) {
            site.write(2);
            const auto one = site.start(site.host, site.create(/*is_full=*/round == 1));
            site.nodes.world.run_for(milliseconds(site.nodes.world.random().next() % 30));
            const auto other = site.start(site.host, site.create());
            site.nodes.world.run_for(milliseconds(site.nodes.world.random().next() % 60));
            site.succeed(backup::prune(site.tool().at, {.keep = 1}));
            for (const auto& created : {site.finish(one), site.finish(other)}) {
                CHECK((created || created.error().text.contains("removed while this backup")));
            }
            CHECK(site.verify().findings.empty());
        }
        const backup::Created last = site.succeed(site.create(/*is_full=*/true));
        for (std::uint64_t steps = 5;
             !site.interrupt(backup::prune(site.tool().at, {.keep = 1}), steps); steps += 20) {
            CHECK(site.verify().findings.empty());
        }
        CHECK(site.verify().backups == std::vector{last.manifest.id});
        // A loss of power may bring back a file that a killed prune had removed without a sync.
        site.succeed(backup::prune(site.tool().at, {.keep = 1}));
        if (site.succeed(backup::list_backups(site.tool().at)).size() > 1) continue;
        CHECK(site.succeed(backup::list_data(site.tool().at)).size() ==
              last.manifest.files().size());
    }
}

TEST_CASE("a flipped bit in any file is named, and nothing is restored") {
    Site site(1);
    site.erase_before("proven", 4);
    const backup::Created first = site.succeed(site.create());
    site.write(1);
    const backup::Created second = site.succeed(site.create());
    CHECK(second.written_bytes * 4 < first.written_bytes);
    site.delete_topics();
    for (const backup::File* const file : second.manifest.files()) {
        const std::uint64_t position = site.nodes.world.random().next() % file->size_bytes;
        REQUIRE(site.host.disk().flip_bit("saved/" + file->name, position, 3));
        const backup::Report report = site.verify();
        REQUIRE(report.findings.size() == 1);
        CHECK(report.findings[0].file == file->name);
        const bool is_shared = file->name.starts_with(backup::dir_of(first.manifest.id));
        CHECK(report.findings[0].backups.size() == (is_shared ? 2 : 1));
        // Only a restore to an earlier time needs the commit index.
        if (!file->name.ends_with(storage::kCommitFileSuffix)) {
            const auto restored = site.run(site.restore());
            CHECK((!restored && restored.error().text.contains(file->name)));
        }
        REQUIRE(site.host.disk().flip_bit("saved/" + file->name, position, 3));
    }
    CHECK(site.ask(transfer::list_topics(site.user().cluster, site.user().deadline()))->empty());
}

TEST_CASE("a log that is no longer the saved one is saved whole") {
    Site site(1);
    site.succeed(site.create());
    site.delete_topics();
    site.make_topics();
    site.write(14);
    backup::Created created = site.succeed(site.create());
    CHECK(site.tool().notes.contains("plain is saved in full: the topic was recreated"));
    // After an unclean recovery, a topic keeps its id but has different records at the same
    // offsets.
    created.manifest.topics[0].partitions[0].segments.back().contents.last.crc += 1;
    REQUIRE(site.run(backup::write_manifest(site.tool().at, &created.manifest, true)));
    const backup::Created next = site.succeed(site.create());
    CHECK(site.tool().notes.contains("plain partition 0 is saved in full: its log has diverged"));
    for (const backup::SavedPartition& saved : next.manifest.topics[0].partitions) {
        const bool is_new = saved.segments[0].file.name.contains(next.manifest.id);
        CHECK(is_new == (saved.number == 0));
    }
}

TEST_CASE("a forger who mends all hashes does not get past the signed tree") {
    Site site(1);
    backup::Created created = site.succeed(site.create());
    backup::Segment& forged = created.manifest.topics[1].partitions[1].segments[0];
    Buffer bytes = site.succeed(backup::read_small(site.tool().at, forged.file));
    const MutableBytes batch = bytes.mutable_view().first(*record::read_batch_size(bytes.view()));
    batch[200] = 'w';
    // This writes the CRC.
    record::set_max_timestamp(batch, record::read_batch_header(batch)->max_timestamp);
    forged.file = site.succeed(backup::write_small(site.tool().at, forged.file.name, bytes));
    REQUIRE(site.run(backup::write_manifest(site.tool().at, &created.manifest, true)));
    const backup::Report report = site.verify();
    REQUIRE(report.findings.size() == 1);
    CHECK(report.findings[0].error.text.starts_with("proven partition 1 is not the log that was"));
}

}  // namespace
}  // namespace dlog::broker::testing
