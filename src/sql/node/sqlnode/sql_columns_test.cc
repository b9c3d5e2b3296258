// Tests the node's part in column files on the simulator: the engine that runs without sessions,
// the files of engines that do not run, copies, metrics and quotas.
#include <doctest/doctest.h>

#include <string>
#include <variant>
#include <vector>

#include "base/system_topics.h"
#include "client/ranges.h"
#include "daemon/built_features.h"
#include "iceberg/columnar/copy_request.h"
#include "iceberg/columnar/file_name.h"
#include "node/engine_directories.h"
#include "protocol/messages/alter_client_quotas.h"
#include "protocol/messages/create_acls.h"
#include "protocol/messages/delete_records.h"
#include "protocol/messages/delete_topics.h"
#include "protocol/messages/forget_keys.h"
#include "protocol/messages/incremental_alter_configs.h"
#include "record/builder.h"
#include "sqlnode/postgres/server.h"
#include "sqlnode/testing_engine.h"
#include "wire/ipc/messages/copies.h"

namespace dlog::supervisor::testing {
namespace {

using broker::testing::Wire;
using Names = std::vector<std::string>;
using Settings = std::vector<std::pair<std::string, std::string>>;

const std::string kDir = "data/sql-columns";
const std::string kOtherDir = "data/sql-engines/1234/sql-columns";

/// Does nothing: the test acts as the engine.
Task<void> stay_quiet(Engine* /*engine*/) {
    co_return;
}

/// A node configured as in the server. Unless the node is open, "ann" has no privileges.
struct ColumnNode : Node {
    explicit ColumnNode(Script first = stay_quiet, EngineRunner runner = {}, bool is_open = true)
        : Node(first, std::move(runner), config_of(is_open)) {
        run(serve());
    }
    static node::NodeConfig config_of(bool is_open) {
        node::NodeConfig config;
        config.access.is_open_without_rules = is_open;
        config.access.super_users = {access::Principal()};
        return config;
    }
    Task<void> serve() {
        postgres::Server server(*service, std::nullopt);
        co_await server.serve(cluster.program().node->cores()[0]);
        service->keep_topics();
    }
    void wait(std::int64_t count) { cluster.world.run_for(seconds(count)); }

    template <class Request>
    typename Request::Response call(std::int16_t version, Request request) {
        typename Request::Response response;
        cluster.run([&](Wire& wire) -> Task<void> {
            response = (co_await broker::testing::call(wire, version, request)).message;
        });
        return response;
    }
    /// Creates a topic with four records, and returns its id.
    std::string create(const std::string& name, const Settings& settings = {}) {
        cluster.run([&](Wire& wire) -> Task<void> {
            co_await broker::testing::create_topic(wire, name, 1, settings);
            (void)co_await broker::testing::produce(
                wire, name, 0, broker::testing::batch_of({"a", "b", "c", "d"}));
        });
        return id_of(name);
    }
    std::string id_of(std::string_view name) {
        const node::TopicView* const topic = cluster.program().node->cores()[0]->view->find(name);
        REQUIRE(topic != nullptr);
        return node::id_text(topic->topic->id);
    }
    void set(const std::string& name, const std::string& value) {
        protocol::IncrementalAlterConfigsRequest request;
        request.resources.push_back({.resource_type = 2, .resource_name = "t"});
        request.resources[0].configs.push_back({.name = name, .value = value});
        CHECK(call(1, request).responses.at(0).error_code == protocol::ErrorCode::kNone);
    }
    void let_ann_read() {
        protocol::CreateAclsRequest rule;
        rule.creations.push_back({.resource_type = 2,  // a topic
                                  .resource_name = "t",
                                  .resource_pattern_type = 3,  // literal
                                  .principal = "User:ann",
                                  .host = "*",
                                  .operation = 3,  // read
                                  .permission_type = 3});
        call(2, rule);
    }

    static Task<void> write(port::Disk* disk, std::string dir, Names names) {
        REQUIRE(co_await disk->make_directories(dir));
        for (const std::string& name : names) {
            const Buffer bytes = Buffer::copy_of(as_bytes("12345"));
            REQUIRE(co_await port::write_file(*disk, dir + "/" + name, bytes));
        }
    }
    /// Creates files as if an engine had written them and exited.
    void leave(const std::string& dir, Names names) {
        REQUIRE(ask() == "hello");
        run(write(&ports().disk, dir, std::move(names)));
        engine->die();
        wait(1);
    }
    static Task<void> list(port::Disk* disk, std::string dir, Names* names) {
        *names = (co_await disk->list(dir)).value_or(Names());
    }
    Names files(const std::string& dir = kDir) {
        Names names;
        run(list(&ports().disk, dir, &names));
        return names;
    }

    static Task<void> ask_log(Engine* engine, ipc::ToNode question, std::optional<FromNode>* told) {
        *told = co_await engine->call(std::move(question));
    }
    /// Sends a request from the latest engine, on behalf of a session or of none.
    FromNode ask_log(ipc::ToNode question, std::int64_t session = ipc::kMaintenanceSession) {
        std::optional<FromNode> told;
        engine->session = session;
        run(ask_log(engine.get(), std::move(question), &told));
        return std::move(told).value();
    }
};

std::string file_of(const std::string& topic_id, columnar::OffsetSpan offsets) {
    return columnar::FileName{.topic_id = topic_id, .offsets = offsets}.text();
}

ipc::ReadNext read_of(const std::string& topic, const std::string& id, std::int64_t cursor) {
    ipc::ReadNext question;
    question.cursor = cursor;
    question.topic = topic;
    question.topic_id = id;
    question.end = 4;
    return question;
}

template <class Message>
bool is(const FromNode& told) {
    return std::holds_alternative<Message>(told.message);
}

TEST_CASE("background reads take a snapshot only if they request one") {
    ColumnNode node;
    ipc::FindRanges request;
    request.topics = {"t"};
    request.ids = {node.create("t", {{"columns", "always"}})};
    node.wait(10);
    for (const bool needs_snapshot : {false, true}) {
        request.needs_snapshot = needs_snapshot;
        const FromNode response = node.ask_log(request);
        const auto& list = std::get<ipc::RangeList>(response.message);
        CHECK((list.snapshot_time > 0) == needs_snapshot);
        CHECK(list.topics.at(0).partitions.at(0).end == 4);
        CHECK(list.topics.at(0).partitions.at(0).has_commit_times);
    }
}

TEST_CASE("a request for ranges cannot repeat a topic") {
    ColumnNode node;
    const std::string id = node.create("t", {{"columns", "always"}});
    ipc::FindRanges request;
    request.topics = {"t", "t"};
    request.ids = {id, id};
    node.wait(10);
    CHECK(!is<ipc::RangeList>(node.ask_log(request)));
}

TEST_CASE("an engine runs without sessions as long as a topic always has column files") {
    ColumnNode node;
    node.create("t", {{"schema", "id BIGINT"}});
    node.wait(60);
    CHECK(node.starts == 0);
    SUBCASE("by its setting") {
        node.set("columns", "always");
    }
    SUBCASE("for clustering") {
        node.set("clustering.columns", "id");
    }
    node.wait(1000);
    CHECK(node.starts == 1);
    CHECK_FALSE(node.engine->is_dead);
    node.set("columns", "never");
    node.wait(400);
    CHECK(node.starts == 1);
    CHECK(node.engine->is_dead);
}

TEST_CASE("no engine starts for column files that cannot be") {
    ColumnNode node(stay_quiet, {.has_columns = false});
    node.create("t", {{"columns", "always"}});
    node.wait(60);
    CHECK(node.starts == 0);
}

TEST_CASE("an engine for column files that ends is started again, less and less often") {
    ColumnNode node([](Engine* engine) -> Task<void> { co_return engine->die(); });
    node.create("t", {{"columns", "always"}});
    node.wait(600);
    CHECK(node.starts >= 10);
    CHECK(node.starts <= 20);
    node.script = stay_quiet;
    node.wait(200);
    REQUIRE_FALSE(node.engine->is_dead);
    node.engine->die();
    node.wait(3);
    CHECK_FALSE(node.engine->is_dead);
}

TEST_CASE("an engine for column files makes room for a user with other rights, and comes back") {
    ColumnNode node(greet, {.engines_max = 1}, false);
    const std::string id = node.create("t", {{"columns", "always"}});
    node.wait(1);
    CHECK(node.ask() == "hello");
    CHECK_FALSE(node.privileges.empty());
    CHECK(is<ipc::Failed>(node.ask_log(read_of("t", id, 1))));
    node.wait(400);
    CHECK(node.starts == 3);
    CHECK(node.privileges.empty());
}

TEST_CASE("an engine for column files reads before any session, but not the audit") {
    ColumnNode node(stay_quiet, {}, false);
    const std::string id = node.create("t", {{"columns", "always"}});
    node.wait(1);
    CHECK(is<ipc::Batches>(node.ask_log(read_of("t", id, 1))));
    // The first ACL creates the audit topic.
    node.let_ann_read();
    const std::string audit(kAuditTopicName);
    for (const std::string& name : Names{audit, "t"}) {
        const FromNode told = node.ask_log(read_of(name, node.id_of(audit), 2));
        CHECK(std::get<ipc::Failed>(told.message).sqlstate == "42501");
    }
}

TEST_CASE("forget ends an engine that has read the encrypted topic under another name" *
          doctest::skip(!daemon::built::proofs)) {
    ColumnNode node;
    node.create("t", {{"columns", "always"}});
    node.cluster.run([](Wire& wire) {
        return broker::testing::create_topic(wire, "secret", 1, {{"encryption", "per-key"}});
    });
    record::BatchBuilder builder({});
    builder.append(Timestamp{1'000}, as_bytes("ann"), as_bytes("value"));
    const Buffer batch = builder.build().value();
    (void)node.call(9, broker::testing::produce_request("secret", 0, batch));
    node.wait(1);
    const std::shared_ptr<Engine> engine = node.engine;
    CHECK(is<ipc::Batches>(node.ask_log(read_of("t", node.id_of("secret"), 1))));
    node.wait(5);
    CHECK_FALSE(engine->is_dead);
    const protocol::ForgetKeysRequest forget{
        .topic = "secret", .keys = {{.key = as_bytes("ann")}}, .timeout_ms = 5'000};
    CHECK(node.call(0, forget).error_code == protocol::ErrorCode::kNone);
    node.wait(5);
    CHECK(engine->is_dead);
}

TEST_CASE("a cursor of the keeper does not begin anew when its user is replaced") {
    ColumnNode node(greet);
    const std::string id = node.create("t");
    CHECK(node.ask() == "hello");
    CHECK(is<ipc::Batches>(node.ask_log(read_of("t", id, 1))));
    node.set("columns", "always");
    CHECK(is<ipc::Failed>(node.ask_log(read_of("t", id, 1))));
    CHECK(is<ipc::Batches>(node.ask_log(read_of("t", id, 2))));
}

TEST_CASE("the files of an engine that does not run go with their records") {
    ColumnNode node(greet);
    const std::string id = node.create("t");
    const Names names{file_of(id, {0, 2}), file_of(id, {2, 4}), id + ".metadata.json"};
    for (const std::string& dir : {kDir, kOtherDir}) node.leave(dir, names);
    node.wait(100);
    CHECK(node.files() == names);
    Names left;
    SUBCASE("the topic is deleted") {
        protocol::DeleteTopicsRequest request;
        request.topic_names = {"t"};
        node.call(5, request);
    }
    SUBCASE("it may have no files") {
        node.set("columns", "never");
    }
    SUBCASE("it is compacted for a moment") {
        node.set("cleanup.policy", "compact");
        node.set("cleanup.policy", "delete");
    }
    SUBCASE("its log starts later") {
        protocol::DeleteRecordsRequest request;
        request.topics.push_back({.name = "t", .partitions = {{.offset = 1}}});
        node.call(2, request);
        node.wait(60);
        left = {names[1]};
    }
    SUBCASE("the disk is nearly full") {
        node.cluster.host.disk().set_capacity(1000);
    }
    node.wait(6);
    CHECK(node.files() == left);
    CHECK(node.files(kOtherDir) == left);
}

TEST_CASE("an engine that runs keeps its files, and learns that it has missed a compaction") {
    ColumnNode node(greet);
    const std::string id = node.create("t");
    CHECK(node.ask() == "hello");
    const Names names{file_of(id, {0, 4}), "unknown~"};
    node.run(ColumnNode::write(&node.ports().disk, kDir, names));
    node.set("cleanup.policy", "compact");
    node.wait(1);
    CHECK(node.files() == names);
    node.set("cleanup.policy", "delete");
    node.wait(1);
    const FromNode listed = node.ask_log(ipc::ListTopics());
    CHECK(std::get<ipc::TopicList>(listed.message).topics.back().cleanup_generation == 1);
    node.engine->die();
    node.wait(1);
    CHECK(node.files() == Names{names[0]});
}

TEST_CASE("a node tells a topic's column files without an engine") {
    ColumnNode node(greet);
    const std::string id = node.create("t");
    const std::string other = node.create("other");
    node.leave(kDir, {file_of(id, {0, 2}), id + ".metadata.json", file_of(other, {0, 4})});
    node.leave(kOtherDir, {file_of(id, {1, 3})});
    const int starts = node.starts;
    protocol::ListRangesRequest request;
    request.topics.push_back({.name = "t", .partitions = {{}}});
    CHECK(node.call(0, request).topics.at(0).partitions.at(0).column_files == 0);
    request.wants_columns = true;
    const client::RangeResponse answer = node.call(0, request).topics.at(0).partitions.at(0);
    CHECK(answer.column_files == 2);
    CHECK(answer.column_bytes == 10);
    CHECK(answer.column_offsets == 3);
    CHECK(node.starts == starts);
}

TEST_CASE("the counters of column files go on when an engine ends") {
    ColumnNode node([](Engine* engine) -> Task<void> {
        ipc::ColumnUsage usage;
        usage.file_count = 2;
        usage.made_rows = 7;
        co_await engine->send(usage);
    });
    node.create("t", {{"columns", "always"}});
    node.wait(1);
    node.engine->die();
    node.wait(5);
    const std::string metrics = node.cluster.metrics();
    CHECK(has(metrics, "\ndlog_sql_column_files 2\n"));
    CHECK(has(metrics, "\ndlog_sql_column_rows_made_total 14\n"));
}

TEST_CASE("bytes of column files wait for the user's quota, if there is one") {
    ColumnNode node(greet);
    const std::unique_ptr<Session> session = node.open();
    node.run(node.advance(session.get()));
    const std::int64_t number = node.engine->session;
    const auto is_metered = [&] {
        const FromNode told = node.ask_log(ipc::FindTopic(), number);
        return std::get<ipc::TopicList>(told.message).is_metered;
    };
    CHECK_FALSE(is_metered());
    protocol::AlterClientQuotasRequest quota;
    quota.entries.push_back({.entity = {{.entity_type = "user", .entity_name = "ann"}},
                             .ops = {{.key = "consumer_byte_rate", .value = 1000}}});
    node.call(1, quota);
    CHECK(is_metered());
    ipc::Charge charge;
    charge.bytes = 11'000;
    const Instant before = node.ports().clock.now();
    CHECK(is<ipc::Done>(node.ask_log(charge, number)));
    CHECK((node.ports().clock.now() - before).ms() / 1000 == 10);
    node.run(session->close());
}

/// An engine that claims to have every requested file.
Task<void> offer_copies(Engine* engine) {
    while (co_await engine->await<ipc::CopiesRequest>()) {
        ipc::TablePositionReply answer;
        answer.position = 4;
        protocol::Writer writer;
        REQUIRE(protocol::write_record(writer, std::variant<ipc::TablePositionReply>(answer)));
        const Buffer body = writer.take();
        co_await engine->send(ipc::Copies(), std::string(as_text(body.view())));
    }
}

TEST_CASE("an engine for other rights gets column files from the one for all, if it may read") {
    ColumnNode node(offer_copies, {.engines_max = 2}, false);
    const std::string id = node.create("t", {{"columns", "always"}});
    node.wait(1);
    ipc::FindCopy question;
    question.topic = "t";
    question.topic_id = id;
    question.version = columnar::CopyRequest().text();
    question.least = 1;
    // The node does not send the request to itself.
    CHECK_FALSE(std::get<ipc::Truth>(node.ask_log(question).message).is_true);

    node.script = greet;
    CHECK(node.ask() == "hello");
    CHECK(is<ipc::Failed>(node.ask_log(question)));

    node.let_ann_read();
    CHECK(node.ask() == "hello");
    CHECK(std::get<ipc::Truth>(node.ask_log(question).message).is_true);

    // This engine cannot use the column builder, which may read every topic.
    ++question.copy;
    question.version = columnar::BuildRequest{"t", {.topic_id = id, .offsets = {0, 4}}}.text();
    node.script = offer_copies;
    CHECK_FALSE(std::get<ipc::Truth>(node.ask_log(question).message).is_true);
}

TEST_CASE("the column builder starts for a job of the engine for all rights, and ends when idle") {
    ColumnNode node(offer_copies, {.engines_max = 2}, false);
    ipc::FindCopy job;
    job.topic = "t";
    job.topic_id = node.create("t", {{"columns", "always"}});
    job.version = columnar::BuildRequest{"t", {.topic_id = job.topic_id, .offsets = {0, 4}}}.text();
    node.wait(60);
    CHECK(node.starts == 1);
    const auto requester = node.engine;
    CHECK(std::get<ipc::Truth>(node.ask_log(job).message).is_true);
    CHECK(node.privileges == columnar::kBuilderName);
    CHECK(is<ipc::Batches>(node.ask_log(read_of("t", job.topic_id, 1))));
    node.wait(400);
    CHECK(node.engine->is_dead);
    CHECK_FALSE(requester->is_dead);
}

}  // namespace
}  // namespace dlog::supervisor::testing
