// Functions and triggers on simulated nodes.
#include "pipelines/service.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>

#include "access/caller_text.h"
#include "base/random.h"
#include "broker/testing_nodes.h"
#include "client/admin/access.h"
#include "client/admin/admin.h"
#include "client/admin/delete_records.h"
#include "client/producer/single_record.h"
#include "client/producer/transactions.h"
#include "pipelines/deployments/deploy.h"
#include "pipelines/deployments/state_topic.h"
#include "pipelines/plan.h"
#include "pipelines/reporter.h"
#include "pipelines/run.h"
#include "wasm/transform/messages.h"
#include "web/user_client.h"

namespace dlog::pipelines {

namespace {

using port::Task;
using Values = std::vector<std::string>;

/// Copies each record to every output, two records in a call. The module "bad" does not load, and
/// the module "traps" fails on the value 13.
class FakeFunction final : public transform::Transformer {
  public:
    explicit FakeFunction(transform::Definition definition) : definition_(std::move(definition)) {}

    Task<std::expected<void, std::string>> load() override {
        if (as_text(definition_.module.view()) == "bad")
            co_return unexpected("it does not compile");
        co_return {};
    }
    Task<std::expected<transform::Output, std::string>> transform(transform::Input input) override {
        transform::Output output;
        output.bytes = Buffer::copy_of(input.bytes());
        const auto records = transform::decode_input(output.bytes.view());
        for (const record::Record& record : *records) {
            if (output.consumed == 2) break;
            if (as_text(definition_.module.view()) == "traps" && as_text(*record.value) == "13") {
                output.logs.push_back({true, "unlucky"});
                output.failure = "trap";
                break;
            }
            for (std::uint32_t i = 0; i < definition_.outputs.size(); ++i)
                output.records.push_back({i, record});
            ++output.consumed;
        }
        co_return output;
    }
    Task<void> stop() override { co_return; }

  private:
    const transform::Definition definition_;
};

const access::Caller kRoot{.is_owner = true};
const access::Caller kAnn{.principal = {.name = "ann"}};
const access::Caller kBob{.principal = {.name = "bob"}};

struct Site : broker::testing::Nodes {
    explicit Site(std::int32_t count = 1, std::uint64_t seed = 1, std::size_t slots = 64)
        : Nodes(count == 1 ? 0 : count, seed), function_slots(slots) {
        if (count == 1) add(1, {});
        wait_for_all();
        for (std::int32_t node = 1; node <= count; ++node) serve(node);
    }

    node::Core& core(std::int32_t node) { return *program(node).node->cores().front(); }
    void serve(std::int32_t node) {
        const auto make = [](transform::Definition definition) {
            return std::make_unique<FakeFunction>(std::move(definition));
        };
        add_service(core(node),
                    {.per_user_max = 3, .function_slots = function_slots, .make_transformer = make})
            .serve();
    }

    template <class Body, class Result>
    static Task<void> call(node::Core* core, access::Caller caller, Body* body, Result* result) {
        port::StopSignal never;
        web::UserClient user(*core, std::move(caller), never);
        auto value = co_await (*body)(user.cluster());
        co_await user.close();
        result->emplace(std::move(value));
    }
    /// Runs `body` with a client of `caller` on the node `home`.
    template <class Body>
    auto as(const access::Caller& caller, Body body) {
        using Awaited = decltype(body(std::declval<client::Cluster&>()));
        std::optional<typename ValueOf<Awaited>::Type> result;
        core(home).ports.spawn.spawn(call(&core(home), caller, &body, &result));
        REQUIRE_MESSAGE(world.run_until([&] { return result.has_value(); }, seconds(200)),
                        world.last_lines(30));
        return *std::move(result);
    }

    void create(const std::string& name, std::int32_t partitions = 1,
                std::vector<std::pair<std::string, std::string>> configs = {}) {
        REQUIRE(try_create(kRoot, {name, partitions, -1, std::move(configs)}));
    }
    bool try_create(const access::Caller& caller, client::NewTopic topic) {
        const auto created = as(caller, [&](client::Cluster& cluster) {
            return client::create_topics(cluster, {topic}, cluster.default_deadline());
        });
        world.run_for(milliseconds(100));
        return created && created->at(0).result;
    }
    void drop(const std::string& name) {
        REQUIRE(as(kRoot, [&](client::Cluster& cluster) {
                    return client::delete_topics(cluster, {name}, cluster.default_deadline());
                }).has_value());
    }
    bool alter(const access::Caller& caller, const std::string& topic, std::string name,
               std::string value) {
        return as(caller,
                  [&](client::Cluster& cluster) {
                      return client::alter_settings(cluster, {.name = topic}, {{name, value}},
                                                    false, cluster.default_deadline());
                  })
            .has_value();
    }
    void allow(const access::Caller& user, const std::string& prefix,
               access::Permission permission = access::Permission::kAllow) {
        grant({.pattern_type = access::PatternType::kPrefixed,
               .resource_name = prefix,
               .principal = user.principal.text(),
               .permission = permission});
    }
    void grant(const access::Rule& rule) {
        REQUIRE(as(kRoot, [&](client::Cluster& cluster) {
                    return client::create_rules(cluster, {rule}, cluster.default_deadline());
                }).has_value());
    }
    bool write(const std::string& topic, const std::string& value, std::int32_t partition = 0,
               const access::Caller& caller = kRoot) {
        return as(caller,
                  [&](client::Cluster& cluster) {
                      return client::write_single(
                          cluster, {},
                          {.topic = topic, .partition = partition, .value = as_bytes(value)});
                  })
            .has_value();
    }
    /// Lets the pipelines catch up, and returns the committed values of partition 0.
    Values read(const std::string& topic) {
        world.run_for(seconds(3));
        Values values;
        REQUIRE(as(kRoot, [&](client::Cluster& cluster) {
                    return deployments::read_records(cluster, topic, Offset{0},
                                                     client::Isolation::kReadCommitted,
                                                     [&](const record::Record& one) {
                                                         values.emplace_back(as_text(*one.value));
                                                     });
                }).has_value());
        return values;
    }
    /// Returns the error, or an empty string.
    std::string deploy(const access::Caller& caller, const std::string& name,
                       schema::Pipeline pipeline, const std::string& module = "") {
        if (!module.empty()) pipeline.module = {deployments::sha256_hex(module), module.size()};
        const std::string topic = name + (module.empty() ? ".trigger" : ".function");
        const auto deployed = as(caller, [&](client::Cluster& cluster) {
            return deployments::deploy(cluster, {topic, pipeline, module});
        });
        world.run_for(milliseconds(100));
        return deployed ? "" : deployed.error().text();
    }
    deployments::Description describe(const std::string& topic) {
        world.run_for(seconds(3));
        auto all =
            as(kRoot, [&](auto& cluster) { return deployments::describe_all(cluster, topic); });
        REQUIRE((all && all->size() == 1));
        return all->front();
    }
    /// Pauses, resumes or removes a pipeline. Returns the error, or an empty string.
    std::string change(decltype(deployments::pause)* how, const std::string& topic) {
        const auto changed = as(kRoot, [&](auto& cluster) { return how(cluster, topic); });
        return changed ? "" : changed.error().text();
    }
    void set_progress(const std::string& topic, const deployments::Progress& progress) {
        REQUIRE(as(kRoot, [&](auto& cluster) {
            return deployments::write_records(cluster, topic, {{"progress", progress.text()}});
        }));
    }
    std::string setting(const std::string& topic, std::string_view name) {
        return core(home).view->state().topic(topic)->spec().find(name).value_or("");
    }

    template <class T>
    struct ValueOf;
    template <class T>
    struct ValueOf<Task<T>> {
        using Type = T;
    };
    const std::size_t function_slots;
    std::int32_t home = 1;
};

schema::Pipeline copying(std::string input, std::string output) {
    return {.input = std::move(input), .outputs = {std::move(output)}};
}

/// Returns the progress of the trigger "t", which has copied one record from "in" and is paused.
deployments::Progress pause_after_one_record(Site& site) {
    for (const char* const topic : {"in", "out"}) site.create(topic);
    REQUIRE(site.deploy(kRoot, "t", copying("in", "out")) == "");
    site.write("in", "old");
    REQUIRE(site.read("out") == Values{"old"});
    REQUIRE(site.change(deployments::pause, "t.trigger") == "");
    return *site.describe("t.trigger").state->progress;
}

/// Writes `value` in a transaction, and commits or aborts it.
Task<client::Result<void>> transact(client::Cluster& cluster, std::string id, std::string value,
                                    bool commits) {
    deployments::FirstFailure failure;
    client::Producer producer(cluster, {.transactional_id = std::move(id)}, failure);
    producer.start();
    client::Transactions& transactions = producer.transactions();
    const client::ProducerRecord record{.topic = "in", .value = as_bytes(value)};
    auto done = co_await transactions.initialize(cluster.default_deadline());
    if (done) done = transactions.begin();
    if (done) done = co_await producer.send(record);
    co_await producer.flush();
    if (done && commits) done = co_await transactions.commit(cluster.default_deadline());
    if (done && !commits) done = co_await transactions.abort(cluster.default_deadline());
    co_await producer.close();
    co_return done;
}

/// The even numbers go to one input partition, and the odd ones to the other.
std::map<int, Values> by_partition(const Values& values) {
    std::map<int, Values> partitions;
    for (const std::string& value : values) partitions[value.back() % 2].push_back(value);
    return partitions;
}

/// Writes bursts of numbers to two partitions, and crashes a node within each burst's processing.
Values write_with_crashes(Site& site, Random& random) {
    Values written;
    for (int round = 0; round < 6; ++round) {
        const auto victim = static_cast<std::int32_t>(1 + random.below(3));
        site.home = victim % 3 + 1;
        for (int i = 0; i < 4; ++i) {
            written.push_back(std::to_string(100 + written.size()));
            REQUIRE(site.write("in", written.back(), i % 2));
        }
        site.world.run_for(microseconds(static_cast<std::int64_t>(random.below(8000))));
        site.kill_and_restart(victim);
        site.serve(victim);
        site.world.run_for(seconds(2));
    }
    return written;
}

}  // namespace

TEST_CASE("each record is committed once to every output, in order, while nodes crash") {
    for (std::uint64_t seed = 1; seed <= 2; ++seed) {
        CAPTURE(seed);
        Site site(3, seed);
        site.create("in", 2);
        for (const char* const output : {"a", "b", "c"}) site.create(output);
        REQUIRE(site.deploy(kRoot, "f", {.input = "in", .outputs = {"a", "b"}}, "ok") == "");
        REQUIRE(site.deploy(kRoot, "t", copying("a", "c")) == "");
        Random random(seed);
        const Values written = write_with_crashes(site, random);
        site.world.run_for(seconds(10));
        for (const char* const output : {"a", "b", "c"}) {
            CHECK(by_partition(site.read(output)) == by_partition(written));
        }
        CHECK(site.describe("f.function").state->progress->counts.written ==
              2 * std::ssize(written));
    }
}

TEST_CASE("two services that run one pipeline at once commit each record once") {
    Site site;
    site.create("in");
    site.create("out");
    REQUIRE(site.deploy(kRoot, "t", copying("in", "out")) == "");
    Service zombie(site.core(1), {});
    zombie.serve();
    Values written;
    for (int i = 0; i < 40; ++i) {
        REQUIRE(site.write("in", written.emplace_back(std::to_string(i))));
        site.world.run_for(milliseconds(37));
    }
    site.core(1).ports.spawn.spawn(zombie.stop());
    site.world.run_for(seconds(40));
    CHECK(site.read("out") == written);
}

TEST_CASE("a trigger delivers the committed records that match, and counts rule errors") {
    Site site;
    site.create("in");
    site.create("out");
    site.write("in", R"({"n":100})");
    REQUIRE(site.deploy(kRoot, "t", {.input = "in", .rule = "value.n > 1", .outputs = {"out"}}) ==
            "");
    for (const char* const value : {R"({"n":1})", R"({"n":2})", "no json"}) site.write("in", value);
    for (const bool commits : {false, true}) {
        const std::string value = commits ? R"({"n":4})" : R"({"n":3})";
        CHECK(
            site.as(kRoot, [&](auto& cluster) { return transact(cluster, "x", value, commits); }));
    }
    CHECK(site.read("out") == Values{R"({"n":2})", R"({"n":4})"});
    const deployments::Description described = site.describe("t.trigger");
    CHECK(described.lag == 0);
    CHECK(described.state->progress->counts == deployments::Counts{2, 2, 0, 1});
    CHECK(described.state->log.back().text.contains("in:0@3"));
    CHECK(site.deploy(kRoot, "u", {.input = "in", .rule = "1 +", .outputs = {"out"}})
              .contains("the rule is invalid"));
}

TEST_CASE("a function stops at a record that traps, and a new version continues there") {
    Site site;
    site.create("in");
    site.create("out");
    for (const char* const value : {"11", "12", "x", "13", "14"}) site.write("in", value);
    const schema::Pipeline pipeline{.input = "in", .starts_at_earliest = true, .outputs = {"out"}};
    REQUIRE(site.deploy(kRoot, "f", pipeline, "traps") == "");
    CHECK(site.read("out") == Values{"11", "12", "x"});
    CHECK(site.describe("f.function").error() == "in:0@3: trap");
    CHECK(site.deploy(kRoot, "f", pipeline, "bad").contains("does not compile"));
    CHECK(site.describe("f.function").deployment.pipeline.module.bytes == 5);
    REQUIRE(site.deploy(kRoot, "f", pipeline, std::string(schema::kModuleChunkBytes + 1, 'x')) ==
            "");
    CHECK(site.read("out") == Values{"11", "12", "x", "13", "14"});
    const deployments::Description described = site.describe("f.function");
    CHECK(described.state_name() == "running");
    CHECK(described.state->chunk_keys.size() == 2);
    CHECK(
        std::ranges::count(described.state->log, "stderr: unlucky", &deployments::LogEntry::text));
}

TEST_CASE("an output that rejects a record gets nothing, and blocks no reader of the others") {
    Site site;
    for (const char* const topic : {"in", "a"}) site.create(topic);
    site.create("b", 1, {{"cleanup.policy", "compact"}});
    REQUIRE(site.deploy(kRoot, "t", {.input = "in", .outputs = {"a", "b"}}) == "");
    site.write("in", "no key");
    CHECK(site.describe("t.trigger").error().starts_with("cannot write to b: "));
    site.write("a", "other");
    CHECK(site.read("a") == Values{"other"});
    CHECK(site.alter(kRoot, "b", "cleanup.policy", "delete"));
    site.world.run_for(seconds(30));
    CHECK(site.read("a") == Values{"other", "no key"});
    CHECK(site.describe("t.trigger").state_name() == "running");
}

TEST_CASE("deleted input is counted, and a recreated input stops the pipeline") {
    Site site;
    site.create("in");
    site.create("out");
    REQUIRE(site.deploy(kRoot, "t", copying("in", "out")) == "");
    CHECK(site.as(kRoot, [](auto& cluster) { return deployments::pause(cluster, "t.trigger"); }));
    site.world.run_for(seconds(1));
    for (const char* const value : {"a", "b", "c"}) site.write("in", value);
    CHECK(site.read("out").empty());
    CHECK(site.as(kRoot, [](client::Cluster& cluster) {
        return client::delete_records(cluster, "in", 0, Offset{2}, cluster.default_deadline());
    }));
    CHECK(site.as(kRoot, [](auto& cluster) { return deployments::resume(cluster, "t.trigger"); }));
    CHECK(site.read("out") == Values{"c"});
    CHECK(site.describe("t.trigger").state->progress->counts.missed == 2);
    site.drop("in");
    site.create("in");
    for (int i = 0; i < 5; ++i) site.write("in", "new");
    CHECK(site.describe("t.trigger").error().contains("was created again"));
    CHECK(site.read("out") == Values{"c"});
}

TEST_CASE("a cycle is rejected, also through a view, but another user's definition stops nothing") {
    Site site;
    for (const char* const topic : {"a", "b", "c"}) site.create(topic);
    site.create(
        "view", 1,
        {{"cleanup.policy", "compact"}, {"live.query", "INTO c SELECT 1"}, {"live.inputs", "b"}});
    REQUIRE(site.deploy(kRoot, "ab", copying("a", "b")) == "");
    for (const char* const input : {"a", "b", "view", "c"})
        CHECK(site.deploy(kRoot, "back", copying(input, "a"), "ok").contains("cycle"));
    CHECK(site.core(1).view->find(std::string_view("back.function")) == nullptr);
    site.create(
        "watch", 1,
        {{"cleanup.policy", "compact"}, {"live.query", "SELECT 1"}, {"live.inputs", "w.trigger"}});
    CHECK(site.deploy(kRoot, "w", copying("watch", "c")).contains("its output w.trigger"));

    site.allow(kBob, "bob");
    CHECK(site.try_create(
        kBob, {"bob.trigger",
               1,
               1,
               {{"cleanup.policy", "compact"}, {"pipeline.definition", "input=b\noutput=a"}}}));
    CHECK(site.alter(kBob, "bob.trigger", "pipeline.enabled",
                     site.describe("bob.trigger").deployment.topic_id));
    CHECK(site.describe("bob.trigger").error() ==
          "User:bob lacks the Read privilege on the topic b");
    CHECK(site.describe("ab.trigger").state_name() == "running");
}

TEST_CASE("no ACL lets a user change what runs with another user's privileges") {
    Site site;
    for (const char* const topic : {"in", "ann_out", "bob_out"}) site.create(topic);
    site.allow(kAnn, "in");
    site.allow(kAnn, "ann");
    site.allow(kAnn, "bob");
    site.allow(kBob, "bob");
    site.allow(kBob, "ann");
    site.grant({.resource_type = access::ResourceType::kTransactionalId, .resource_name = "*"});
    access::Caller ann_in_sales = kAnn;
    ann_in_sales.groups = {"sales"};
    REQUIRE(site.deploy(ann_in_sales, "ann", copying("in", "ann_out")) == "");

    CHECK(!site.alter(kBob, "ann.trigger", "pipeline.definition", "input=in\noutput=bob_out"));
    CHECK(!site.write("ann.trigger", "x", 0, kBob));
    const std::string id =
        transactional_id_of(site.core(1).view->find(std::string_view("ann.trigger"))->topic->id);
    const auto fenced =
        site.as(kBob, [&](auto& cluster) { return transact(cluster, id, "x", true); });
    CHECK(fenced.error().code == protocol::ErrorCode::kTransactionalIdAuthorizationFailed);
    CHECK(!site.try_create(kBob, {"bob.trigger",
                                  1,
                                  1,
                                  {{"cleanup.policy", "compact"},
                                   {"pipeline.definition", "input=in\noutput=bob_out"},
                                   {"pipeline.owner", "User:ann"}}}));
    CHECK(!site.alter(kBob, "bob_out", "pipeline.definition", "input=in\noutput=bob_out"));
    CHECK(site.deploy(kBob, "bob", copying("in", "bob_out")).contains("lacks the Read privilege"));
    CHECK(!site.alter(kAnn, "ann.trigger", "pipeline.owner", "User:bob"));
    // An administrator who is not a super user may pause it, but not redefine it.
    site.grant({.resource_type = access::ResourceType::kCluster,
                .resource_name = std::string(access::kClusterName),
                .principal = "User:bob"});
    CHECK(!site.alter(kBob, "ann.trigger", "pipeline.definition", "input=in\noutput=bob_out"));
    CHECK(site.alter(kBob, "ann.trigger", "retention.ms", "1000"));

    // Resuming records the owner again, also if the request names no other setting.
    access::Caller elsewhere = kAnn;
    elsewhere.groups = {"sales", "support"};
    const std::string enabled = site.setting("ann.trigger", "pipeline.enabled");
    REQUIRE(site.alter(kAnn, "ann.trigger", "pipeline.enabled", ""));
    CHECK(site.alter(elsewhere, "ann.trigger", "pipeline.enabled", enabled));

    // A new definition does not inherit a group that its owner has left.
    CHECK(site.setting("ann.trigger", "pipeline.owner").contains("sales"));
    REQUIRE(site.deploy(kAnn, "ann", copying("in", "bob_out")) == "");
    CHECK(site.setting("ann.trigger", "pipeline.owner") == access::caller_text(kAnn));
    site.write("in", "before");
    CHECK(site.read("bob_out") == Values{"before"});
    site.allow(kAnn, "in", access::Permission::kDeny);
    site.write("in", "after");
    CHECK(site.read("bob_out") == Values{"before"});
}

TEST_CASE("a trigger calls another user's function only if that user could read the input too") {
    Site site;
    for (const char* const topic : {"in", "bob_out"}) site.create(topic);
    for (const char* const prefix : {"in", "ann", "bob"}) site.allow(kAnn, prefix);
    site.allow(kBob, "bob");
    REQUIRE(site.deploy(kBob, "bob", {.outputs = {"bob_out"}}, "ok") == "");
    const schema::Pipeline trigger{.input = "in", .rule = "value > 1", .function = "bob"};
    CHECK(site.deploy(kAnn, "ann", trigger).contains("User:bob lacks the Read privilege"));
    site.allow(kBob, "in");
    REQUIRE(site.deploy(kAnn, "ann", trigger) == "");
    for (const char* const value : {"1", "2"}) site.write("in", value);
    CHECK(site.read("bob_out") == Values{"2"});
    for (const char* const name : {"ann2", "ann3"}) CHECK(site.deploy(kAnn, name, trigger) == "");
    CHECK(site.deploy(kAnn, "ann4", trigger).contains("pipelines.per.user.max"));
}

TEST_CASE("one user cannot take all function slots of a node") {
    Site site(1, 1, /*slots=*/4);
    for (const char* const topic : {"in", "out"}) site.create(topic);
    for (const char* const prefix : {"in", "out", "ann"}) site.allow(kAnn, prefix);
    for (const char* const name : {"ann1", "ann2"})
        REQUIRE(site.deploy(kAnn, name, copying("in", "out"), "ok") == "");
    CHECK(site.deploy(kAnn, "ann3", copying("in", "out"), "ok").contains("functions.slots"));
    CHECK(site.deploy(kAnn, "ann2", copying("in", "out"), "newer") == "");
    CHECK(site.deploy(kRoot, "f", copying("in", "out"), "ok") == "");
}

TEST_CASE("reading a pipeline's log needs the privilege to read its input") {
    Site site;
    for (const char* const topic : {"in", "out"}) site.create(topic);
    site.allow(kBob, "t");
    REQUIRE(site.deploy(kRoot, "t", copying("in", "out")) == "");
    const auto read_log = [](auto& cluster) {
        return deployments::read_state(cluster, "t.trigger");
    };
    CHECK(!site.as(kBob, read_log));
    site.allow(kBob, "in");
    CHECK(site.as(kBob, read_log));
}

TEST_CASE("only its owner and administrators can describe a definition that may hold credentials") {
    Site site;
    site.create("ann_out");
    for (const access::Caller& user : {kAnn, kBob}) site.allow(user, "ann");
    const auto describe = [](auto& cluster) {
        return deployments::find_deployment(cluster, "ann.function");
    };
    schema::Pipeline function{.outputs = {"ann_out"}};
    REQUIRE(site.deploy(kAnn, "ann", function, "ok") == "");
    CHECK(site.as(kBob, describe));
    function.environment.emplace_back("KEY", "secret");
    REQUIRE(site.deploy(kAnn, "ann", function, "ok") == "");
    CHECK(!site.as(kBob, describe));
    CHECK(site.as(kAnn, describe));
    CHECK(site.as(kRoot, describe));
}

TEST_CASE("a deleted pipeline cannot commit, whoever owns it") {
    Site site;
    for (const char* const topic : {"in", "out"}) site.create(topic);
    REQUIRE(site.deploy(kRoot, "t", copying("in", "out")) == "");
    const std::string id =
        transactional_id_of(site.core(1).view->find(std::string_view("t.trigger"))->topic->id);
    site.drop("t.trigger");
    site.world.run_for(seconds(1));
    CHECK(!site.as(kRoot, [&](auto& cluster) { return transact(cluster, id, "x", true); }));
}

TEST_CASE("a node with outdated metadata neither reads another topic nor resets the progress") {
    Site site;
    for (const char* const topic : {"a", "b", "out"}) site.create(topic);
    REQUIRE(site.deploy(kRoot, "t", copying("a", "out")) == "");
    Context context{site.core(1), {}};
    const node::MetadataPtr old = site.core(1).view;
    const node::TopicView& topic = *old->find(std::string_view("t.trigger"));
    Run zombie(context, topic.topic->id,
               {revision_of(topic), Planner(*old, site.core(1).config.access, {}, {}).plan(topic)});
    const auto with_zombie = [&](const std::string& input, const std::string& value) {
        site.core(1).ports.spawn.spawn(zombie.run());
        site.world.run_for(seconds(2));
        site.write(input, value);
        site.world.run_for(seconds(2));
        zombie.stop(true);
        site.world.run_for(seconds(10));
    };
    SUBCASE("the input was created again") {
        site.drop("a");
        site.create("a");
        with_zombie("a", "foreign");
        CHECK(site.read("out").empty());
    }
    SUBCASE("the definition has another input") {
        REQUIRE(site.deploy(kRoot, "t", copying("b", "out")) == "");
        CHECK(
            site.as(kRoot, [](auto& cluster) { return deployments::pause(cluster, "t.trigger"); }));
        with_zombie("b", "kept");
        CHECK(site.as(kRoot,
                      [](auto& cluster) { return deployments::resume(cluster, "t.trigger"); }));
        CHECK(site.read("out") == Values{"kept"});
    }
}

TEST_CASE("an input that has reused offsets stops the pipeline, unless they held no records") {
    for (const bool held_records : {true, false}) {
        Site site;
        for (const char* const topic : {"in", "out"}) site.create(topic);
        site.write("in", "old");
        REQUIRE(site.deploy(kRoot, "t", copying("in", "out")) == "");
        CHECK(
            site.as(kRoot, [](auto& cluster) { return deployments::pause(cluster, "t.trigger"); }));
        // The progress that a log with one more offset, which the restart loses, would have left.
        deployments::Progress progress = *site.describe("t.trigger").state->progress;
        REQUIRE(progress.marks.at(0).end == Offset{1});
        progress.offsets.at(0) = Offset{2};
        if (held_records) progress.marks.at(0).end = Offset{2};
        site.set_progress("t.trigger", progress);
        site.kill_and_restart(1);
        site.serve(1);
        for (const char* const value : {"a", "b"}) site.write("in", value);
        CHECK(site.as(kRoot,
                      [](auto& cluster) { return deployments::resume(cluster, "t.trigger"); }));
        CHECK(site.read("out") == (held_records ? Values() : Values{"a", "b"}));
        CHECK(site.describe("t.trigger").error().contains("has lost records") == held_records);
    }
}

TEST_CASE("a longer log of an older epoch stops the pipeline, unless it replaces only markers") {
    for (const bool held_records : {true, false}) {
        Site site;
        deployments::Progress progress = pause_after_one_record(site);
        deployments::ReadMark& mark = progress.marks.at(0);
        REQUIRE(mark.epoch != kNoEpoch);
        REQUIRE(mark == deployments::ReadMark{mark.epoch, Offset{1}, mark.epoch});
        for (const char* const value : {"a", "b"}) site.write("in", value);
        // Another replica has led the next epoch, and has had something else at the offset of "a".
        ++mark.epoch.value;
        progress.offsets.at(0) = Offset{2};
        if (held_records) mark = {mark.epoch, Offset{2}, mark.epoch};
        site.set_progress("t.trigger", progress);
        for (int epoch = 0; epoch < 2; ++epoch) site.kill_and_restart(1);
        site.serve(1);
        CHECK(site.change(deployments::resume, "t.trigger") == "");
        CHECK(site.read("out") == (held_records ? Values{"old"} : Values{"old", "a", "b"}));
        CHECK(site.describe("t.trigger").error().contains("has lost records") == held_records);
    }
}

TEST_CASE("a pipeline retries and keeps its position if a deposed leader has a shorter log") {
    Site site;
    deployments::Progress progress = pause_after_one_record(site);
    // The pipeline has read "a" from the leader of the next epoch, of which this one knows nothing.
    const LeaderEpoch next{progress.marks.at(0).epoch.value + 1};
    progress.offsets.at(0) = Offset{2};
    progress.marks.at(0) = {next, Offset{2}, next};
    site.set_progress("t.trigger", progress);
    CHECK(site.change(deployments::resume, "t.trigger") == "");
    const deployments::Description description = site.describe("t.trigger");
    CHECK(description.state_name() == "retrying");
    CHECK(description.state->progress == progress);
}

TEST_CASE("only a forced resume runs a copy that is not aligned with its input and outputs") {
    Site site;
    (void)pause_after_one_record(site);
    REQUIRE(site.alter(kRoot, "t.trigger", "pipeline.enabled", "unaligned"));
    site.write("in", "new");
    CHECK(site.change(deployments::pause, "t.trigger") == "");
    CHECK(site.change(deployments::resume, "t.trigger").contains("dlog trigger resume t --force"));
    CHECK(site.deploy(kRoot, "t", copying("in", "out")).contains("--force"));
    CHECK(site.describe("t.trigger").error().contains("--force"));
    CHECK(site.read("out") == Values{"old"});
    CHECK(site.change(deployments::force_resume, "t.trigger") == "");
    CHECK(site.read("out") == Values{"old", "new"});
}

TEST_CASE("a rule fails on a change event that does not fit its table, instead of seeing a part") {
    Site site;
    site.create("in", 1,
                {{"cleanup.policy", "compact"},
                 {"schema", "id INT PRIMARY KEY, n INT"},
                 {"schema.validation", "false"},
                 {"format", "debezium"}});
    site.create("out");
    REQUIRE(site.deploy(kRoot, "t", {.input = "in", .rule = "!has(value.n)", .outputs = {"out"}}) ==
            "");
    CHECK(site.as(kRoot, [](auto& cluster) {
        return deployments::write_records(cluster, "in", {{"1", R"({"op":"c","after":7})"}});
    }));
    CHECK(site.read("out").empty());
    CHECK(site.describe("t.trigger").state->progress->counts.errors == 1);
}

TEST_CASE("a copy of all settings of a pipeline does not run") {
    Site site;
    site.create("in");
    site.create("out");
    REQUIRE(site.deploy(kRoot, "t", copying("in", "out")) == "");
    const auto settings =
        site.core(1).view->find(std::string_view("t.trigger"))->topic->spec().settings();
    site.create("copy.trigger", 1, {settings.begin(), settings.end()});
    CHECK(site.describe("copy.trigger").state_name() == "paused");
    site.write("in", "once");
    CHECK(site.read("out") == Values{"once"});
}

TEST_CASE("a webhook's host and port must be allowed") {
    const Values allowed = {"hooks.example.org", "*.Acme.test", "127.0.0.1:8000"};
    for (const char* const url : {"https://hooks.example.org/a", "http://u:p@HOOKS.example.org:80",
                                  "https://a.b.acme.test", "http://127.0.0.1:8000?x"})
        CHECK_MESSAGE(check_webhook(url, allowed).has_value(), url);
    for (const char* const url :
         {"http://hooks.example.org:9644", "http://hooks.example.org@evil.test", "http://127.0.0.1",
          "http://evilacme.test", "http://evil.test/.acme.test", "http://evil.test#.acme.test",
          "http://hooks.example.org.evil.test", "http://hooks.example.org/\r\nX: y", "file:///etc"})
        CHECK_MESSAGE(!check_webhook(url, allowed).has_value(), url);
}

}  // namespace dlog::pipelines
