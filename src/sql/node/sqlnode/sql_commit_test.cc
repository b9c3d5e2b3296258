// Tests the committer of SQL transactions on a simulated cluster.
#include <doctest/doctest.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/split.h"
#include "broker/testing_nodes.h"
#include "broker/testing_transactions.h"
#include "coordination/runtime/transactions.h"
#include "kafka/internal_net.h"
#include "node/engine_directories.h"
#include "partition/commit_times.h"
#include "partition/hybrid_clock.h"
#include "protocol/messages/list_transactions.h"
#include "sim/run_task.h"
#include "snapshots/cuts.h"
#include "supervisor/commits/committer.h"
#include "supervisor/requests/writer.h"
#include "wire/ipc/log_messages.h"

namespace dlog::supervisor {
namespace {

namespace nodes_testing = broker::testing;

/// A commit of one row to each of several partitions. The row's key is also its value.
struct RowCommit {
    std::string key;
    ipc::WriteRecords message = {};
    std::shared_ptr<std::atomic<bool>> is_interrupted = std::make_shared<std::atomic<bool>>(false);
    /// Empty while it runs, and then "done" or the SQLSTATE.
    std::string outcome = {};
    ipc::Appended appended = {};
};

/// A cluster with the table "t" of three partitions, and a committer on node 1.
struct CommitterCluster {
    using Partitions = std::vector<std::pair<std::string, std::int32_t>>;

    explicit CommitterCluster(std::uint64_t seed = 1, metadata::ConfigMap settings = {})
        : nodes(3, seed, std::move(settings)) {
        nodes.wait_for_all();
        create("t", 3);
        broker::Broker& node = *nodes.program(1).node;
        access = {.connect =
                      [this, &node](CoreId core, access::Caller caller) {
                          ++client_count;
                          return node.inner_net(core, std::move(caller));
                      },
                  .address_of = kafka::inner_address,
                  .append = std::bind_front(&broker::Broker::append, &node),
                  .has_produce_quota = [this](CoreId, const access::Caller&) { return has_quota; }};
        names.emplace(core().shared);
        committer.emplace(core(), access, *names, observed);
        REQUIRE(finish(start("first")) == "done");
    }
    ~CommitterCluster() {
        CHECK(sim::run_task(nodes.world, core().ports, committer->close(), seconds(60)));
    }

    node::Core& core() { return *nodes.program(1).node->cores().front(); }

    void create(const std::string& name, std::int32_t partitions, std::string replicas_min = "1") {
        nodes.run(1, [&](nodes_testing::Wire& wire) {
            return create_replicated(
                wire, name, partitions,
                {{"cleanup.policy", "compact"}, {"min.insync.replicas", replicas_min}});
        });
        nodes.world.run_for(seconds(2));
    }

    RowCommit& prepare(std::string key, const Partitions& partitions) {
        RowCommit& commit = commits.emplace_back(RowCommit{.key = std::move(key)});
        for (const auto& [name, partition] : partitions) {
            auto& record = commit.message.records.emplace_back();
            record.topic = static_cast<std::int32_t>(commit.message.topics.size());
            record.partition = partition;
            record.timestamp_ms = -1;
            record.key = record.value = protocol::Bytes(as_bytes(commit.key));
            record.expected = -1;
            const TopicId id = core().view->find(std::string_view(name))->topic->id;
            commit.message.topics.push_back({.name = name, .id = node::id_text(id)});
        }
        return commit;
    }
    RowCommit& start(std::string key,
                     const Partitions& partitions = {{"t", 0}, {"t", 1}, {"t", 2}}) {
        RowCommit& commit = prepare(std::move(key), partitions);
        core().ports.spawn.spawn(run(&commit));
        return commit;
    }
    port::Task<void> run(RowCommit* commit) {
        CommitUser user{.caller = {.is_owner = true}, .is_interrupted = commit->is_interrupted};
        auto done = co_await committer->commit(std::move(user), &commit->message);
        commit->outcome = done ? "done" : done.error().sqlstate;
        if (done) commit->appended = *std::move(done);
    }
    std::string finish(const RowCommit& commit, Duration limit = seconds(200)) {
        nodes.world.run_until([&] { return !commit.outcome.empty(); }, limit);
        return commit.outcome;
    }

    /// Counts the copies of each row in "t" that a read_committed consumer sees.
    std::map<std::string, int> row_counts() {
        nodes_testing::MetadataResponse metadata;
        nodes.run(1, [&](nodes_testing::Wire& wire) { return describe(&wire, &metadata); });
        std::map<std::string, int> counts;
        for (const auto& partition : metadata.topics.at(0).partitions) {
            std::string values;
            nodes.run(partition.leader_id, [&](nodes_testing::Wire& wire) {
                return read_committed(wire, "t", partition.partition_index, values);
            });
            for (const std::string_view value : split_at(values, ' ')) ++counts[std::string(value)];
        }
        return counts;
    }
    static port::Task<void> describe(nodes_testing::Wire* wire,
                                     nodes_testing::MetadataResponse* metadata) {
        *metadata = co_await ask_metadata(*wire, "t");
    }

    /// Returns the producer id of each transactional id that the node coordinates.
    std::map<std::string, std::int64_t> producers_on(std::int32_t node) {
        std::map<std::string, std::int64_t> producers;
        nodes.run(node, [&](nodes_testing::Wire& wire) -> port::Task<void> {
            const auto reply = co_await call(wire, 0, protocol::ListTransactionsRequest());
            for (const auto& one : reply.message.transaction_states) {
                producers[one.transactional_id] = one.producer_id;
            }
        });
        return producers;
    }

    int metric(const std::string& name) const {
        node::MetricSums sums;
        committer->measure(sums);
        const std::string text = sums.text();
        const std::string line = "\ndlog_sql_" + name + " ";
        return std::stoi(text.substr(text.find(line) + line.size()));
    }

    void isolate(std::int32_t node, bool is_blocked) {
        for (std::int32_t other = 1; other <= 3; ++other) {
            if (other == node) continue;
            const std::uint32_t from = nodes.host(node).number();
            const std::uint32_t to = nodes.host(other).number();
            nodes.world.network().set_blocked(from, to, is_blocked);
            nodes.world.network().set_blocked(to, from, is_blocked);
        }
    }

    nodes_testing::Nodes nodes;
    InternalAccess access;
    std::optional<TransactionNames> names;
    ObservedTimes observed{1};
    std::optional<Committer> committer;
    std::deque<RowCommit> commits;
    int client_count = 0;
    bool has_quota = false;
};

TEST_CASE("commits that arrive during another share one transaction, and learn their offsets") {
    CommitterCluster cluster;
    for (const char* key : {"a", "b", "c", "d"}) cluster.start(key);
    // Each transaction is followed by its marker: first, a, and then b, c and d together.
    const std::map<std::string, std::pair<std::int64_t, std::int64_t>> offsets = {
        {"first", {0, 1}}, {"a", {2, 3}}, {"b", {4, 7}}, {"c", {5, 7}}, {"d", {6, 7}}};
    for (const RowCommit& commit : cluster.commits) {
        REQUIRE(cluster.finish(commit) == "done");
        REQUIRE(commit.appended.runs.size() == 3);
        for (const auto& run : commit.appended.runs) {
            CHECK(std::pair(run.first, run.marker) == offsets.at(commit.key));
            CHECK(run.positions == std::vector{run.partition});
        }
    }
    CHECK(cluster.row_counts()["d"] == 3);
    CHECK(cluster.metric("commit_groups_total") == 3);
    CHECK(cluster.client_count == 1);
}

TEST_CASE("a commit whose condition fails does not fail the others of its group") {
    CommitterCluster cluster;
    for (const char* key : {"a", "b", "first", "c", "c"}) cluster.start(key);
    std::map<std::string, int> failures;
    for (const RowCommit& commit : cluster.commits) {
        if (cluster.finish(commit) == "done") continue;
        CHECK(commit.outcome == "40001");
        ++failures[commit.key];
    }
    CHECK(failures["a"] + failures["b"] == 0);
    CHECK(failures["first"] == 1);
    CHECK(failures["c"] >= 1);
    std::map<std::string, int> counts = cluster.row_counts();
    CHECK(counts["b"] == 3);
    CHECK(counts["first"] == 3);
    CHECK(counts["c"] == 3 * (2 - failures["c"]));
}

TEST_CASE("a commit that needs two batches in one partition is atomic") {
    CommitterCluster cluster;
    const auto commit_large = [&](const std::string& first, const std::string& second) {
        const std::string filler(600'000, ' ');
        RowCommit& commit = cluster.prepare(first, {{"t", 0}, {"t", 0}});
        commit.message.records[1].key = protocol::Bytes(as_bytes(second));
        const std::string values[] = {first + filler, second + filler};
        for (const std::size_t i : {0U, 1U}) {
            commit.message.records[i].value = protocol::Bytes(as_bytes(values[i]));
        }
        cluster.core().ports.spawn.spawn(cluster.run(&commit));
        return cluster.finish(commit);
    };
    // The condition of the second batch fails.
    CHECK(commit_large("a", "first") == "40001");
    CHECK(commit_large("a", "b") == "done");
    // The aborted "a" and its marker have the offsets 2 and 3.
    const auto& run = cluster.commits.back().appended.runs.at(0);
    CHECK(std::pair(run.first, run.marker) == std::pair<std::int64_t, std::int64_t>(4, 6));
    CHECK(cluster.metric("batch_commits_total") == 0);
}

TEST_CASE("a commit is stamped above what its node has read, whichever node leads") {
    CommitterCluster cluster;
    const auto has_passed = [&](HybridTime read, std::int32_t number) {
        const node::TopicView& topic = *cluster.core().view->find(std::string_view("t"));
        return std::ranges::any_of(std::vector{1, 2, 3}, [&](std::int32_t node) {
            node::Core& owner =
                *cluster.nodes.program(node).node->cores()[topic.owner(number).value];
            const auto log = owner.shard.find(topic.topic->id, PartitionId(number));
            return log->leadership().is_here && log->commit_times().index().latest() > read;
        });
    };
    for (const std::int32_t number : {0, 1, 2}) {
        // No clock is that far yet.
        const HybridTime read = cluster.observed.latest() + seconds(60).ns;
        cluster.observed.observe(CoreId(0), read);
        const RowCommit& commit = cluster.start("row" + std::to_string(number), {{"t", number}});
        REQUIRE(cluster.finish(commit) == "done");
        CHECK(commit.appended.runs.size() == 1);
        CHECK(has_passed(read, number));
        CHECK(cluster.observed.latest() > read);
    }
}

TEST_CASE("a commit is observed although its coordinator is on another node") {
    for (std::uint64_t seed = 1;; ++seed) {
        REQUIRE(seed < 10);
        CommitterCluster cluster(seed, {{"transaction.state.log.num.partitions", "1"},
                                        {"transaction.state.log.replication.factor", "1"}});
        if (!cluster.producers_on(1).empty()) continue;
        cluster.create("u", 3);
        CommitterCluster::Partitions local;
        for (const std::string name : {"t", "u"}) {
            const node::TopicView& topic = *cluster.core().view->find(std::string_view(name));
            for (const std::int32_t number : {0, 1, 2}) {
                node::Core& owner = cluster.core().other(topic.owner(number));
                if (owner.shard.find(topic.topic->id, PartitionId(number))->leadership().is_here)
                    local.emplace_back(name, number);
            }
        }
        REQUIRE(local.size() > 1);
        // The commit timestamp is then far above the batches.
        const HybridTime ahead = cluster.observed.latest() + seconds(60).ns;
        for (const std::int32_t node : {2, 3}) {
            for (node::Core* const core : cluster.nodes.program(node).node->cores())
                core->shard.hybrid_clock().observe(ahead);
        }
        REQUIRE(cluster.finish(cluster.start("row", local)) == "done");
        CHECK(cluster.observed.latest() > ahead);
        return;
    }
}

/// Sets `*shown` to the names of the topics that have a record in a new snapshot.
port::Task<void> find_nonempty(node::Core* core, std::optional<std::string>* shown) {
    snapshots::CutsRequest request{.deadline = core->ports.clock.now() + seconds(30)};
    const std::string names = "xy";
    for (const char& name : names) {
        request.partitions.push_back(
            {core->view->find(std::string_view(&name, 1))->topic->id, PartitionId(0)});
    }
    const auto found = co_await snapshots::find_cuts(core, std::move(request));
    *shown = found ? "" : found.error().message;
    for (std::size_t i = 0; found && i < names.size(); ++i) {
        const snapshots::Cut& cut = found->cuts[i];
        if (cut.range.end > Offset(0) && cut.excluded.empty()) **shown += names[i];
    }
}

/// Counts the snapshots that have a write, but lack an earlier commit that had read its topic.
std::ptrdiff_t count_unserializable_snapshots() {
    std::ptrdiff_t count = 0;
    int validated = 0;
    for (std::int64_t round = 0; round < 48; ++round) {
        CAPTURE(round);
        // With one coordinator, it is on another node in most rounds.
        CommitterCluster cluster(static_cast<std::uint64_t>(round + 1),
                                 {{"transaction.state.log.num.partitions", "1"},
                                  {"transaction.state.log.replication.factor", "3"}});
        cluster.create("x", 1);
        cluster.create("y", 1);
        sim::World& world = cluster.nodes.world;
        node::Core& core = cluster.core();
        // The first commit reads x and writes y, so it precedes any write to x that it survives.
        RowCommit& first = cluster.prepare("a", {{"y", 0}});
        const TopicId x = core.view->find(std::string_view("x"))->topic->id;
        first.message.unchanged.push_back({.name = "x", .id = node::id_text(x), .ends = {0}});
        core.ports.spawn.spawn(cluster.run(&first));
        const node::TopicView& y = *core.view->find(std::string_view("y"));
        const auto log = core.other(y.owner(0)).shard.find(y.topic->id, PartitionId(0));
        REQUIRE(world.run_until([&] { return log->log_end_offset() > Offset(0); }, seconds(5)));
        world.run_for(milliseconds(1) * (round % 16));
        const RowCommit& second = cluster.start("b", {{"x", 0}});
        std::deque<std::optional<std::string>> snapshots;
        while (first.outcome.empty() || second.outcome.empty()) {
            core.ports.spawn.spawn(find_nonempty(&core, &snapshots.emplace_back()));
            world.run_for(microseconds(200));
        }
        world.run_for(seconds(1));
        CHECK(second.outcome == "done");
        if (first.outcome == "40001") continue;
        CHECK(first.outcome == "done");
        ++validated;
        for (const auto& shown : snapshots) REQUIRE(shown.value().size() <= 2);
        count += std::ranges::count(snapshots, std::optional<std::string>("x"));
    }
    CHECK(validated > 0);
    return count;
}

TEST_CASE("every snapshot is a state of the serial order") {
    CHECK(count_unserializable_snapshots() == 0);
}

port::Task<void> change_owner(CommitterCluster* cluster, RowCommit* commit) {
    const auto table = cluster->core().view->find(std::string_view("t"))->topic;
    metadata::Prepare change;
    change.topics = {
        {.id = table->id, .expected_version = table->catalog.current.version, .owner = "ann"}};
    commit->message.is_commit = true;
    TopicWriter writer(*cluster->committer, CommitUser{{.is_owner = true}, commit->is_interrupted});
    const auto done = co_await writer.write(&commit->message, &change);
    co_await writer.close();
    commit->outcome = done ? "done" : done.error().sqlstate;
}

TEST_CASE("reads are not validated while an earlier append to their topic may still commit") {
    CommitterCluster cluster(1, {{"transaction.state.log.replication.factor", "3"}});
    cluster.create("x", 1, "3");
    const node::TopicView& x = *cluster.core().view->find(std::string_view("x"));
    const TopicId id = x.topic->id;
    node::Core& third = cluster.nodes.program(3).node->cores().front()->other(x.owner(0));
    const bool leads = third.shard.find(id, PartitionId(0))->leadership().is_here;
    cluster.nodes.world.crash(cluster.nodes.host(leads ? 2 : 3));
    cluster.nodes.world.run_for(seconds(5));
    RowCommit& reader = cluster.prepare("a", {{"t", 0}});
    reader.message.unchanged.push_back({.name = "x", .id = node::id_text(id), .ends = {0}});
    cluster.core().ports.spawn.spawn(cluster.run(&reader));
    CHECK(cluster.finish(reader) == "40001");
    RowCommit& ddl = cluster.prepare("", {});
    ddl.message.unchanged = reader.message.unchanged;
    cluster.core().ports.spawn.spawn(change_owner(&cluster, &ddl));
    CHECK(cluster.finish(ddl) == "40001");
    CHECK(cluster.finish(cluster.start("b")) == "done");
}

port::Task<void> stream_rows(TopicWriter* writer, RowCommit* commit) {
    const auto done = co_await writer->write(&commit->message);
    if (commit->message.is_commit) co_await writer->close();
    commit->outcome = done ? "done" : done.error().message;
}

TEST_CASE("a commit does not wait for an earlier SQL transaction") {
    CommitterCluster cluster;
    TopicWriter writer(*cluster.committer, {.caller = {.is_owner = true}});
    const auto write = [&](std::string key, bool is_commit) {
        RowCommit& commit = cluster.prepare(std::move(key), {{"t", 0}, {"t", 1}, {"t", 2}});
        commit.message.is_commit = is_commit;
        cluster.core().ports.spawn.spawn(stream_rows(&writer, &commit));
        return cluster.finish(commit);
    };
    CHECK(write("open", false) == "done");
    cluster.nodes.world.run_for(milliseconds(200));
    CHECK(cluster.finish(cluster.start("behind"), milliseconds(300)) == "done");
    CHECK(cluster.finish(cluster.start("batch", {{"t", 1}}), milliseconds(300)) == "done");
    CHECK(write("last", true) == "done");
    for (const RowCommit& commit : cluster.commits)
        CHECK(cluster.finish(commit, seconds(1)) == "done");
}

TEST_CASE("a decided commit succeeds although a partition cannot get its marker") {
    CommitterCluster cluster;
    cluster.nodes.run(1, [](nodes_testing::Wire& wire) -> port::Task<void> {
        protocol::CreateTopicsRequest request;
        request.topics.push_back({.name = "lone", .num_partitions = 3, .replication_factor = 1});
        request.topics.back().configs.push_back({.name = "cleanup.policy", .value = "compact"});
        (void)co_await call(wire, 7, std::move(request));
    });
    cluster.nodes.world.run_for(seconds(2));
    const node::MetadataPtr view = cluster.core().view;
    const node::TopicView& topic = *view->find(std::string_view("lone"));
    const auto has_local_marker = [&] {
        return std::ranges::any_of(std::vector{0, 1, 2}, [&](std::int32_t number) {
            node::Core& owner = cluster.core().other(topic.owner(number));
            const auto log = owner.shard.find(topic.topic->id, PartitionId(number));
            return log != nullptr && log->log_end_offset() == Offset(2);
        });
    };
    const RowCommit& commit = cluster.start("a", {{"lone", 0}, {"lone", 1}, {"lone", 2}});
    REQUIRE(cluster.nodes.world.run_until(has_local_marker, seconds(5)));
    cluster.nodes.world.crash(cluster.nodes.host(3));
    CHECK(cluster.finish(commit, seconds(3)) == "done");
    CHECK(commit.appended.runs.empty());
}

/// Returns the outcome of a write in two messages, between which one leader loses power.
std::string stream_across_power_failure(std::uint64_t seed) {
    CommitterCluster cluster(seed);
    cluster.nodes.run(1, [](nodes_testing::Wire& wire) -> port::Task<void> {
        protocol::CreateTopicsRequest request;
        request.topics.push_back({.name = "cached", .num_partitions = 3, .replication_factor = 1});
        request.topics.back().configs.push_back({.name = "write.caching", .value = "true"});
        (void)co_await call(wire, 7, std::move(request));
    });
    cluster.nodes.world.run_for(seconds(2));
    TopicWriter writer(*cluster.committer, {.caller = {.is_owner = true}});
    const auto write = [&](bool is_commit) {
        RowCommit& commit = cluster.prepare("a", {{"cached", 0}, {"cached", 1}, {"cached", 2}});
        commit.message.is_commit = is_commit;
        for (auto& record : commit.message.records) record.expected = ipc::kNoExpectation;
        cluster.core().ports.spawn.spawn(stream_rows(&writer, &commit));
        return cluster.finish(commit);
    };
    CHECK(write(false) == "done");
    cluster.nodes.world.run_for(milliseconds(200));
    cluster.nodes.kill_and_restart(3);
    return write(true);
}

TEST_CASE("a streamed write fails if a partition loses its earlier records") {
    // The cached records may survive.
    std::string outcome = "done";
    for (std::uint64_t seed = 1; seed <= 20 && outcome == "done"; ++seed) {
        outcome = stream_across_power_failure(seed);
    }
    CHECK(outcome == "a partition of cached has lost rows of this transaction");
}

TEST_CASE("under write.caching, every replica syncs a transaction's marker") {
    CommitterCluster cluster;
    nodes_testing::Nodes& nodes = cluster.nodes;
    // The two records start a sync, and their marker alone would not.
    nodes.run(1, [](nodes_testing::Wire& wire) {
        return create_replicated(
            wire, "cached", 1,
            {{"cleanup.policy", "compact"}, {"write.caching", "true"}, {"flush.messages", "2"}});
    });
    nodes.world.run_for(seconds(2));
    RowCommit& commit = cluster.prepare("a", {{"cached", 0}, {"cached", 0}, {"t", 0}});
    commit.message.records[1].key = protocol::Bytes(as_bytes("b"));
    cluster.core().ports.spawn.spawn(cluster.run(&commit));
    REQUIRE(cluster.finish(commit) == "done");
    nodes.world.run_for(milliseconds(300));
    const TopicId id = cluster.core().view->state().topic("cached")->id;
    const CoreId owner = cluster.core().view->find(id)->owner(0);
    for (const std::int32_t node : {1, 2, 3}) {
        const auto log = nodes.program(node).node->cores()[owner.value]->shard.find(id, {});
        CHECK(log->log_end_offset() == Offset(3));
        CHECK(log->synced_offset() == Offset(3));
    }
}

TEST_CASE("a streamed write outlasts the transaction timeout, up to transaction.max.timeout.ms") {
    for (const int write_count : {2, 3}) {
        CommitterCluster cluster;
        TopicWriter writer(*cluster.committer, {.caller = {.is_owner = true}});
        const auto write = [&](bool is_commit) {
            RowCommit& commit = cluster.prepare("a", {{"t", 0}});
            commit.message.is_commit = is_commit;
            commit.message.records[0].expected = ipc::kNoExpectation;
            cluster.core().ports.spawn.spawn(stream_rows(&writer, &commit));
            return cluster.finish(commit);
        };
        for (int i = 0; i < write_count; ++i) {
            REQUIRE(write(false) == "done");
            cluster.nodes.world.run_for(seconds(320));
        }
        CHECK(write(true) == (write_count == 2
                                  ? "done"
                                  : "the transaction has been writing for more than 900000 ms"));
    }
}

TEST_CASE("the commits of a user with a quota are not grouped") {
    CommitterCluster cluster;
    cluster.has_quota = true;
    for (const char* key : {"a", "b", "c"}) cluster.start(key);
    for (const RowCommit& commit : cluster.commits) CHECK(cluster.finish(commit) == "done");
    CHECK(cluster.metric("commit_groups_total") == 4);
}

TEST_CASE("a commit that waits for a partition does not hold up commits to its other partitions") {
    for (std::uint64_t seed = 1; seed <= 8; ++seed) {
        CAPTURE(seed);
        CommitterCluster cluster(seed);
        cluster.create("strict", 1, "3");
        cluster.nodes.world.crash(cluster.nodes.host(3));
        cluster.nodes.world.run_for(seconds(5));
        cluster.start("running");
        RowCommit& stuck = cluster.start("stuck", {{"t", 0}, {"strict", 0}});
        RowCommit& cancelled = cluster.start("cancelled", {{"t", 1}, {"strict", 0}});
        CHECK(cluster.finish(cluster.start("same-group"), seconds(1)) == "done");
        cluster.nodes.world.run_for(seconds(5));
        // One simulated sync can take 40 ms, so the limit is for the mean.
        const Instant began = cluster.nodes.world.now();
        for (int i = 0; i < 10; ++i)
            CHECK(cluster.finish(cluster.start("later" + std::to_string(i))) == "done");
        CHECK((cluster.nodes.world.now() - began).ms() / 10 < 50);
        *cancelled.is_interrupted = true;
        CHECK(cluster.finish(cancelled, milliseconds(500)) == "57014");
        CHECK(stuck.outcome.empty());
        cluster.nodes.world.restart(cluster.nodes.host(3));
        CHECK(cluster.finish(stuck) == "done");
        cluster.nodes.world.run_for(seconds(30));
        std::map<std::string, int> counts = cluster.row_counts();
        CHECK(counts["stuck"] == 1);
        CHECK(counts["cancelled"] == 0);
    }
}

TEST_CASE("a transaction ends although min.insync.replicas exceeds the replica count") {
    CommitterCluster cluster;
    cluster.create("strict", 1, "4");
    RowCommit& commit = cluster.start("rejected", {{"t", 0}, {"strict", 0}});
    cluster.nodes.world.run_for(seconds(5));
    *commit.is_interrupted = true;
    CHECK(cluster.finish(commit) == "57014");
    cluster.nodes.world.run_for(seconds(30));
    std::set<std::string> states;
    for (std::int32_t node = 1; node <= 3; ++node) {
        cluster.nodes.run(node, [&](nodes_testing::Wire& wire) -> port::Task<void> {
            const auto reply = co_await call(wire, 0, protocol::ListTransactionsRequest());
            CHECK(reply.message.error_code == protocol::ErrorCode::kNone);
            for (const auto& one : reply.message.transaction_states)
                states.emplace(one.transaction_state);
        });
    }
    CHECK(!states.empty());
    CHECK(!states.contains("PrepareAbort"));
}

TEST_CASE("an idle committer writes nothing, and outlives the expiry of its transactional ids") {
    CommitterCluster cluster(
        1, {{"transactional.id.expiration.ms", "2000"},
            {"transaction.remove.expired.transaction.cleanup.interval.ms", "1000"}});
    for (const char* key : {"a", "b", "c"}) {
        CHECK(cluster.finish(cluster.start(key)) == "done");
        cluster.nodes.world.run_for(seconds(4));
        for (const std::int32_t node : {1, 2, 3}) CHECK(cluster.producers_on(node).empty());
    }
    CHECK(cluster.metric("commit_retries_total") == 0);
}

port::Task<void> bump_epoch(node::Core* core, std::string id) {
    const auto reply = co_await coordinators::call_transaction(
        core, id, coordination::transaction::Start{.transactional_id = id, .timeout_ms = 60'000});
    DLOG_ASSERT(reply.has_value());
}

TEST_CASE("a producer that was fenced while idle continues, also when its epochs run out") {
    CommitterCluster cluster;
    // The first producer was created before node 1 led a coordinator partition, and is replaced.
    cluster.nodes.world.run_for(seconds(11));
    REQUIRE(cluster.finish(cluster.start("second")) == "done");
    const auto before = cluster.producers_on(1);
    REQUIRE(before.size() == 1);
    const auto& [id, producer_id] = *before.begin();
    for (int i = 0; i < INT16_MAX - 6; ++i) {
        cluster.core().ports.spawn.spawn(bump_epoch(&cluster.core(), id));
    }
    cluster.nodes.world.run_for(seconds(2));
    REQUIRE(cluster.producers_on(1).at(id) == producer_id);
    for (int i = 0; i < 16; ++i) {
        const RowCommit& commit = cluster.start("row" + std::to_string(i));
        CHECK(cluster.finish(commit) == "done");
        CHECK(commit.appended.runs.size() == 3);
    }
    CHECK(cluster.producers_on(1).at(id) != producer_id);
    CHECK(cluster.metric("commit_retries_total") == 0);
}

TEST_CASE("the outcome of a commit is exact whenever a node fails or is cut off") {
    int retries = 0;
    for (std::uint64_t seed = 1; seed <= 18; ++seed) {
        CAPTURE(seed);
        CommitterCluster cluster(seed);
        sim::World& world = cluster.nodes.world;
        // Node 1 has the committer, so its coordinators and partitions fail over without it.
        const auto victim = static_cast<std::int32_t>(seed % 3) + 1;
        for (int i = 0; i < 4; ++i) cluster.start("group" + std::to_string(i));
        cluster.start("batch", {{"t", static_cast<std::int32_t>(seed / 3 % 3)}});
        world.run_for(microseconds(1200) * static_cast<std::int64_t>(seed));
        const bool is_crash = victim != 1 && seed % 2 == 0;
        is_crash ? world.crash(cluster.nodes.host(victim)) : cluster.isolate(victim, true);
        cluster.start("during");
        world.run_for(seconds(3));
        is_crash ? world.restart(cluster.nodes.host(victim)) : cluster.isolate(victim, false);
        for (const RowCommit& commit : cluster.commits) CHECK(cluster.finish(commit) == "done");
        world.run_for(seconds(5));
        CHECK(cluster.finish(cluster.start("after")) == "done");
        std::map<std::string, int> counts = cluster.row_counts();
        for (const RowCommit& commit : cluster.commits) {
            CHECK_MESSAGE(counts[commit.key] == std::ssize(commit.message.records), commit.key);
        }
        CHECK(cluster.metric("commit_aborts_pending") == 0);
        retries += cluster.metric("commit_retries_total");
    }
    CHECK(retries > 0);
}

}  // namespace
}  // namespace dlog::supervisor
