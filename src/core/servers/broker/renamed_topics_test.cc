/// Tests what renaming, dropping and truncating a topic mean for the node and for Kafka's clients.
#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

#include "broker/testing_nodes.h"
#include "broker/testing_transactions.h"
#include "control/catalog_calls.h"
#include "coordination/runtime/group_topics.h"
#include "daemon/built_features.h"
#include "metadata/catalog/hidden_names.h"
#include "metadata/catalog/history.h"
#include "node/core.h"
#include "partition/commit_times.h"
#include "protocol/copy_client.h"
#include "protocol/dropped_topics.h"
#include "protocol/messages/add_partitions_to_txn.h"
#include "protocol/messages/alter_copies.h"
#include "protocol/messages/append_copy.h"
#include "protocol/messages/create_acls.h"
#include "protocol/messages/describe_log_dirs.h"
#include "protocol/messages/forget_keys.h"
#include "protocol/messages/incremental_alter_configs.h"
#include "protocol/messages/list_config_resources.h"
#include "protocol/messages/list_offsets.h"
#include "protocol/messages/list_ranges.h"
#include "protocol/messages/offset_commit.h"
#include "protocol/messages/offset_fetch.h"
#include "protocol/messages/prove_record.h"

namespace dlog::broker::testing {
namespace {

using metadata::TopicChange;
using metadata::Visibility;
using Values = std::vector<std::string>;

constexpr std::int8_t kCutLevel = 100;

node::Core& first_core_of(sim::Host& host) {
    return *static_cast<NodeProgram*>(host.program())->node->cores().front();
}

TopicId id_on(sim::Host& host, std::string_view name) {
    const node::TopicView* const topic = first_core_of(host).view->find(name);
    REQUIRE(topic != nullptr);
    return topic->topic->id;
}

Task<void> commit_ddl(node::Core* core, std::vector<TopicChange> changes, bool* is_done) {
    for (TopicChange& change : changes) {
        change.expected_version = core->view->find(change.id)->topic->catalog.current.version;
    }
    const Instant deadline = core->ports.clock.now() + seconds(30);
    const metadata::ChangeId id = control::random_id(*core);
    metadata::Prepare prepare{.id = id, .topics = std::move(changes)};
    CHECK(co_await control::prepare_change(core, std::move(prepare), deadline));
    CHECK(co_await control::finish_change(core, {.id = id, .commits = true}, deadline));
    *is_done = true;
}

void run_ddl(sim::World& world, sim::Host& host, std::vector<TopicChange> changes) {
    bool is_done = false;
    host.ports().spawn.spawn(commit_ddl(&first_core_of(host), std::move(changes), &is_done));
    REQUIRE(world.run_until([&] { return is_done; }, seconds(60)));
}

/// Creates a topic with one record.
TopicId fill_topic(Cluster& cluster, const std::string& name, const std::string& value) {
    cluster.run([&](Wire& wire) { return create_topic(wire, name, 1); });
    cluster.run([&](Wire& wire) { return append_values(wire, name, {value}); });
    return id_on(cluster.host, name);
}

/// Returns the values that the request reads, or else the name of its error.
Task<void> fetch_outcome(Wire& wire, protocol::FetchRequest request, std::string& outcome) {
    const std::int16_t version = request.topics.at(0).topic.empty() ? 13 : 12;
    const auto reply = co_await call(wire, version, std::move(request));
    const auto& data = reply.message.responses.at(0).partitions.at(0);
    outcome = data.error_code == ErrorCode::kNone ? "" : protocol::error_code_name(data.error_code);
    for (const std::string& value : values_in(data.records.view())) outcome += value;
}

std::string fetched_from(Cluster& cluster, const std::string& name, std::int64_t offset = 0,
                         std::int8_t isolation = 0) {
    auto request = fetch_request(name, 0, offset);
    request.isolation_level = isolation;
    std::string outcome;
    cluster.run([&](Wire& wire) { return fetch_outcome(wire, request, outcome); });
    return outcome;
}

template <class Request>
Task<void> store_response(Wire& wire, std::int16_t version, Request request,
                          typename Request::Response* response) {
    *response = (co_await call(wire, version, std::move(request))).message;
}

template <class Request>
typename Request::Response response_to(Cluster& cluster, std::int16_t version, Request request) {
    typename Request::Response response;
    cluster.run([&](Wire& wire) { return store_response(wire, version, request, &response); });
    return response;
}

TEST_CASE("renamed topics keep their records and directories, also if they swap names") {
    for (const Ending ending : kEndings) {
        Cluster cluster;
        const TopicId first = fill_topic(cluster, "a", "1");
        const TopicId second = fill_topic(cluster, "b", "2");
        run_ddl(cluster.world, cluster.host,
                {{.id = first, .name = "b"}, {.id = second, .name = "a"}});
        CHECK(fetched_from(cluster, "a") == "2");
        run_ddl(cluster.world, cluster.host, {{.id = first, .name = "c"}});
        cluster.restart(ending);
        CHECK(fetched_from(cluster, "a") == "2");
        CHECK(fetched_from(cluster, "b") == "UNKNOWN_TOPIC_OR_PARTITION");
        CHECK(fetched_from(cluster, "c") == "1");
        protocol::DescribeLogDirsRequest all;
        all.topics.reset();
        CHECK(response_to(cluster, 4, all).results.at(0).topics.back().name == "c");
        run_ddl(cluster.world, cluster.host, {{.id = first, .visibility = Visibility::kDeleted}});
        cluster.world.run_for(seconds(1));
        CHECK(cluster.host.disk().image.files_under("data/topics/a").empty());
    }
}

TEST_CASE("a follower that was down during a rename keeps its replica, and can lead") {
    Nodes nodes(3, 1, {});
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) { return create_replicated(wire, "t", 1); });
    const std::int32_t leader = leader_of(nodes, 1, "t");
    const std::int32_t follower = leader % 3 + 1;
    nodes.run(leader, [](Wire& wire) { return append_values(wire, "t", {"1"}); });
    nodes.world.crash(nodes.host(follower));
    run_ddl(nodes.world, nodes.host(leader), {{.id = id_on(nodes.host(leader), "t"), .name = "u"}});
    nodes.world.restart(nodes.host(follower));
    nodes.wait_for_all();
    nodes.kill_and_restart(follower);
    nodes.world.kill(nodes.host(leader));
    nodes.world.run_for(seconds(5));
    Values values;
    nodes.run(leader_of(nodes, follower, "u"),
              [&](Wire& wire) { return read_values(wire, "u", values); });
    CHECK(values == Values{"1"});
    CHECK(nodes.host(follower).disk().image.files_under("data/topics/u").empty());
}

Task<void> begin_writing(Wire& wire, Identity& producer) {
    co_await create_topic(wire, "t", 1);
    std::int32_t node = -1;
    co_await find_coordinator(wire, "id", node);
    CHECK(co_await init(wire, "id", producer) == ErrorCode::kNone);
    const Buffer batch = batch_of({"old"}, {.producer_id = ProducerId(producer.id),
                                            .producer_epoch = ProducerEpoch(producer.epoch),
                                            .base_sequence = 0,
                                            .is_transactional = true});
    auto request = produce_request("t", 0, batch);
    request.transactional_id = "id";
    const auto reply = co_await call(wire, 12, std::move(request));
    CHECK(reply.message.responses.at(0).partition_responses.at(0).error_code == ErrorCode::kNone);
}

Task<void> commit_and_read(Wire& wire, Identity& producer, std::string& values) {
    while (is_passing(co_await end(wire, "id", producer, true))) {
        co_await port::sleep_for(wire.ports.clock, kPause);
    }
    co_await port::sleep_for(wire.ports.clock, seconds(1));
    co_await read_committed(wire, "u", 0, values);
}

TEST_CASE("a marker follows its renamed topic, and not the name, also after a restart") {
    Cluster cluster;
    Identity producer;
    cluster.run([&](Wire& wire) { return begin_writing(wire, producer); });
    run_ddl(cluster.world, cluster.host, {{.id = id_on(cluster.host, "t"), .name = "u"}});
    (void)fill_topic(cluster, "t", "new");
    cluster.restart(Ending::kPowerLoss);
    std::string values;
    cluster.run([&](Wire& wire) { return commit_and_read(wire, producer, values); });
    CHECK(values == "old ");
    CHECK(fetched_from(cluster, "t", 2) == "OFFSET_OUT_OF_RANGE");
}

TEST_CASE("a dropped topic is gone for Kafka's clients, and is readable as a cut") {
    Cluster cluster;
    const TopicId id = fill_topic(cluster, "t", "1");
    const std::string reserved = metadata::hidden_name(id);
    // Table files read a visible topic by this name.
    CHECK(fetched_from(cluster, reserved) == "1");
    run_ddl(cluster.world, cluster.host, {{.id = id, .visibility = Visibility::kDropped}});

    MetadataRequest all;
    all.topics.reset();
    for (const auto& topic : response_to(cluster, 12, all).topics) CHECK(topic.topic_id != id);
    CHECK(fetched_from(cluster, reserved) == "UNKNOWN_TOPIC_OR_PARTITION");
    CHECK(fetched_from(cluster, reserved, 0, kCutLevel) == "1");
    const Buffer batch = batch_of({"2"});
    auto write = produce_request(reserved, 0, batch);
    CHECK(response_to(cluster, 12, write).responses.at(0).partition_responses.at(0).error_code ==
          ErrorCode::kUnknownTopicOrPartition);
    write.topic_data.at(0).name.clear();
    write.topic_data.at(0).topic_id = id;
    CHECK(response_to(cluster, 13, write).responses.at(0).partition_responses.at(0).error_code ==
          ErrorCode::kUnknownTopicId);
    protocol::ListConfigResourcesRequest list;
    list.resource_types = {protocol::kDroppedTopicResource};
    CHECK(response_to(cluster, 1, list).config_resources.at(0).last_name == "t");

    run_ddl(cluster.world, cluster.host, {{.id = id}});
    CHECK(fetched_from(cluster, "t") == "1");
}

TEST_CASE("a waiting fetch by topic id gets no records that arrive after a DROP") {
    Cluster cluster;
    const TopicId id = fill_topic(cluster, "t", "1");
    auto request = fetch_request("", 0, 1);
    request.topics.at(0).topic_id = id;
    request.max_wait_ms = 5'000;
    std::string outcome;
    bool is_done = false;
    const Script wait = [&](Wire& wire) { return fetch_outcome(wire, request, outcome); };
    cluster.client.ports().spawn.spawn(Cluster::run_script(cluster.client.ports(), wait, is_done));
    cluster.world.run_for(milliseconds(100));
    run_ddl(cluster.world, cluster.host, {{.id = id, .visibility = Visibility::kDropped}});
    REQUIRE(cluster.world.run_until([&] { return is_done; }, seconds(60)));
    CHECK(outcome == "UNKNOWN_TOPIC_ID");
}

/// Creates an encrypted topic, in which the keys "ann" and "bob" have their names as values.
TopicId fill_encrypted(Cluster& cluster, const std::string& name) {
    cluster.run(
        [&](Wire& wire) { return create_topic(wire, name, 1, {{"encryption", "per-key"}}); });
    record::BatchBuilder builder({});
    for (const std::string_view key : {"ann", "bob"}) {
        builder.append(Timestamp{1'000}, as_bytes(key), as_bytes(key));
    }
    const Buffer batch = builder.build().value();
    (void)response_to(cluster, 9, produce_request(name, 0, batch));
    return id_on(cluster.host, name);
}

/// Returns the error message, which is empty on success.
std::string forget_in_t(Cluster& cluster, std::string_view key) {
    const protocol::ForgetKeysRequest forget{
        .topic = "t", .keys = {{.key = as_bytes(key)}}, .timeout_ms = 5'000};
    const auto response = response_to(cluster, 0, forget);
    return response.error_code == ErrorCode::kNone ? "" : response.error_message.value_or("?");
}

/// The first ACLs take all other privileges from the test's client.
void allow_only(Cluster& cluster, std::vector<std::pair<std::string, access::Operation>> grants) {
    protocol::CreateAclsRequest request;
    for (const auto& [topic, operation] : grants) {
        request.creations.push_back(
            {.resource_type = static_cast<std::int8_t>(access::ResourceType::kTopic),
             .resource_name = topic,
             .principal = "User:ANONYMOUS",
             .host = "*",
             .operation = static_cast<std::int8_t>(operation),
             .permission_type = static_cast<std::int8_t>(access::Permission::kAllow)});
    }
    CHECK(response_to(cluster, 3, request).results.at(0).error_code == ErrorCode::kNone);
}

TEST_CASE("forget reaches a topic that was renamed and dropped, which keeps its other keys" *
          doctest::skip(!daemon::built::proofs)) {
    Cluster cluster;
    const TopicId id = fill_encrypted(cluster, "t");
    run_ddl(cluster.world, cluster.host, {{.id = id, .name = "old"}});
    SUBCASE("at once") {}
    SUBCASE("after the definition with that name has left the history") {
        for (std::size_t i = 0; i < metadata::kHistoryVersionsMax; ++i)
            run_ddl(cluster.world, cluster.host, {{.id = id}});
    }
    run_ddl(cluster.world, cluster.host, {{.id = id, .visibility = Visibility::kDropped}});
    CHECK(forget_in_t(cluster, "ann") == "");
    run_ddl(cluster.world, cluster.host, {{.id = id}});
    CHECK(fetched_from(cluster, "old") == "bob");
}

TEST_CASE("forget reports a dropped topic that is not encrypted, or belongs to another user" *
          doctest::skip(!daemon::built::proofs)) {
    for (const bool is_foreign : {false, true}) {
        Cluster cluster;
        const TopicId id =
            is_foreign ? fill_encrypted(cluster, "t") : fill_topic(cluster, "t", "1");
        run_ddl(cluster.world, cluster.host, {{.id = id, .visibility = Visibility::kDropped}});
        (void)fill_encrypted(cluster, "t");
        if (is_foreign) allow_only(cluster, {{"t", access::Operation::kAll}});
        CHECK(forget_in_t(cluster, "ann").contains(is_foreign ? "Another user" : "not encrypted"));
        CHECK(fetched_from(cluster, "t") == "bob");
        run_ddl(cluster.world, cluster.host,
                {{.id = id}, {.id = id_on(cluster.host, "t"), .visibility = Visibility::kDeleted}});
        CHECK(fetched_from(cluster, "t") == (is_foreign ? "annbob" : "1"));
    }
}

TEST_CASE("AlterCopies neither moves records under other ACLs nor gives a topic away") {
    using enum access::Operation;
    Cluster cluster;
    cluster.run(
        [](Wire& wire) { return create_topic(wire, "secret", 1, {{"mirror.source", "x"}}); });
    cluster.run([](Wire& wire) { return create_topic(wire, "mine", 1, {{"mirror.source", "x"}}); });
    allow_only(cluster, {{"secret", kAlterConfigs},
                         {"secret", kDelete},
                         {"mine", kAll},
                         {"loot", kAll},
                         {"inbox", kCreate}});
    const auto alter = [&](const std::string& from, const std::string& to) {
        protocol::AlterCopiesRequest request;
        request.timeout_ms = 5'000;
        request.changes.push_back({.topic_id = id_on(cluster.host, from),
                                   .source = "x",
                                   .is_visible = true,
                                   .name = to,
                                   .owner = "User:eve",
                                   .settings = std::nullopt});
        return response_to(cluster, 0, request).error_code;
    };
    CHECK(alter("secret", "loot") == ErrorCode::kTopicAuthorizationFailed);
    CHECK(alter("mine", "inbox") == ErrorCode::kTopicAuthorizationFailed);
    CHECK(alter("mine", "loot") == ErrorCode::kNone);
    CHECK(first_core_of(cluster.host).view->state().topic("loot")->catalog.current.owner == "");
}

Task<void> misuse_address(Wire& wire, std::string address) {
    wire.client_id = protocol::kCopyClientId;
    protocol::AddPartitionsToTxnRequest add;
    add.v3_and_below_transactional_id = "id";
    add.v3_and_below_topics.push_back({.name = address, .partitions = {0}});
    const auto added = (co_await call(wire, 3, std::move(add))).message;
    CHECK(
        added.results_by_topic_v3_and_below.at(0).results_by_partition.at(0).partition_error_code ==
        ErrorCode::kUnknownTopicOrPartition);
    MetadataRequest describe;
    describe.topics.emplace().emplace_back().name = address;
    describe.topics->emplace_back().name = "D" + address.substr(1);
    const auto described = (co_await call(wire, 12, std::move(describe))).message;
    CHECK(std::ranges::count_if(described.topics,
                                [](const auto& one) { return !one.partitions.empty(); }) == 1);
}

TEST_CASE("a topic's address has one spelling, and does not work in AddPartitionsToTxn") {
    Cluster cluster;
    const std::string address = metadata::hidden_name(fill_topic(cluster, "t", "1"));
    cluster.run([&](Wire& wire) { return misuse_address(wire, address); });
}

/// Opens one transaction for each offset in [from, to).
ErrorCode copy_open_transactions(Cluster& cluster, std::int64_t from, std::int64_t to) {
    std::string batches;
    for (std::int64_t i = from; i < to; ++i) {
        const Buffer batch = batch_of({"x"}, {.base_offset = Offset(i),
                                              .producer_id = ProducerId(1'000 + i),
                                              .producer_epoch = ProducerEpoch(0),
                                              .base_sequence = 0,
                                              .is_transactional = true});
        batches += as_text(batch.view());
    }
    protocol::AppendCopyRequest request;
    request.timeout_ms = 30'000;
    request.topics.push_back({.name = "t", .source = "x"});
    request.topics[0].partitions = {{.from = from, .to = to, .records = as_bytes(batches)}};
    return response_to(cluster, 0, request).topics.at(0).partitions.at(0).error_code;
}

Task<void> open_one_more(Wire& wire) {
    protocol::IncrementalAlterConfigsRequest promote;
    promote.resources.push_back({.resource_type = 2,
                                 .resource_name = "t",
                                 .configs = {{.name = "mirror.source", .config_operation = 1}}});
    (void)co_await call(wire, 1, std::move(promote));
    std::int32_t node = -1;
    co_await find_coordinator(wire, "id", node);
    Identity producer;
    CHECK(co_await init(wire, "id", producer) == ErrorCode::kNone);
    const Buffer batch = batch_of({"x"}, {.producer_id = ProducerId(producer.id),
                                          .producer_epoch = ProducerEpoch(producer.epoch),
                                          .base_sequence = 0,
                                          .is_transactional = true});
    auto request = produce_request("t", 0, batch);
    request.transactional_id = "id";
    const auto reply = co_await call(wire, 12, std::move(request));
    const auto& result = reply.message.responses.at(0).partition_responses.at(0);
    CHECK(result.error_message.value_or("").contains("too many open transactions"));
    co_await append_values(wire, "t", {"plain"});
}

TEST_CASE("a partition limits its open transactions, from copies and from producers") {
    constexpr auto kMax = static_cast<std::int64_t>(partition::kOpenTransactionsMax);
    Cluster cluster;
    cluster.run([](Wire& wire) { return create_topic(wire, "t", 1, {{"mirror.source", "x"}}); });
    CHECK(copy_open_transactions(cluster, 0, kMax) == ErrorCode::kNone);
    CHECK(copy_open_transactions(cluster, kMax, kMax + 1) == ErrorCode::kInvalidRecord);
    cluster.run(open_one_more);
}

TEST_CASE("a truncated record has no receipt" * doctest::skip(!daemon::built::proofs)) {
    Cluster cluster;
    cluster.run([](Wire& wire) { return create_topic(wire, "t", 1, {{"verification", "true"}}); });
    cluster.run([](Wire& wire) { return append_values(wire, "t", {"1", "2"}); });
    run_ddl(cluster.world, cluster.host,
            {{.id = id_on(cluster.host, "t"), .start_offsets = {Offset(1)}}});
    protocol::ProveRecordRequest prove{.topic = "t", .offset = 0, .timeout_ms = 5'000};
    CHECK(response_to(cluster, 0, prove).error_message.value_or("").contains("deleted"));
    prove.offset = 1;
    CHECK(response_to(cluster, 0, prove).error_code == ErrorCode::kNone);
}

TEST_CASE("a group coordinator can tell that it has missed a rename") {
    Cluster cluster;
    const TopicId id = fill_topic(cluster, "t", "1");
    const auto look = [&] {
        coordination::Topics::Topic topic;
        CHECK(coordinators::SnapshotTopics(*first_core_of(cluster.host).view).find(id, topic));
        return std::pair(topic.version, topic.named_version);
    };
    run_ddl(cluster.world, cluster.host, {{.id = id}});
    CHECK(look() == std::pair<std::int64_t, std::int64_t>(1, 0));
    run_ddl(cluster.world, cluster.host, {{.id = id, .name = "u"}});
    run_ddl(cluster.world, cluster.host, {{.id = id, .name = "t"}});
    run_ddl(cluster.world, cluster.host, {{.id = id}});
    CHECK(look() == std::pair<std::int64_t, std::int64_t>(4, 3));
}

TEST_CASE("a rename deletes the committed offsets of the old name") {
    Cluster cluster;
    const TopicId id = fill_topic(cluster, "t", "1");
    protocol::FindCoordinatorRequest find;
    find.coordinator_keys = {"g"};
    (void)response_to(cluster, 4, find);
    cluster.world.run_for(seconds(2));
    protocol::OffsetCommitRequest commit;
    commit.group_id = "g";
    commit.topics.push_back(
        {.name = "t", .partitions = {{.partition_index = 0, .committed_offset = 1}}});
    CHECK(response_to(cluster, 8, commit).topics.at(0).partitions.at(0).error_code ==
          ErrorCode::kNone);
    run_ddl(cluster.world, cluster.host, {{.id = id, .name = "u"}});
    run_ddl(cluster.world, cluster.host, {{.id = id, .name = "t"}});
    protocol::OffsetFetchRequest fetch;
    fetch.group_id = "g";
    fetch.topics.reset();
    CHECK(response_to(cluster, 7, fetch).topics.empty());
}

std::int64_t offset_listed_for(Cluster& cluster, std::int64_t timestamp) {
    protocol::ListOffsetsRequest request;
    request.replica_id = -1;
    request.topics.push_back(
        {.name = "t", .partitions = {{.partition_index = 0, .timestamp = timestamp}}});
    return response_to(cluster, 7, request).topics.at(0).partitions.at(0).offset;
}

protocol::ListRangesResponse cut_of_t(Cluster& cluster, std::int64_t time) {
    protocol::ListRangesRequest request;
    request.wants_cuts = true;
    request.snapshot_time = time;
    request.timeout_ms = 5'000;
    request.topics.push_back({.name = "t", .partitions = {{.partition_index = 0}}});
    return response_to(cluster, 0, request);
}

TEST_CASE("TRUNCATE moves the log start, except for earlier cuts until the history expires") {
    Cluster cluster;
    cluster.run([](Wire& wire) {
        return create_topic(wire, "t", 1, {{"min.compaction.lag.ms", "1"}, {"retention.ms", "-1"}});
    });
    cluster.run([](Wire& wire) { return append_values(wire, "t", {"1"}); });
    const std::int64_t before = cut_of_t(cluster, 0).snapshot_time;
    run_ddl(cluster.world, cluster.host,
            {{.id = id_on(cluster.host, "t"), .start_offsets = {Offset(1)}}});
    cluster.run([](Wire& wire) { return append_values(wire, "t", {"2"}); });
    CHECK(cut_of_t(cluster, before).topics.at(0).partitions.at(0).first == 0);
    cluster.restart(Ending::kPowerLoss);

    CHECK(fetched_from(cluster, "t") == "OFFSET_OUT_OF_RANGE");
    CHECK(fetched_from(cluster, "t", 0, kCutLevel) == "12");
    CHECK(offset_listed_for(cluster, -2) == 1);
    CHECK(offset_listed_for(cluster, 0) == 1);
    const auto current = cut_of_t(cluster, 0).topics.at(0).partitions.at(0);
    CHECK((current.first == 1 && current.record_count == 1));
    // The power failure may have lost the timestamps around that cut.
    const auto earlier = cut_of_t(cluster, before);
    CHECK((earlier.error_code == ErrorCode::kSnapshotNotFound ||
           earlier.topics.at(0).partitions.at(0).first == 0));

    cluster.world.run_for(seconds(400));
    CHECK(fetched_from(cluster, "t", 0, kCutLevel) == "OFFSET_OUT_OF_RANGE");
    CHECK(fetched_from(cluster, "t", 1) == "2");
}

Task<void> append_with_retries(Wire& wire, std::string value) {
    while ((co_await produce(wire, "t", 0, batch_of({value}))).error_code != ErrorCode::kNone) {
        co_await port::sleep_for(wire.ports.clock, kPause);
    }
}

TEST_CASE("TRUNCATE hides no new record of a log that ends before its start offset") {
    Cluster cluster;
    const TopicId id = fill_topic(cluster, "t", "1");
    // The log is as if an unclean recovery had removed the offsets 1 and 2.
    run_ddl(cluster.world, cluster.host, {{.id = id, .start_offsets = {Offset(3)}}});
    cluster.run([](Wire& wire) { return append_with_retries(wire, "2"); });
    CHECK(offset_listed_for(cluster, -2) == 1);
    CHECK(fetched_from(cluster, "t", 1) == "2");
}

TEST_CASE("dropped topics and truncated records are deleted when disk space is short") {
    Cluster cluster;
    const TopicId dropped = fill_topic(cluster, "d", "1");
    const TopicId truncated = fill_topic(cluster, "t", "1");
    run_ddl(cluster.world, cluster.host,
            {{.id = dropped, .visibility = Visibility::kDropped},
             {.id = truncated, .start_offsets = {Offset(1)}}});
    cluster.world.run_for(seconds(5));
    CHECK(!cluster.host.disk().image.files_under("data/topics/d").empty());
    CHECK(fetched_from(cluster, "t", 0, kCutLevel) == "1");

    sim::Image& image = cluster.host.disk().image;
    image.set_capacity_bytes(image.used_bytes());
    // The disk is checked every ten seconds.
    cluster.world.run_for(seconds(25));
    CHECK(cluster.host.disk().image.files_under("data/topics/d").empty());
    CHECK(fetched_from(cluster, "t", 0, kCutLevel) == "OFFSET_OUT_OF_RANGE");
}

}  // namespace
}  // namespace dlog::broker::testing
