#include "registry/service.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/split.h"
#include "broker/testing_nodes.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "protocol/messages/delete_topics.h"
#include "protocol/messages/rescue_partitions.h"
#include "registry/analyzer/analyze.h"
#include "serde/codec.h"
#include "subprocess/in_process.h"

namespace dlog::registry {
namespace {

using broker::testing::Nodes;
using broker::testing::Wire;
using port::Task;

/// The body of a response, or "error CODE: MESSAGE". Unset while the request is running.
using Outcome = std::shared_ptr<std::optional<std::string>>;

Task<void> run_request(Service* service, confluent::Request request, Outcome outcome) {
    const auto decision = co_await service->handle(std::move(request), {.is_owner = true});
    *outcome = decision ? decision->body
                        : "error " + std::to_string(static_cast<int>(decision.error().code)) +
                              ": " + decision.error().message;
}

struct Registries : Nodes {
    explicit Registries(std::int32_t count, std::uint64_t seed = 1) : Nodes(count, seed) {
        wait_for_all();
    }

    node::Core& core(std::int32_t node, std::size_t number = 0) {
        return *program(node).node->cores().at(number);
    }
    Service& service(std::int32_t node) {
        Service& found = core(node).part<Lookup>().service();
        const auto analyze = [this](ByteView query) -> std::optional<std::string> {
            if (as_text(query).contains("crash")) return std::nullopt;
            ++analysis_count;
            return analyzer::analyze(as_text(query));
        };
        found.compiler().set_launcher(subprocess::in_process(core(node).ports, analyze));
        return found;
    }
    Outcome begin(std::int32_t node, std::string_view method, const std::string& path,
                  const std::string& body = "") {
        const auto segments = split_at(path, '/');
        auto request =
            confluent::parse_request(method, {segments.begin(), segments.end()}, {}, body);
        REQUIRE(request.has_value());
        const auto outcome = std::make_shared<std::optional<std::string>>();
        core(node).ports.spawn.spawn(run_request(&service(node), *std::move(request), outcome));
        return outcome;
    }
    std::string finish(const Outcome& outcome) {
        REQUIRE(world.run_until([&] { return outcome->has_value(); }, seconds(60)));
        return **outcome;
    }
    Outcome begin_add(std::int32_t node, const std::string& subject, const std::string& name) {
        return begin(
            node, "POST", "subjects/" + subject + "/versions",
            R"({"schema":"{\"type\":\"fixed\",\"size\":1,\"name\":\")" + name + R"(\"}"})");
    }
    std::string add(std::int32_t node, const std::string& subject, const std::string& name) {
        return finish(begin_add(node, subject, name));
    }
    std::string get(std::int32_t node, const std::string& path) {
        return finish(begin(node, "GET", path));
    }

    int analysis_count = 0;
};

std::string id_of(const std::string& body) {
    REQUIRE_MESSAGE(body.starts_with(R"({"id":)"), body);
    return body.substr(6, body.size() - 7);
}

TEST_CASE("concurrent registrations on all nodes get distinct ids, which each node sees at once") {
    for (std::uint64_t seed = 1; seed <= 3; ++seed) {
        Registries nodes(3, seed);
        CHECK(nodes.get(2, "subjects") == "[]");
        CHECK(nodes.core(2).view->find("_schemas") == nullptr);
        std::vector<Outcome> outcomes;
        for (std::int32_t i = 0; i < 12; ++i) {
            outcomes.push_back(
                nodes.begin_add(i % 3 + 1, "s" + std::to_string(i), "n" + std::to_string(i)));
        }
        std::set<std::string> ids;
        for (std::int32_t i = 0; i < 12; ++i) {
            const std::string id = id_of(nodes.finish(outcomes[static_cast<std::size_t>(i)]));
            CHECK(ids.insert(id).second);
            CHECK(nodes.get((i + 1) % 3 + 1, "schemas/ids/" + id + "/schema")
                      .contains("\"n" + std::to_string(i) + '"'));
        }
        // Each of these is compatible with an empty subject, but not with the others.
        outcomes = {nodes.begin_add(1, "one", "a"), nodes.begin_add(2, "one", "b"),
                    nodes.begin_add(3, "one", "c")};
        int rejected_count = 0;
        for (const Outcome& one : outcomes)
            rejected_count += nodes.finish(one).starts_with("error 409");
        CHECK(rejected_count == 2);
    }
}

TEST_CASE("a change survives the crash of the topic's leader, and is reported once") {
    Registries nodes(3);
    for (int round = 0; round < 12; ++round) {
        const std::string subject = "s" + std::to_string(round);
        const std::string id = id_of(nodes.add(1, subject, subject));
        const std::int32_t leader = leader_of(nodes, 1, "_schemas");
        const std::int32_t writer = leader % 3 + 1;
        // A deletion that is decided twice would report that the subject is already deleted.
        const Outcome outcome = nodes.begin(writer, "DELETE", "subjects/" + subject);
        nodes.world.run_for(nanoseconds(round * round * 50'000));
        nodes.kill_and_restart(leader);
        CHECK(nodes.finish(outcome) == "[1]");
        CHECK(nodes.get(leader, "subjects") == "[]");
        CHECK(nodes.get(leader, "schemas/ids/" + id + "/schema").contains(subject));
    }
}

TEST_CASE("a registration is acknowledged only when all cores of all live nodes have it") {
    Registries nodes(3);
    const auto add_and_check = [&](const std::string& subject, std::vector<std::int32_t> live) {
        id_of(nodes.add(live[0], subject, subject));
        for (const std::int32_t node : live) {
            CHECK(nodes.core(node, 1).view->find("_schemas") != nullptr);
            CHECK(nodes.core(node, 1).part<Lookup>().cached_versions(subject).size() == 1);
        }
    };
    add_and_check("a", {1, 2, 3});
    const std::int32_t leader = leader_of(nodes, 1, "_schemas");
    add_and_check("b", {leader, 1, 2, 3});
    nodes.world.crash(nodes.host(leader % 3 + 1));
    add_and_check("c", {leader, (leader + 1) % 3 + 1});
}

void set_isolated(Registries& nodes, std::int32_t node, bool is_isolated) {
    for (sim::Host* const other : nodes.hosts) {
        if (other == &nodes.host(node)) continue;
        nodes.world.network().set_blocked(nodes.host(node).number(), other->number(), is_isolated);
        nodes.world.network().set_blocked(other->number(), nodes.host(node).number(), is_isolated);
    }
}

TEST_CASE("a node that misses a registration never has the current definition with an old copy") {
    Registries nodes(3);
    nodes.run(1, [](Wire& wire) { return create_replicated(wire, "t", 3); });
    nodes.world.run_for(seconds(2));
    const auto version_at = [&](std::int32_t node, std::size_t core) {
        return nodes.core(node, core).view->find("t")->topic->catalog.current.version;
    };
    // The first round also creates `_schemas`.
    for (const std::string subject : {"t-value", "t-key"}) {
        set_isolated(nodes, 3, true);
        nodes.world.run_for(seconds(3));
        id_of(nodes.add(1, subject, "a"));
        // Leaders reject the appends and cuts of an older version.
        const std::int64_t version = version_at(1, 0);
        CHECK(version_at(3, 0) < version);
        // A user who may only write must not abort transactions at will, or push out the history.
        id_of(nodes.add(1, "other-" + subject, "a"));
        id_of(nodes.add(1, subject, "a"));
        CHECK(version_at(1, 0) == version);
        CHECK(nodes.core(1).view->find("t")->topic->catalog.history.empty());
        set_isolated(nodes, 3, false);
        const Lookup& lookup = nodes.core(3, 1).part<Lookup>();
        REQUIRE(nodes.world.run_until(
            [&] { return version_at(3, 1) == version && lookup.is_loaded(); }, seconds(60)));
        CHECK(lookup.cached_versions(subject).size() == 1);
        nodes.world.run_for(seconds(3));
    }
    const std::int64_t version = version_at(1, 0);
    // With all nodes present, a change leaves the definition alone.
    CHECK(nodes.finish(nodes.begin(1, "DELETE", "subjects/t-key")) == "[1]");
    CHECK(version_at(1, 0) == version);
}

Task<void> create_on_node(Wire& wire, std::string name, std::int32_t node) {
    protocol::CreateTopicsRequest request;
    request.topics.push_back({.name = name, .num_partitions = -1, .replication_factor = -1});
    request.topics.back().assignments.push_back({.partition_index = 0, .broker_ids = {node}});
    const auto reply = co_await broker::testing::call(wire, 7, std::move(request));
    CHECK(reply.message.topics.at(0).error_code == protocol::ErrorCode::kNone);
}

TEST_CASE("a registration is not acknowledged while a missing node can write the topic alone") {
    Registries nodes(3);
    nodes.run(1, [](Wire& wire) { return create_on_node(wire, "t", 3); });
    id_of(nodes.add(1, "s", "a"));
    set_isolated(nodes, 3, true);
    nodes.world.run_for(seconds(3));
    for (int attempt = 0; attempt < 2; ++attempt)
        CHECK(nodes.add(1, "t-value", "a").contains("a partition of the topic t has no leader"));
    id_of(nodes.add(1, "other-value", "a"));
    set_isolated(nodes, 3, false);
    id_of(nodes.add(1, "t-value", "a"));
}

TEST_CASE("a schema that all nodes have can be registered again while its topic has no leader") {
    Registries nodes(3);
    nodes.run(1, [](Wire& wire) { return create_on_node(wire, "t", 3); });
    const std::string id = id_of(nodes.add(1, "t-value", "a"));
    nodes.world.run_for(seconds(3));
    set_isolated(nodes, 3, true);
    nodes.world.run_for(seconds(3));
    id_of(nodes.add(1, "other-value", "b"));
    for (const std::int32_t node : {1, 2}) CHECK(id_of(nodes.add(node, "t-value", "a")) == id);
}

Task<void> recover_schemas_topic(Wire& wire, bool* is_done) {
    protocol::RescuePartitionsRequest request;
    request.partitions.emplace().push_back({.topic = "_schemas", .partition_index = 0});
    const auto reply = co_await broker::testing::call(wire, 0, std::move(request));
    *is_done = reply.message.error_code == protocol::ErrorCode::kNone &&
               reply.message.partitions.at(0).error_code == protocol::ErrorCode::kNone;
}

TEST_CASE("after an unclean recovery, no node keeps a lost schema, and its id is not reused") {
    Registries nodes(5);
    CHECK(id_of(nodes.add(1, "a", "a")) == "1");
    std::vector<std::int32_t> replicas;
    nodes.run(1, [&](Wire& wire) { return replicas_of(wire, "_schemas", replicas); });
    std::int32_t observer = 1;
    while (std::ranges::count(replicas, observer) > 0) ++observer;
    nodes.world.run_for(seconds(1));
    nodes.world.crash(nodes.host(replicas[0]));
    CHECK(id_of(nodes.add(observer, "lost", "lost")) == "2");
    nodes.world.crash(nodes.host(replicas[1]));
    nodes.world.crash(nodes.host(replicas[2]));
    nodes.world.restart(nodes.host(replicas[0]));
    bool is_recovered = false;
    for (int tries = 0; tries < 20 && !is_recovered; ++tries) {
        nodes.world.run_for(seconds(2));
        nodes.run(observer, [&](Wire& wire) { return recover_schemas_topic(wire, &is_recovered); });
    }
    REQUIRE(is_recovered);
    CHECK(id_of(nodes.add(replicas[0], "b", "b")) == "1000002");
    CHECK(id_of(nodes.add(observer, "c", "c")) == "1000003");
    CHECK(nodes.get(observer, "subjects") == R"(["a","b","c"])");
}

Task<void> look_up(node::Core* home, std::int32_t id, Outcome outcome) {
    const auto found = co_await node::on(home, &home->other(CoreId(1)), [id](node::Core& there) {
        return there.part<Lookup>().schema(id);
    });
    *outcome = found ? (*found)->codec->sql_type() : found.error().message;
}

Task<void> delete_schemas_topic(Wire& wire) {
    protocol::DeleteTopicsRequest request;
    request.topic_names = {"_schemas"};
    const auto reply = co_await broker::testing::call(wire, 5, std::move(request));
    CHECK(reply.message.responses.at(0).error_code == protocol::ErrorCode::kNone);
}

TEST_CASE("any core finds a codec by its id, until the topic is deleted") {
    Registries nodes(3);
    const auto find = [&](std::int32_t id) {
        const auto outcome = std::make_shared<std::optional<std::string>>();
        nodes.service(2);
        nodes.core(2).ports.spawn.spawn(look_up(&nodes.core(2), id, outcome));
        return nodes.finish(outcome);
    };
    const Lookup& lookup = nodes.core(2, 1).part<Lookup>();
    CHECK(id_of(nodes.add(1, "s", "a")) == "1");
    CHECK(find(1) == "BLOB");
    CHECK(find(2) == "The schema with the id 2 is not in the registry.");
    CHECK(lookup.cached_schema(1) != nullptr);
    CHECK(lookup.cached_versions("s") == std::vector<SubjectVersion>{{1, 1}});

    const std::uint64_t generation = lookup.generation();
    nodes.run(2, delete_schemas_topic);
    CHECK(nodes.get(2, "subjects") == "[]");
    CHECK(lookup.generation() > generation);
    CHECK(!lookup.is_loaded());
    CHECK(lookup.cached_schema(1) == nullptr);
    const std::string body = R"({"schema":"\"long\""})";
    CHECK(id_of(nodes.finish(nodes.begin(2, "POST", "subjects/s/versions", body))) == "1");
    CHECK(find(1) == "BIGINT");
}

TEST_CASE("a crash of dlog-schemas fails one request, and a known schema is parsed only once") {
    Registries nodes(1);
    CHECK(nodes.add(1, "s", "crash").starts_with("error 42209"));
    CHECK(nodes.core(1).view->find("_schemas") == nullptr);
    for (const std::string subject : {"s", "s", "t"})
        CHECK(id_of(nodes.add(1, subject, "a")) == "1");
    CHECK(nodes.analysis_count == 1);
    const Outcome outcome = nodes.begin_add(1, "u", "b");
    nodes.program(1).stop_soon();
    CHECK(nodes.world.run_until([&] { return nodes.program(1).has_stopped; }, seconds(5)));
    CHECK(outcome->has_value());
}

Task<void> analyze_for(Compiler* compiler, std::string user, std::string text, Instant deadline,
                       std::vector<std::string>* finished) {
    confluent::Query query{{confluent::make_schema({.text = text})}};
    const auto analysis = co_await compiler->analyze(std::move(query), user, deadline);
    finished->push_back(analysis ? text : "timeout");
}

TEST_CASE("one user's slow schemas delay no other user, and wait no longer than their requests") {
    Registries nodes(1);
    const port::Ports& ports = nodes.core(1).ports;
    Compiler& compiler = nodes.service(1).compiler();
    const auto analyze = [](ByteView query) { return analyzer::analyze(as_text(query)); };
    compiler.set_launcher(subprocess::in_process(ports, analyze, seconds(9)));
    std::vector<std::string> finished;
    const Instant deadline = ports.clock.now() + seconds(12);
    for (const std::string text : {"a1", "a2", "a3", "b1"})
        ports.spawn.spawn(analyze_for(&compiler, text.substr(0, 1), text, deadline, &finished));
    REQUIRE(nodes.world.run_until([&] { return finished.size() == 4; }, seconds(60)));
    CHECK(finished[2] == "timeout");
    CHECK(finished[3] == "a2");
}

TEST_CASE("two users who occupy both compilers delay a third by one schema") {
    Registries nodes(1);
    const port::Ports& ports = nodes.core(1).ports;
    Compiler& compiler = nodes.service(1).compiler();
    const auto analyze = [](ByteView query) { return analyzer::analyze(as_text(query)); };
    compiler.set_launcher(subprocess::in_process(ports, analyze, seconds(9)));
    std::vector<std::string> finished;
    const Instant deadline = ports.clock.now() + seconds(25);
    for (const std::string text : {"a1", "b1", "a2", "b2", "a3", "b3", "c1"})
        ports.spawn.spawn(analyze_for(&compiler, text.substr(0, 1), text, deadline, &finished));
    REQUIRE(nodes.world.run_until([&] { return finished.size() == 4; }, seconds(60)));
    CHECK(std::ranges::count(finished, "c1") == 1);
    REQUIRE(nodes.world.run_until([&] { return finished.size() == 7; }, seconds(60)));
}

Task<void> take_turn(UserTurns* turns, std::string user, std::string* order) {
    if (co_await turns->take(user, kNever)) *order += user;
}

TEST_CASE("requests that keep large analyses finish, and turns go to distinct users") {
    Registries nodes(1);
    id_of(nodes.add(1, "first", "a"));
    const auto begin_large = [&](const std::string& subject) {
        return nodes.begin(
            1, "POST", "subjects/" + subject + "/versions",
            R"({"schema":"{\"type\":\"fixed\",\"size\":1,\"name\":\"a\",\"doc\":\")" +
                std::string(300'000, 'x') + R"(\"}"})");
    };
    for (const Outcome& outcome : {begin_large("a"), begin_large("b"), begin_large("c")})
        id_of(nodes.finish(outcome));
    UserTurns turns(nodes.core(1).ports.clock, 2);
    std::string order;
    for (const char* const user : {"a", "a", "b", "c"})
        nodes.core(1).ports.spawn.spawn(take_turn(&turns, user, &order));
    nodes.world.run_for(seconds(1));
    CHECK(order == "ab");
    for (const char* const user : {"b", "a"}) turns.release(user);
    CHECK(order == "abca");
}

TEST_CASE("a topic that could lose or reorder schemas takes no changes") {
    Registries nodes(1);
    nodes.run(1, [](Wire& wire) { return create_replicated(wire, "_schemas", 2); });
    CHECK(nodes.core(1).view->find("_schemas")->config.cleanup_compact);
    CHECK(nodes.add(1, "s", "a").contains("needs one partition"));
}

}  // namespace
}  // namespace dlog::registry
