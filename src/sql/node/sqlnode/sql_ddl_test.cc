// Tests DDL commits (supervisor/commits/ddl.h) on a simulated cluster.
#include <doctest/doctest.h>

#include <algorithm>
#include <atomic>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/split.h"
#include "broker/testing_nodes.h"
#include "broker/testing_transactions.h"
#include "control/catalog_calls.h"
#include "control/controller.h"
#include "coordination/runtime/transactions.h"
#include "kafka/internal_net.h"
#include "metadata/catalog/former_names.h"
#include "metadata/catalog/hidden_names.h"
#include "metadata/nodes.h"
#include "metadata/roles.h"
#include "node/engine_directories.h"
#include "partition/hybrid_clock.h"
#include "port/teardown.h"
#include "protocol/messages/alter_client_quotas.h"
#include "protocol/messages/alter_configs.h"
#include "protocol/messages/create_acls.h"
#include "protocol/messages/incremental_alter_configs.h"
#include "sim/run_task.h"
#include "snapshots/cuts.h"
#include "supervisor/requests/ddl_calls.h"
#include "supervisor/requests/range_reader.h"
#include "supervisor/requests/writer.h"
#include "wire/ipc/log_messages.h"

namespace dlog::supervisor {
namespace {

namespace ddl_nodes = broker::testing;

/// The committer of one process.
struct DdlProcess {
    explicit DdlProcess(broker::Broker& node)
        : core(*node.cores().front()),
          access{.connect = std::bind_front(&broker::Broker::inner_net, &node),
                 .address_of = kafka::inner_address,
                 .append = std::bind_front(&broker::Broker::append, &node),
                 .has_produce_quota = [](CoreId, const access::Caller&) { return false; }},
          names(core.shared),
          committer(core, access, names, observed) {}

    node::Core& core;
    InternalAccess access;
    TransactionNames names;
    ObservedTimes observed{1};
    Committer committer;
    std::deque<TopicWriter> writers;
};

/// A commit of one row, whose value is `label`, to each partition of "t" in `partitions`.
struct DdlWrite {
    std::string label;
    std::int64_t version = 0;
    std::vector<std::int32_t> partitions = {0, 1, 2};
    /// It also makes `label` the owner of "t", and creates a table of that name with one row.
    bool is_migration = false;
    /// It has read "t" when each partition had this end offset.
    std::optional<std::int64_t> read_end = {};
    std::shared_ptr<std::atomic<bool>> is_interrupted = std::make_shared<std::atomic<bool>>(false);
    /// Empty while it runs, and then "done" or the SQLSTATE.
    std::string outcome = {};
};

port::Task<void> run_ddl_write(DdlProcess* process, DdlWrite* write) {
    node::Core& core = process->core;
    const TopicId table = core.view->find(std::string_view("t"))->topic->id;
    ipc::WriteRecords message;
    message.is_commit = true;
    message.topics.push_back({.name = "t", .id = node::id_text(table), .version = write->version});
    const auto add_row = [&](std::int32_t topic, std::int32_t partition) {
        auto& record = message.records.emplace_back();
        record.topic = topic;
        record.partition = partition;
        record.timestamp_ms = -1;
        record.value = protocol::Bytes(as_bytes(write->label));
        record.expected = ipc::kNoExpectation;
    };
    for (const std::int32_t partition : write->partitions) add_row(0, partition);
    if (write->read_end) {
        message.unchanged.push_back({.name = "t",
                                     .id = node::id_text(table),
                                     .ends = std::vector(3, *write->read_end),
                                     .version = std::max<std::int64_t>(write->version, 0)});
    }
    metadata::Prepare change;
    if (write->is_migration) {
        const TopicId id = control::random_id(core);
        metadata::CreateHidden creation;
        creation.topics.push_back({id, {.name = write->label, .partition_count = 1}});
        const auto created =
            co_await control::create_hidden(&core, creation, core.ports.clock.now() + seconds(30));
        CHECK(created.message == "");
        message.topics.push_back(
            {.name = metadata::hidden_name(id), .id = node::id_text(id), .version = 0});
        if (!write->partitions.empty()) add_row(1, 0);
        change.topics = {{.id = table, .expected_version = write->version, .owner = write->label},
                         {.id = id}};
    }
    TopicWriter& writer = process->writers.emplace_back(
        process->committer, CommitUser{{.is_owner = true}, write->is_interrupted});
    const auto done = co_await writer.write(&message, write->is_migration ? &change : nullptr);
    co_await writer.close();
    write->outcome = done ? "done" : done.error().sqlstate;
}

/// A cluster, or a standalone node, with the table "t" of three partitions.
struct DdlCluster {
    explicit DdlCluster(std::int32_t count = 3, std::uint64_t seed = 1)
        : nodes(count == 1 ? 0 : count, seed) {
        if (count == 1) nodes.add(1, {});
        nodes.wait_for_all();
        nodes.run(1, [](ddl_nodes::Wire& wire) { return create_replicated(wire, "t", 3); });
        nodes.world.run_for(seconds(2));
        REQUIRE(finish(start(1, {.label = "first"})) == "done");
    }
    ~DdlCluster() {
        for (auto& [node, process] : processes) {
            CHECK(sim::run_task(nodes.world, process->core.ports, process->committer.close(),
                                seconds(60)));
        }
    }

    node::Core& core(std::int32_t node) { return *nodes.program(node).node->cores().front(); }
    const metadata::State& state(std::int32_t node) { return core(node).view->state(); }
    std::int32_t controller() { return core(1).shared.controller->leader().value().value; }
    const metadata::CatalogEntry& table(std::int32_t node) {
        return state(node).topic("t")->catalog;
    }

    /// Runs the task on node 1.
    void run(port::Task<void> task) {
        REQUIRE(sim::run_task(nodes.world, core(1).ports, std::move(task), seconds(60)));
    }

    DdlWrite& start(std::int32_t node, DdlWrite write) {
        auto& process = processes[node];
        if (process == nullptr) process = std::make_unique<DdlProcess>(*nodes.program(node).node);
        process->core.ports.spawn.spawn(
            run_ddl_write(process.get(), &writes.emplace_back(std::move(write))));
        return writes.back();
    }
    DdlWrite& migrate(std::string label, std::vector<std::int32_t> partitions = {0, 1, 2}) {
        return start(1, {.label = std::move(label),
                         .version = table(1).current.version,
                         .partitions = std::move(partitions),
                         .is_migration = true});
    }
    std::string finish(const DdlWrite& write, Duration limit = seconds(200)) {
        nodes.world.run_until([&] { return !write.outcome.empty(); }, limit);
        return write.outcome;
    }
    bool await_pending(std::int32_t node, bool is_pending, Duration limit = seconds(10)) {
        return nodes.world.run_until(
            [&] { return state(node).pending_changes().empty() != is_pending; }, limit);
    }

    void crash(std::int32_t node) {
        nodes.world.crash(nodes.host(node));
        const port::Teardown teardown;
        processes.erase(node);
    }
    void isolate(std::int32_t node, bool is_blocked) {
        for (sim::Host* const other : nodes.hosts) {
            if (other == &nodes.host(node)) continue;
            nodes.world.network().set_blocked(nodes.host(node).number(), other->number(),
                                              is_blocked);
            nodes.world.network().set_blocked(other->number(), nodes.host(node).number(),
                                              is_blocked);
        }
    }

    /// Counts the committed rows of "t" with this label.
    int count(const std::string& label, std::int32_t node = 1) {
        ddl_nodes::MetadataResponse metadata;
        nodes.run(node, [&](ddl_nodes::Wire& wire) { return describe(&wire, &metadata); });
        int found = 0;
        for (const auto& partition : metadata.topics.at(0).partitions) {
            std::string values;
            nodes.run(partition.leader_id, [&](ddl_nodes::Wire& wire) {
                return read_committed(wire, "t", partition.partition_index, values);
            });
            for (const std::string_view value : split_at(values, ' '))
                found += value == label ? 1 : 0;
        }
        return found;
    }
    static port::Task<void> describe(ddl_nodes::Wire* wire, ddl_nodes::MetadataResponse* metadata) {
        *metadata = co_await ask_metadata(*wire, "t");
    }

    using Cuts = std::optional<snapshots::Result<snapshots::Cuts>>;
    /// Starts to cut partition 0 of "t".
    void start_cut(std::int32_t node, std::int64_t version, std::optional<snapshots::Snapshot> at,
                   Cuts& cuts) {
        snapshots::CutsRequest request{
            .partitions = {{state(node).topic("t")->id, PartitionId(0), version}},
            .snapshot = std::move(at),
            .wants_current_time = true,
            .deadline = core(node).ports.clock.now() + seconds(30)};
        core(node).ports.spawn.spawn(run_cut(&core(node), std::move(request), &cuts));
    }
    static port::Task<void> run_cut(node::Core* core, snapshots::CutsRequest request, Cuts* cuts) {
        *cuts = co_await snapshots::find_cuts(core, std::move(request));
    }
    /// Returns the end of the rows of partition 0 at that time.
    Offset end_at(HybridTime time) {
        Cuts cuts;
        start_cut(2, -1, snapshots::Snapshot{time}, cuts);
        REQUIRE(nodes.world.run_until([&] { return cuts.has_value(); }, seconds(60)));
        const snapshots::Cut& cut = cuts->value().cuts.at(0);
        return cut.excluded.empty() ? cut.range.end : cut.excluded.front().first_offset;
    }

    ddl_nodes::Nodes nodes;
    std::map<std::int32_t, std::unique_ptr<DdlProcess>> processes;
    std::deque<DdlWrite> writes;
};

TEST_CASE("DDL has the timestamp of its rows, and every node knows it when the commit returns") {
    DdlCluster cluster;
    REQUIRE(cluster.finish(cluster.migrate("rows")) == "done");
    for (const std::int32_t node : {1, 2, 3}) {
        for (const node::Core* const core : cluster.nodes.program(node).node->cores()) {
            CHECK(core->view->find(std::string_view("rows")) != nullptr);
        }
    }
    const HybridTime time = cluster.table(1).current.time;
    CHECK(cluster.end_at(HybridTime(time.value - 1)) == Offset(2));
    CHECK(cluster.end_at(time) > Offset(2));
    REQUIRE(cluster.finish(cluster.migrate("empty", {})) == "done");
    CHECK(cluster.table(3).current.owner == "empty");
    CHECK(cluster.table(3).current.time > time);
}

/// Fences the committer of the pending change as soon as this node coordinates its id.
port::Task<void> fence_committer(node::Core* core) {
    while (!core->view->state().pending_changes().empty()) {
        const std::string id =
            core->view->state().pending_changes().begin()->second->committer.transactional_id;
        (void)co_await coordinators::call_transaction(
            core, id, coordination::transaction::Start{.transactional_id = id, .timeout_ms = 1000});
        if (!co_await core->stopping.pause_for(core->ports.clock, milliseconds(5))) break;
    }
}

/// Crashes the first `victims` nodes at evenly spaced events of a migration that node 1 commits.
void crash_migrations(std::int32_t count, std::int32_t victims, bool fences = false) {
    constexpr int kCrashes = 12;
    DdlCluster cluster(count);
    sim::World& world = cluster.nodes.world;
    std::set<bool> recovered;
    int events = 0;
    for (int round = kCrashes; round >= 0; --round) {
        const std::string label = "m" + std::to_string(round);
        CAPTURE(label);
        // A new process initializes its producers.
        for (int i = 0; i < 2; ++i) {
            const DdlWrite& warm = cluster.start(1, {.label = "warm", .version = -1});
            REQUIRE(cluster.finish(warm) == "done");
        }
        const DdlWrite& write = cluster.migrate(label);
        REQUIRE(cluster.await_pending(1, true));
        int seen = 0;
        world.run_until(
            [&] {
                if (round == kCrashes) events = seen;
                return cluster.state(1).pending_changes().empty() ||
                       ++seen > events * round / kCrashes + (round == kCrashes ? 1 : 0);
            },
            seconds(10));
        const bool was_pending = !cluster.state(1).pending_changes().empty();
        for (std::int32_t node = 1; node <= victims; ++node) cluster.crash(node);
        for (std::int32_t node = victims + 1; fences && node <= count; ++node)
            cluster.core(node).ports.spawn.spawn(fence_committer(&cluster.core(node)));
        if (victims < count) {
            world.run_for(seconds(3));
            CHECK(cluster.state(count).pending_changes().empty());
        }
        for (std::int32_t node = 1; node <= victims; ++node)
            world.restart(cluster.nodes.host(node));
        cluster.nodes.wait_for_all();
        REQUIRE(cluster.await_pending(1, false, seconds(5)));
        world.run_for(seconds(3));
        const bool is_committed = cluster.state(1).topic(label) != nullptr;
        CHECK((cluster.table(1).current.owner == label) == is_committed);
        CHECK(cluster.count(label) == (is_committed ? 3 : 0));
        CHECK((is_committed || write.outcome != "done"));
        for (const auto& [name, topic] : cluster.state(1).topics())
            CHECK(!topic->catalog.is_hidden());
        if (was_pending) recovered.insert(is_committed);
    }
    CHECK(recovered == std::set{false, true});
}

TEST_CASE("a crash at any step of DDL with rows leaves all or nothing") {
    SUBCASE("of the committing node") {
        crash_migrations(3, 1);
    }
    SUBCASE("of the committing node, whose transactional id is then fenced") {
        crash_migrations(3, 1, true);
    }
    SUBCASE("of the whole cluster") {
        crash_migrations(3, 3);
    }
    SUBCASE("of a standalone node") {
        crash_migrations(1, 1);
    }
}

TEST_CASE("DDL whose node is cut off is rolled back, and a cut waits for that") {
    DdlCluster cluster;
    const DdlWrite& write = cluster.migrate("lost");
    REQUIRE(cluster.await_pending(2, true));
    cluster.isolate(1, true);
    DdlCluster::Cuts cuts;
    cluster.start_cut(2, 0, std::nullopt, cuts);
    CHECK(cluster.await_pending(2, false, seconds(3)));
    REQUIRE(cluster.nodes.world.run_until([&] { return cuts.has_value(); }, seconds(30)));
    CHECK((!*cuts && cuts->error().code == node::kOutdatedDefinition));
    *write.is_interrupted = true;
    CHECK(cluster.finish(write, seconds(8)) == "57014");
    cluster.isolate(1, false);
    CHECK(cluster.await_pending(1, false));
    CHECK(cluster.state(1).topic("lost") == nullptr);
}

TEST_CASE("a read is not valid while DDL on its table is pending") {
    DdlCluster cluster;
    const DdlWrite reader{.label = "", .partitions = {}, .read_end = 2};
    CHECK(cluster.finish(cluster.start(2, reader)) == "done");
    const DdlWrite& ddl = cluster.migrate("next", {});
    REQUIRE(cluster.await_pending(2, true));
    CHECK(cluster.finish(cluster.start(2, reader)) == "40001");
    CHECK(cluster.finish(ddl) == "done");
}

port::Task<void> prepare_truncation(node::Core* core) {
    metadata::Prepare change{.id = control::random_id(*core), .topics = {}};
    change.topics.push_back({core->view->state().topic("t")->id, 0});
    change.topics.back().start_offsets.assign(3, Offset(2));
    CHECK(co_await control::prepare_change(core, change, core->ports.clock.now() + seconds(30)));
}

TEST_CASE("a read is not valid under pending DDL that only its table's leaders know") {
    DdlCluster cluster;
    const std::int32_t node = cluster.controller() % 3 + 1;
    DdlWrite write{.label = "warm", .version = contract::kAnyVersion, .read_end = 2};
    REQUIRE(cluster.finish(cluster.start(node, write)) == "done");
    const node::MetadataPtr stale = cluster.core(node).view;
    REQUIRE(sim::run_task(cluster.nodes.world, cluster.core(1).ports,
                          prepare_truncation(&cluster.core(1)), seconds(60)));
    for (const std::int32_t one : {1, 2, 3}) REQUIRE(cluster.await_pending(one, true));
    const node::MetadataPtr current = std::exchange(cluster.core(node).view, stale);
    write.read_end = 4;
    const DdlWrite& late = cluster.start(node, write);
    cluster.nodes.world.run_for(milliseconds(200));
    if (cluster.core(node).view == stale) cluster.core(node).view = current;
    CHECK(cluster.finish(late) == "40001");
}

port::Task<void> create_idle_log(node::Core* controller) {
    metadata::CreateTopics creation;
    creation.topics.push_back({.name = "idle", .partition_count = 1, .replication_factor = 1});
    (void)co_await control::change(*controller, std::move(creation));
}

port::Task<void> grow_idle_log(node::Core* controller) {
    metadata::CreatePartitions growth;
    growth.topics.push_back({.name = "idle", .count = 13});
    (void)co_await control::change(*controller, std::move(growth));
}

port::Task<void> validate_idle_log(DdlProcess* process, std::string* outcome) {
    ipc::WriteRecords message;
    message.is_commit = true;
    const metadata::State& state = process->core.view->state();
    message.unchanged.push_back({.name = "idle",
                                 .id = node::id_text(state.topic("idle")->id),
                                 .ends = std::vector<std::int64_t>(1, 0),
                                 .version = 0});
    message.topics.push_back({.name = "idle", .id = message.unchanged[0].id, .version = 0});
    auto& record = message.records.emplace_back();
    record.timestamp_ms = -1;
    record.expected = ipc::kNoExpectation;
    TopicWriter& writer = process->writers.emplace_back(
        process->committer,
        CommitUser{{.is_owner = true}, std::make_shared<std::atomic<bool>>(false)});
    const auto done = co_await writer.write(&message, nullptr);
    co_await writer.close();
    *outcome = done ? "done" : done.error().sqlstate;
}

TEST_CASE("a partition that is added after a validation is stamped above that commit") {
    DdlCluster cluster;
    node::Core& controller = cluster.core(cluster.controller());
    REQUIRE(sim::run_task(cluster.nodes.world, controller.ports, create_idle_log(&controller),
                          seconds(60)));
    cluster.nodes.world.run_for(seconds(2));
    const HybridTime ahead = cluster.core(1).shard.hybrid_clock().stamp() + seconds(30).ns;
    cluster.core(1).shard.hybrid_clock().observe(ahead);
    cluster.processes.at(1)->observed.observe(cluster.core(1).id(), ahead);
    std::string outcome;
    cluster.run(validate_idle_log(cluster.processes.at(1).get(), &outcome));
    REQUIRE(outcome == "done");
    REQUIRE(sim::run_task(cluster.nodes.world, controller.ports, grow_idle_log(&controller),
                          seconds(60)));
    cluster.nodes.world.run_for(seconds(1));
    const TopicId id = controller.view->state().topic("idle")->id;
    int later_count = 0;
    for (const std::int32_t node : {1, 2, 3}) {
        for (node::Core* const core : cluster.nodes.program(node).node->cores()) {
            for (std::int32_t added = 1; added < 13; ++added) {
                later_count += core->shard.find(id, PartitionId(added)) != nullptr &&
                               core->shard.hybrid_clock().last() > ahead;
            }
        }
    }
    CHECK(later_count == 12);
}

port::Task<void> widen_idle_log(node::Core* controller) {
    metadata::CreatePartitions growth;
    growth.topics.push_back({.name = "idle", .count = 24});
    (void)co_await control::change(*controller, std::move(growth));
}

TEST_CASE("a node that was unreachable during a validation stamps new partitions above it") {
    DdlCluster cluster;
    node::Core& controller = cluster.core(cluster.controller());
    sim::World& world = cluster.nodes.world;
    REQUIRE(sim::run_task(world, controller.ports, create_idle_log(&controller), seconds(60)));
    world.run_for(seconds(2));
    const HybridTime ahead = controller.shard.hybrid_clock().stamp() + seconds(30).ns;
    controller.shard.hybrid_clock().observe(ahead);
    REQUIRE(sim::run_task(world, controller.ports, widen_idle_log(&controller), seconds(60)));
    world.run_for(seconds(1));
    for (const std::int32_t node : {1, 2, 3}) {
        for (node::Core* const core : cluster.nodes.program(node).node->cores()) {
            CHECK(core->shard.hybrid_clock().last() >= ahead);
        }
    }
}

port::Task<void> catch_up_at(node::Core* core, HybridTime time) {
    CHECK(co_await control::catch_up_until(core, time, core->ports.clock.now() + seconds(5)));
}

TEST_CASE("a controller's successor stamps new partitions above a validation that it has missed") {
    DdlCluster cluster;
    sim::World& world = cluster.nodes.world;
    const std::int32_t first = cluster.controller();
    node::Core& old = cluster.core(first);
    REQUIRE(sim::run_task(world, old.ports, create_idle_log(&old), seconds(60)));
    world.run_for(seconds(2));
    const HybridTime ahead = old.shard.hybrid_clock().stamp() + seconds(600).ns;
    REQUIRE(sim::run_task(world, old.ports, catch_up_at(&old, ahead), seconds(60)));
    cluster.crash(first);
    world.run_for(seconds(20));
    node::Core& next = cluster.core(cluster.core(first % 3 + 1).shared.controller->leader()->value);
    REQUIRE(sim::run_task(world, next.ports, widen_idle_log(&next), seconds(60)));
    CHECK(next.view->state().topic("idle")->partitions.size() == 24);
    CHECK(next.shard.hybrid_clock().last() > ahead);
}

/// Replaces all settings of "t".
port::Task<void> set_only_setting(ddl_nodes::Wire* wire, std::string name, std::string value,
                                  protocol::ErrorCode expected = protocol::ErrorCode::kNone) {
    protocol::AlterConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = ddl_nodes::kTopicResource;
    resource.resource_name = "t";
    resource.configs.push_back({.name = std::move(name), .value = std::move(value)});
    const auto reply = co_await call(*wire, 1, std::move(request));
    CHECK(reply.message.responses.at(0).error_code == expected);
}

TEST_CASE("AlterConfigs changes a definition after every snapshot that any node has served") {
    DdlCluster cluster;
    const auto set = [&](std::string name, std::string value) {
        cluster.nodes.run(
            1, [&](ddl_nodes::Wire& wire) { return set_only_setting(&wire, name, value); });
    };
    auto& clock = cluster.core(cluster.controller() % 3 + 1).shard.hybrid_clock();
    const HybridTime read = clock.stamp() + seconds(30).ns;
    clock.observe(read);
    set("view", "SELECT 1");
    for (const std::int32_t node : {1, 2, 3}) CHECK(cluster.table(node).current.time > read);
    set("view", "SELECT 1");
    CHECK(cluster.table(1).current.version == 1);
    set("retention.ms", "100000");
    CHECK(cluster.table(1).current.version == 2);
    CHECK(cluster.state(1).topic("t")->configs == metadata::ConfigMap{{"retention.ms", "100000"}});
    cluster.nodes.run(1, [](ddl_nodes::Wire& wire) {
        return set_only_setting(&wire, "schema", "(", protocol::ErrorCode::kInvalidConfig);
    });
    const DdlWrite& ddl = cluster.migrate("next");
    REQUIRE(cluster.await_pending(cluster.controller(), true));
    set("view", "SELECT 2");
    CHECK(cluster.finish(ddl) == "done");
    CHECK(cluster.table(1).current.version == 4);
    // These nodes have no engine, which alone can check a change of columns.
    set("schema", "n INT");
    cluster.nodes.run(1, [](ddl_nodes::Wire& wire) {
        return set_only_setting(&wire, "schema", "m INT", protocol::ErrorCode::kInvalidConfig);
    });
}

port::Task<void> set_ddl_quota(ddl_nodes::Wire* wire) {
    protocol::AlterClientQuotasRequest request;
    auto& entry = request.entries.emplace_back();
    entry.entity.push_back({.entity_type = "client-id", .entity_name = std::string(kClientId)});
    entry.ops.push_back({.key = "producer_byte_rate", .value = 1e9});
    const auto reply = co_await call(*wire, 1, std::move(request));
    CHECK(reply.message.entries.at(0).error_code == protocol::ErrorCode::kNone);
}

TEST_CASE("no write lands under the old definition after a prepare, with or without a quota") {
    DdlCluster cluster;
    for (const std::int64_t version : {0, 1}) {
        const DdlWrite& ddl = cluster.migrate("v" + std::to_string(version));
        REQUIRE(cluster.nodes.world.run_until(
            [&] {
                return std::ranges::all_of(std::vector{1, 2, 3}, [&](std::int32_t node) {
                    return cluster.table(node).is_pending();
                });
            },
            seconds(10)));
        // Their own nodes still have the version, so only the leaders can reject these writes.
        std::vector<const DdlWrite*> late;
        for (const std::int32_t partition : {0, 1, 2}) {
            late.push_back(&cluster.start(
                2, {.label = "late", .version = version, .partitions = {partition}}));
        }
        late.push_back(&cluster.start(3, {.label = "late", .version = version}));
        for (const DdlWrite* const write : late) CHECK(cluster.finish(*write) == "40001");
        CHECK(cluster.finish(ddl) == "done");
        CHECK(cluster.finish(cluster.start(2, {.label = "new", .version = version + 1})) == "done");
        cluster.nodes.run(1, [](ddl_nodes::Wire& wire) { return set_ddl_quota(&wire); });
        cluster.nodes.world.run_for(seconds(1));
    }
    CHECK(cluster.count("late") == 0);
}

using EngineChange = ipc::WriteRecords::CatalogChangeData;

port::Task<void> run_ddl_plan(DdlProcess* process, access::Caller caller, EngineChange change,
                              std::string* outcome) {
    NodeLog log(process->core, process->access, Privileges(process->core, std::move(caller)));
    DdlCalls calls(log, process->access);
    ipc::WriteRecords request;
    request.changes.push_back(std::move(change));
    const AccessCalls roles(log, process->access);
    const auto plan = co_await calls.plan(&request, &roles);
    *outcome = plan ? "done" : plan.error().sqlstate;
    co_await log.close();
}

/// Returns "done" if the node accepts the change from an engine, and otherwise the SQLSTATE.
std::string plan_ddl(DdlCluster& cluster, EngineChange change,
                     access::Caller caller = {.is_owner = true}) {
    std::string outcome;
    cluster.run(run_ddl_plan(cluster.processes.at(1).get(), std::move(caller), std::move(change),
                             &outcome));
    return outcome;
}

EngineChange empty_change_of(DdlCluster& cluster, const std::string& table) {
    EngineChange change;
    change.name = table;
    change.id = node::id_text(cluster.state(1).topic(table)->id);
    change.version = cluster.state(1).topic(table)->catalog.current.version;
    change.new_name.reset();
    change.owner.reset();
    return change;
}

TEST_CASE("an error shows the name of a table in place of its reserved name") {
    DdlCluster cluster(1);
    node::Core& core = cluster.core(1);
    const NodeLog log(core, cluster.processes.at(1)->access, Privileges(core, {.is_owner = true}));
    const std::string reserved = metadata::hidden_name(cluster.state(1).topic("t")->id);
    CHECK(log.with_table_names({.message = reserved + ", " + reserved}).message == "t, t");
}

TEST_CASE("an engine cannot truncate records that are not written yet") {
    DdlCluster cluster(1);
    EngineChange change = empty_change_of(cluster, "t");
    change.start_offsets = {1, 1, 1};
    CHECK(plan_ddl(cluster, change) == "done");
    change.start_offsets.back() = 1'000'000;
    CHECK(plan_ddl(cluster, change) == "40001");
}

TEST_CASE("an engine cannot rename a live view that its user does not own") {
    DdlCluster cluster(1);
    cluster.nodes.run(1, [](ddl_nodes::Wire& wire) {
        return create_replicated(
            wire, "v", 1,
            {{"live.query", "SELECT 1"}, {"model", "table"}, {"cleanup.policy", "compact"}});
    });
    cluster.nodes.run(1, [](ddl_nodes::Wire& wire) {
        return create_replicated(wire, "continuous", 1,
                                 {{"live.query", "SELECT 1"}, {"cleanup.policy", "compact"}});
    });
    for (const auto& [table, outcome] :
         {std::pair("t", "done"), {"v", "42501"}, {"continuous", "0A000"}}) {
        EngineChange change = empty_change_of(cluster, table);
        change.new_name = "renamed";
        CHECK(plan_ddl(cluster, change) == outcome);
    }
}

port::Task<void> give_table_to_staff(node::Core* core) {
    const metadata::TopicPtr table = core->view->state().topic("t");
    const Instant deadline = core->ports.clock.now() + seconds(30);
    metadata::Prepare gift{.id = control::random_id(*core), .topics = {}};
    gift.topics.push_back({table->id, table->catalog.current.version});
    gift.topics.back().owner = "Role:staff";
    CHECK(co_await control::prepare_change(core, gift, deadline));
    CHECK(co_await control::finish_change(core, {.id = gift.id, .commits = true}, deadline));
}

/// Creates the roles "staff", with the member "ann", and "other". All users get all ACLs on "t".
port::Task<void> create_staff(ddl_nodes::Wire* wire) {
    protocol::IncrementalAlterConfigsRequest roles;
    for (const char* const role : {"staff", "other"}) {
        auto& resource = roles.resources.emplace_back();
        resource.resource_type = static_cast<std::int8_t>(metadata::ConfigResource::kRole);
        resource.resource_name = role;
        resource.configs.push_back({.name = std::string(metadata::kMembersSetting), .value = ""});
    }
    (void)co_await call(*wire, 1, roles);
    roles.resources.pop_back();
    roles.resources[0].configs[0].config_operation = 2;
    roles.resources[0].configs[0].value = "User:ann";
    (void)co_await call(*wire, 1, std::move(roles));
    protocol::CreateAclsRequest acls;
    acls.creations.push_back(
        {.resource_type = static_cast<std::int8_t>(access::ResourceType::kTopic),
         .resource_name = "t",
         .principal = "User:*",
         .host = "*",
         .operation = static_cast<std::int8_t>(access::Operation::kAll),
         .permission_type = static_cast<std::int8_t>(access::Permission::kAllow)});
    (void)co_await call(*wire, 3, std::move(acls));
}

TEST_CASE("a role's members own its tables, and cannot give them to another role") {
    DdlCluster cluster(1);
    cluster.run(give_table_to_staff(&cluster.core(1)));
    cluster.nodes.run(1, [](ddl_nodes::Wire& wire) { return create_staff(&wire); });
    const auto set_owner = [&](const std::string& user, const std::string& owner) {
        EngineChange change = empty_change_of(cluster, "t");
        change.owner = owner;
        return plan_ddl(cluster, change, {.principal = {.name = user}});
    };
    CHECK(set_owner("ann", "User:ann") == "done");
    CHECK(set_owner("ann", "staff") == "done");
    CHECK(set_owner("ann", "other") == "42501");
    CHECK(set_owner("bob", "User:bob") == "42501");
}

port::Task<void> create_lone_table(ddl_nodes::Wire* wire) {
    protocol::CreateTopicsRequest request;
    request.topics.push_back({.name = "lone", .num_partitions = -1, .replication_factor = -1});
    request.topics.back().assignments.push_back({.partition_index = 0, .broker_ids = {3}});
    const auto reply = co_await call(*wire, 7, std::move(request));
    CHECK(reply.message.topics.at(0).error_code == protocol::ErrorCode::kNone);
}

port::Task<void> drop_lone_table(DdlProcess* process, DdlWrite* write) {
    const TopicId id = process->core.view->state().topic("lone")->id;
    ipc::WriteRecords message;
    message.is_commit = true;
    message.changes.emplace_back().id = node::id_text(id);
    if (write->read_end) {
        message.unchanged.push_back(
            {.name = "lone", .id = node::id_text(id), .ends = {*write->read_end}, .version = 0});
    }
    metadata::Prepare change;
    change.topics.push_back({.id = id, .visibility = metadata::Visibility::kDropped});
    TopicWriter& writer = process->writers.emplace_back(
        process->committer, CommitUser{{.is_owner = true}, write->is_interrupted});
    const auto done = co_await writer.write(&message, &change);
    co_await writer.close();
    write->outcome = done ? "done" : done.error().sqlstate;
}

TEST_CASE("DROP waits for the table's leaders only if the transaction has read the table") {
    for (const bool has_read : {false, true}) {
        DdlCluster cluster;
        cluster.nodes.run(1, [](ddl_nodes::Wire& wire) { return create_lone_table(&wire); });
        cluster.isolate(3, true);
        cluster.nodes.world.run_for(seconds(10));
        DdlWrite& drop = cluster.writes.emplace_back();
        if (has_read) drop.read_end = 0;
        cluster.core(1).ports.spawn.spawn(drop_lone_table(cluster.processes.at(1).get(), &drop));
        CHECK(cluster.await_pending(1, true) == !has_read);
        cluster.isolate(3, !has_read);
        CHECK(cluster.finish(drop) == "done");
    }
}

port::Task<void> create_and_delete(node::Core* core, std::vector<std::string> names) {
    metadata::CreateTopics creation;
    metadata::DeleteTopics deletion;
    for (const std::string& name : names) {
        creation.topics.push_back({.name = name, .partition_count = 1});
        deletion.topics.push_back({.name = name});
    }
    (void)co_await control::change(*core, std::move(creation));
    for (const auto& one : co_await control::change(*core, std::move(deletion))) {
        CHECK(one.rejection.message == "");
    }
}

TEST_CASE("the names of deleted topics are remembered, within a limit") {
    DdlCluster cluster(1);
    const auto since = [&](std::string_view name) {
        return metadata::name_known_since(cluster.state(1), name);
    };
    const HybridTime before = cluster.core(1).shard.hybrid_clock().stamp();
    cluster.run(create_and_delete(&cluster.core(1), {"gone"}));
    const HybridTime deleted = since("gone");
    CHECK(deleted > before);
    CHECK(since("other") == HybridTime{});
    std::vector<std::string> names;
    for (int i = 0; i < 70; ++i) names.push_back(std::string(200, 'x') + std::to_string(i));
    cluster.run(create_and_delete(&cluster.core(1), names));
    const metadata::ConfigMap& stored = cluster.state(1).broker_configs(metadata::kFormerNamesNode);
    CHECK(stored.size() < names.size());
    CHECK_FALSE(stored.contains("gone"));
    CHECK(since("gone") >= deleted);
    for (const std::string& name : names) CHECK(since(name) > deleted);
}

TEST_CASE("a node that has missed DDL accepts no old write when it becomes the leader") {
    for (std::uint64_t seed = 1; seed <= 8; ++seed) {
        DdlCluster cluster(3, seed);
        for (const std::int32_t i : {0, 1, 2}) {
            REQUIRE(cluster.finish(cluster.start(3, {.label = "early", .partitions = {i}})) ==
                    "done");
        }
        cluster.isolate(3, true);
        cluster.nodes.world.run_for(seconds(4));
        REQUIRE(cluster.finish(cluster.migrate("missed", {})) == "done");
        REQUIRE(cluster.table(3).current.version == 0);
        std::vector<const DdlWrite*> late;
        for (const std::int32_t i : {0, 1, 2})
            late.push_back(&cluster.start(3, {.label = "late", .partitions = {i}}));
        cluster.crash(1);
        cluster.isolate(3, false);
        for (const DdlWrite* const write : late) CHECK(cluster.finish(*write) != "done");
        cluster.nodes.world.run_for(seconds(3));
        CHECK(cluster.count("late", 2) == 0);
        CHECK(cluster.finish(cluster.start(3, {.label = "new", .version = 1})) == "done");
    }
}

port::Task<void> read_across_swap(DdlProcess* process, std::int32_t partition) {
    node::Core& core = process->core;
    const metadata::TopicPtr table = core.view->state().topic("t");
    const metadata::TopicPtr other = core.view->state().topic("other");
    InternalClient client(core, process->access, {.is_owner = true},
                          std::make_shared<std::atomic<bool>>(false));
    RangeReader reader(client, {"t", table->id, partition, 0, 1});
    const Instant deadline = core.ports.clock.now() + seconds(30);
    metadata::Prepare swap{.id = control::random_id(core), .topics = {}};
    swap.topics.push_back({table->id, table->catalog.current.version});
    swap.topics.push_back({other->id, other->catalog.current.version});
    swap.topics.front().name = "other";
    swap.topics.back().name = "t";
    CHECK(co_await control::prepare_change(&core, swap, deadline));
    CHECK(co_await control::finish_change(&core, {.id = swap.id, .commits = true}, deadline));
    const auto piece = co_await reader.next();
    CHECK((piece && as_text(piece->batches.at(0).view()).contains("first")));
    co_await reader.close();
    co_await client.close();
}

TEST_CASE("a read follows its table, although another has taken its name") {
    // One of the partitions has a remote leader.
    for (const std::int32_t partition : {0, 1}) {
        DdlCluster cluster;
        REQUIRE(cluster.finish(cluster.migrate("other")) == "done");
        cluster.run(read_across_swap(cluster.processes.at(1).get(), partition));
    }
}

TEST_CASE("a write that needs an unavailable controller can be cancelled, and fails in time") {
    DdlCluster cluster;
    cluster.isolate(2, true);
    cluster.core(2).producer_ids = {};
    const DdlWrite& cancelled = cluster.start(2, {.label = "cancelled", .partitions = {0}});
    const DdlWrite& failed = cluster.start(2, {.label = "failed", .partitions = {0}});
    const DdlWrite& large = cluster.start(2, {.label = "large"});
    cluster.nodes.world.run_for(seconds(1));
    *cancelled.is_interrupted = true;
    CHECK(cluster.finish(cancelled, milliseconds(200)) == "57014");
    CHECK(cluster.finish(failed, seconds(31)) == "57P03");
    CHECK(cluster.finish(large, seconds(1)) == "57P03");
    cluster.isolate(2, false);
    CHECK(cluster.finish(cluster.start(2, {.label = "later"})) == "done");
}

}  // namespace
}  // namespace dlog::supervisor
