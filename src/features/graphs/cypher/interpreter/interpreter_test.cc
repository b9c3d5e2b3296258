/// Runs the interpreter against the openCypher TCK, in the directory given by DLOG_SUITES.
#include "graphs/cypher/interpreter/interpreter.h"

#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>
#include <memory>
#include <stdexcept>

#include "base/random.h"
#include "base/result.h"
#include "base/testing_suites.h"
#include "graphs/cypher/binder/binder.h"
#include "graphs/cypher/parser/parser.h"
#include "graphs/cypher/testing_tck.h"

namespace dlog::cypher {
namespace {

class MemorySubject : public TckSubject {
  public:
    // In this stub, a regular expression matches only its own text, and "(" is invalid.
    Environment environment{
        .now_seconds = 1766400000,
        .matches = [](std::string_view text, std::string_view pattern) -> std::optional<bool> {
            if (pattern == "(") return std::nullopt;
            return text == pattern;
        }};

    void clear() override { graph_ = std::make_unique<Graph>(); }

    TckResult run(const std::string& text, const Map& parameters) override {
        environment.parameters = &parameters;
        Ids ids{.random = [this] { return random_.next(); }};
        auto query = parse(text);
        if (query) query = bind(*std::move(query), environment);
        if (!query) return refused(query.error());
        auto table = Interpreter(*graph_, environment, ids).run(*query);
        if (!table) return refused(table.error());
        return {.columns = std::move(table->names), .rows = std::move(table->rows)};
    }

    TckSnapshot snapshot() override {
        TckSnapshot all;
        const auto add = [&](std::int64_t id, const Map& properties) {
            for (const auto& [name, value] : properties)
                all.properties.insert(std::to_string(id) + name + tck_text(value));
        };
        (void)graph_->find_nodes("", "", Value(), [&](const NodePtr& node) -> Result<bool> {
            all.nodes.insert(std::to_string(node->id));
            all.labels.insert(node->labels.begin(), node->labels.end());
            add(node->id, node->properties);
            for (const RelationshipPtr& each : graph_->relationships_of(*node).value()) {
                if (each->is_deleted) continue;
                all.relationships.insert(std::to_string(each->id));
                add(each->id, each->properties);
            }
            return true;
        });
        return all;
    }

  private:
    static TckResult refused(const Error& error) {
        return {.error = std::string(name_of(error.reason)), .message = error.message};
    }

    Random random_{1};
    std::unique_ptr<Graph> graph_ = std::make_unique<Graph>();
};

/// A `Source` that serves the elements of an in-memory graph, in place of a database.
class MemorySource : public Source {
  public:
    explicit MemorySource(Graph& all) : all_(all) {}

    Result<void> load_nodes(std::string_view label, std::string_view key,
                            std::span<const Value> values, Graph& graph) override {
        const auto add = [&](const NodePtr& node) -> Result<bool> {
            graph.add(Node(*node));
            return true;
        };
        has_read_all = has_read_all || key.empty();
        if (key.empty()) return all_.find_nodes(label, key, Value(), add);
        for (const Value& value : values) {
            wanted.push_back(tck_text(value));
            DLOG_TRY(all_.find_nodes(label, key, value, add));
        }
        return {};
    }
    Result<void> load_relationships(std::span<const std::int64_t> nodes, const Hop& hop,
                                    Graph& graph) override {
        ++expansions;
        for (const std::int64_t id : nodes) {
            const auto found = all_.relationships_of(Node{.id = id}, hop).value();
            for (const RelationshipPtr& each : found) add(each, hop, graph);
        }
        return {};
    }
    Result<void> load_paths(std::span<const std::int64_t> relationships, Graph& graph) override {
        for (const std::int64_t id : relationships) add(all_.relationship(id), {}, graph);
        return {};
    }
    /// Includes deleted relationships, as a database includes those whose nodes were deleted.
    std::vector<Link> read_links(std::span<const std::int64_t> nodes, const Hop& hop) override {
        std::vector<Link> links;
        for (const std::int64_t id : nodes) {
            const auto found = all_.relationships_of(Node{.id = id}, hop).value();
            for (const RelationshipPtr& each : found)
                links.push_back({.id = each->id, .from = each->from->id, .to = each->to->id});
        }
        return links;
    }

    /// Number of calls that loaded the relationships of nodes.
    int expansions = 0;
    /// Whether nodes were loaded without a property filter.
    bool has_read_all = false;
    /// The properties by which nodes were looked up.
    std::vector<std::string> wanted = {};

  private:
    /// Adds only the parts that the hop requests.
    static void add(const RelationshipPtr& each, const Hop& hop, Graph& graph) {
        if (each->is_deleted) return;
        for (Node end : {*each->from, *each->to}) {
            if (!hop.ends.labels) end.labels.clear();
            if (!hop.ends.properties) end.properties.clear();
            graph.add(std::move(end), hop.ends);
        }
        Relationship copy = *each;
        if (!hop.has_properties) copy.properties.clear();
        graph.add(std::move(copy), hop.has_properties);
    }

    Graph& all_;
};

std::string ask(Graph& graph, const std::string& text) {
    const Environment environment{.now_seconds = 1766400000};
    Ids ids;
    const Query query = bind(parse(text).value(), environment).value();
    const Table table = Interpreter(graph, environment, ids).run(query).value();
    std::string rows;
    for (const auto& row : table.rows) {
        for (const Value& value : row) rows += tck_text(value) + ' ';
        rows += '\n';
    }
    return rows;
}

/// Creates eight nodes, numbered by property `i`, and random relationships of types A and B.
void fill_by_chance(Graph& graph, Random& random) {
    std::vector<NodePtr> nodes;
    for (std::int64_t i = 0; i < 8; ++i)
        nodes.push_back(graph.create_node(i, {"N"}, {{"i", Value(i)}}));
    for (std::int64_t i = 8; i < 22; ++i) {
        const NodePtr& from = nodes[random.below(nodes.size())];
        const NodePtr& to = nodes[random.below(nodes.size())];
        graph.create_relationship(i, random.chance(1, 2) ? "A" : "B", from, to, {{"i", Value(i)}});
    }
}

TEST_CASE("a graph that is loaded as a query needs it gives the answers of one in memory") {
    Random random(7);
    const std::string end = "MATCH (b:N {i: 1}) MATCH p = ";
    for (int round = 0; round < 200; ++round) {
        Graph all;
        fill_by_chance(all, random);
        MemorySource source(all);
        for (int i = 0; i < 2; ++i) all.remove(all.relationship(random.between(8, 21)));
        const auto check = [&](const std::string& text) {
            Graph graph(&source);
            CHECK_MESSAGE(ask(graph, text) == ask(all, text), "round " << round << ": " << text);
        };
        for (const char* const path :
             {"(:N {i: 0})-[*]-(:N {i: 1})", "(:N {i: 0})-[:A*]->(:N {i: 1})",
              "(:N {i: 0})<-[*..3]-(:N {i: 1})", "(:N {i: 0})-[:A|B*]->(:N {i: 1})",
              "(:N {i: 0})-[:C*]-(b)", "(:N {i: 0})-[*]->(b)", "(b)-[*]->(:N {i: 0})"}) {
            check(end + "shortestPath(" + path + ") RETURN length(p)");
            check(end + "allShortestPaths(" + path +
                  ") RETURN [r IN relationships(p) | r.i] AS way ORDER BY way");
        }
        check("MATCH p = shortestPath((a)-[*]->(b)) WHERE a.i = 0 AND 2 = b.i RETURN length(p)");
        CHECK(source.expansions == 0);
        for (const char* const condition :
             {"none(r IN relationships(p) WHERE r.i % 3 = 0)", "length(p) > 2"})
            check(end + "allShortestPaths((:N {i: 0})-[*]-(b)) WHERE " + condition +
                  " RETURN [r IN relationships(p) | r.i] AS way ORDER BY way");
        check("MATCH (a:N)-[:A]->(b) WHERE b.i = 1 RETURN a.i ORDER BY a.i");
        check(
            "MATCH p = (a)-[*1..2]->(:N {i: 1}) RETURN [n IN nodes(p) | n.i] AS way ORDER BY way");
        check("UNWIND [0, 1] AS i MATCH (a:N {i: i})-->(b) RETURN b.i ORDER BY b.i");
        // These queries revisit partially loaded elements.
        const std::string near = "MATCH (a:N {i: 0})--()--() WITH DISTINCT a ";
        check(near + "MATCH (a)-[r]-(b:N)--(c) RETURN r.i AS x, c.i AS y ORDER BY x, y");
        check(near + "MATCH (b:N {i: 1}) RETURN b");
        check(near + "MATCH allShortestPaths((a)-[* {i: 9}]-(b:N {i: 1})) RETURN b.i");
        CHECK(!source.has_read_all);
    }
}

TEST_CASE("WHERE finds the same nodes whether it looks them up by a property or not") {
    Graph graph;
    std::int64_t id = 0;
    for (const Value& value : {Value(std::int64_t{1}), Value(1.0), Value(std::string("1")),
                               Value(true), Value(List{Value(std::int64_t{1})})}) {
        graph.create_node(id, {}, {{"i", Value(id)}, {"v", value}});
        ++id;
    }
    graph.create_node(id, {}, {{"i", Value(id)}});
    for (const char* const match : {"MATCH (a) WHERE a.v = ", "OPTIONAL MATCH (a) WHERE a.v = "})
        for (const char* const value : {"1", "1.0", "'1'", "true", "[1]", "null"}) {
            const std::string query = std::string(match) + value;
            const std::string result = " RETURN a.i AS i ORDER BY i";
            CHECK_MESSAGE(ask(graph, query + result) == ask(graph, query + " OR false" + result),
                          query);
        }
}

TEST_CASE("if a path begins at a node of another one, the nodes at its end are not looked up") {
    Graph all;
    Random random(3);
    fill_by_chance(all, random);
    MemorySource source(all);
    Graph graph(&source);
    const std::string query =
        "UNWIND [0, 1] AS i MATCH (a:N {i: i})-->(b), (b)-->(c:N {i: 2}) RETURN count(*) AS n";
    CHECK(ask(graph, query) == ask(all, query));
    CHECK(source.wanted == std::vector<std::string>{"0", "1"});
}

TEST_CASE("no relationships are loaded behind the last node that a path may reach") {
    Graph all;
    NodePtr last = all.create_node(0, {"N"}, {{"i", Value(std::int64_t{0})}});
    for (std::int64_t i = 1; i < 5; ++i) {
        NodePtr next = all.create_node(i, {"N"}, {});
        all.create_relationship(10 + i, "A", last, next, {});
        last = std::move(next);
    }
    MemorySource source(all);
    Graph graph(&source);
    CHECK(ask(graph, "MATCH (:N {i: 0})-[*..2]->(b) RETURN count(*) AS n") == "2 \n");
    CHECK(source.expansions == 2);
}

TEST_CASE("a short query that would compute without end is refused") {
    MemorySubject subject;
    const auto error_of = [&](const std::string& text) { return subject.run(text, {}).error; };
    CHECK(error_of("RETURN reduce(l = [1], x IN range(1, 50) | [l, l]) AS l") == "LimitExceeded");
    std::string comparison = "1";
    std::string pattern = "1";
    for (int i = 0; i < 40; ++i) {
        comparison = "(0 < " + comparison + " < 2)";
        pattern = "[(:A {x: " + pattern + "})-->() | 1]";
    }
    CHECK(error_of("RETURN " + comparison + " AS x") == "LimitExceeded");
    CHECK(error_of("RETURN " + pattern + " AS x") == "LimitExceeded");
}

TEST_CASE("the texts that a query keeps take no more memory than they may") {
    MemorySubject subject;
    subject.environment.text_bytes_max = 1'000'000;
    const auto error_of = [&](const std::string& text) { return subject.run(text, {}).error; };
    const std::string text = "reduce(s = 'x', j IN range(1, 12) | s + s)";  // 4 KiB
    CHECK(error_of("RETURN size([i IN range(1, 100) | " + text + "]) AS n") == "");
    CHECK(error_of("RETURN size([i IN range(1, 999) | " + text + "]) AS n") == "LimitExceeded");
    CHECK(error_of("WITH " + text + " AS s UNWIND range(1, 999) AS i RETURN count(i) AS n") ==
          "LimitExceeded");
    CHECK(error_of("UNWIND range(1, 999) AS i CREATE (:N {i: i, s: " + text + "})") ==
          "LimitExceeded");
    CHECK(error_of("UNWIND range(1, 999) AS i RETURN i, 'short' AS s") == "");
}

TEST_CASE("the elements that a query creates take no more memory than they may") {
    const auto create = [](int count) {
        Graph graph(nullptr, 100'000);
        const Environment environment;
        Random random(1);
        Ids ids{.random = [&] { return random.next(); }};
        const std::string text =
            "UNWIND range(1, " + std::to_string(count) + ") AS i CREATE ({i: i})";
        const Query query = bind(parse(text).value(), environment).value();
        const auto table = Interpreter(graph, environment, ids).run(query);
        return table ? std::string() : std::string(name_of(table.error().reason));
    };
    CHECK(create(100) == "");
    CHECK(create(1000) == "LimitExceeded");
}

TEST_CASE("a projection has a bounded number of columns") {
    MemorySubject subject;
    std::string text = "RETURN 1 AS c";
    for (std::size_t i = 1; i < kColumnsMax; ++i) text += ", 1 AS c" + std::to_string(i);
    CHECK(subject.run(text, {}).error == "");
    CHECK(subject.run(text + ", 1 AS d", {}).error == "LimitExceeded");
}

TEST_CASE("a query can be ended while it computes") {
    MemorySubject subject;
    subject.environment.look = [] { throw std::runtime_error("enough"); };
    CHECK_THROWS_AS(
        (void)subject.run("RETURN reduce(n = 0, i IN range(1, 100000) | n + i) AS n", {}),
        std::runtime_error);
}

TEST_CASE("a shortest path may be very long") {
    MemorySubject subject;
    CHECK(subject.run("UNWIND range(0, 30000) AS i CREATE (:N {i: i})", {}).error == "");
    CHECK(subject
              .run("UNWIND range(1, 30000) AS i MATCH (a:N {i: i - 1}), (b:N {i: i}) "
                   "CREATE (a)-[:NEXT]->(b)",
                   {})
              .error == "");
    const TckResult answer = subject.run(
        "MATCH (a:N {i: 0}), (b:N {i: 30000}), p = shortestPath((a)-[*]->(b)) RETURN length(p)",
        {});
    REQUIRE(answer.rows.size() == 1);
    CHECK(tck_text(answer.rows[0][0]) == "30000");
}

TEST_CASE("a duration has all the milliseconds that it is given") {
    MemorySubject subject;
    const TckResult answer =
        subject.run("RETURN duration({milliseconds: 1500000000}) AS length", {});
    REQUIRE(answer.rows.size() == 1);
    CHECK(tck_text(answer.rows[0][0]) == "'PT416H40M'");
}

/// Runs a query and returns its result, with spaces between values and commas between rows.
std::string ask(MemorySubject& subject, const std::string& text) {
    const TckResult answer = subject.run(text, {});
    std::string all = answer.error;
    for (const auto& row : answer.rows) {
        if (!all.empty()) all += ", ";
        for (std::size_t i = 0; i < row.size(); ++i) all += (i == 0 ? "" : " ") + tck_text(row[i]);
    }
    return all;
}

TEST_CASE("=~ compares a string with an expression, and nothing else with anything") {
    MemorySubject subject;
    CHECK(ask(subject, "RETURN 'a' + 'b' =~ 'ab', 'abc' =~ 'ab', NOT 'a' =~ 'b'") ==
          "true false true");
    CHECK(ask(subject, "RETURN 1 =~ '1', null =~ 'a', 'a' =~ null") == "null null null");
    CHECK(ask(subject, "RETURN 'a' =~ '('") == "InvalidArgumentValue");
}

TEST_CASE("FOREACH runs all its clauses for one element after the other") {
    MemorySubject subject;
    CHECK(ask(subject,
              "CREATE (n) FOREACH (x IN [1, 2] | SET n.before = n.now SET n.now = x) "
              "RETURN n.before, n.now") == "1 2");
    CHECK(ask(subject, "FOREACH (x IN ['a', 'b', 'a'] | MERGE (:Tag {name: x}))") == "");
    CHECK(ask(subject, "MATCH (t:Tag) RETURN count(*)") == "2");
    CHECK(ask(subject,
              "FOREACH (x IN [1, 2] | FOREACH (y IN [x, 3] | CREATE (:Pair {x: x, y: y})))") == "");
    CHECK(ask(subject, "MATCH (p:Pair) RETURN count(*), sum(p.x * p.y)") == "4 14");
    CHECK(ask(subject, "UNWIND [1, 2] AS i FOREACH (x IN null | CREATE (:No)) RETURN i") == "1, 2");
    CHECK(ask(subject, "FOREACH (x IN [1] | CREATE (:Tag)) RETURN x") == "UndefinedVariable");
    CHECK(ask(subject, "WITH 1 AS x FOREACH (x IN [1] | CREATE (:Tag))") == "VariableAlreadyBound");
    CHECK(ask(subject, "FOREACH (x IN [1] | MATCH (n) DELETE n)") == "UnexpectedSyntax");
}

TEST_CASE("CALL runs a query for each row, and joins what it returns") {
    MemorySubject subject;
    CHECK(ask(subject, "CREATE (a:P {n: 'a'})-[:K]->(:P {n: 'bb'}), (a)-[:K]->(:P {n: 'ccc'})") ==
          "");
    CHECK(ask(subject,
              "MATCH (p:P) CALL { WITH p MATCH (p)-[:K]->(q) RETURN count(q) AS known } "
              "RETURN p.n AS n, known ORDER BY n") == "'a' 2, 'bb' 0, 'ccc' 0");
    CHECK(ask(subject,
              "MATCH (p:P) CALL (p) { MATCH (p)-[:K]->(q) WITH q.n AS n RETURN p.n + n AS both } "
              "RETURN both ORDER BY both") == "'abb', 'accc'");
    CHECK(ask(subject,
              "UNWIND [1, 2] AS x CALL (*) { WITH count(*) AS n RETURN n + x AS y UNION ALL "
              "RETURN 9 AS y } RETURN x, y") == "1 2, 1 9, 2 3, 2 9");
    CHECK(ask(subject, "UNWIND [1, 2] AS x CALL (x) { CREATE (:New {x: x}) } RETURN x") == "1, 2");
    CHECK(ask(subject, "MATCH (n:New) RETURN sum(n.x)") == "3");
}

TEST_CASE("CALL sees and returns only what it says") {
    MemorySubject subject;
    const auto call = [&](const std::string& clause) {
        return ask(subject, "WITH 1 AS x " + clause + " RETURN *");
    };
    CHECK(call("CALL { RETURN x AS y }") == "UndefinedVariable");
    CHECK(call("CALL () { WITH x RETURN x AS y }") == "UndefinedVariable");
    CHECK(call("CALL (z) { RETURN 1 AS y }") == "UndefinedVariable");
    CHECK(call("CALL (x) { RETURN x }") == "VariableAlreadyBound");
    CHECK(call("CALL (x) { RETURN x + 1 }") == "NoExpressionAlias");
    CHECK(call("CALL (x) { MATCH (n) }") == "InvalidClauseComposition");
    CHECK(ask(subject, "RETURN EXISTS { CALL { CREATE (n) } RETURN 1 }") ==
          "InvalidClauseComposition");
}

TEST_CASE("what Neo4j has beside openCypher is refused with its place and with advice") {
    const auto refuses = [](const std::string& text, std::size_t at, std::string_view advice) {
        const auto query = parse(text);
        return !query && query.error().at == at && query.error().message.contains(advice);
    };
    CHECK(refuses("CREATE INDEX names IF NOT EXISTS FOR (u:User) ON (u.name)", 0, "by itself"));
    CHECK(refuses("SHOW INDEXES", 0, "FROM pg_indexes"));
    CHECK(refuses("CREATE INDEX FOR ()-[r:KNOWS]-() ON (r.since)", 0, "remove this"));
    CHECK(refuses("CREATE TEXT INDEX FOR (u:User) ON (u.name)", 0, "remove this"));
    CHECK(refuses("CREATE CONSTRAINT FOR (u:User) REQUIRE u.id IS NOT NULL", 0, "only uniqueness"));
    CHECK(refuses("LOAD CSV FROM 'a.csv' AS row RETURN row", 0, "graph import"));
    CHECK(refuses("MATCH (n) CALL db.labels() YIELD label RETURN label", 10, "labels(n)"));
    CHECK(refuses("CALL apoc.help('a')", 0, "apoc.help()"));
    CHECK(refuses("CALL { CREATE (n) } IN TRANSACTIONS", 20, "one transaction"));
    CHECK(refuses("RETURN 1; RETURN 2", 10, "dlog cypher"));
    CHECK(refuses("MATCH (n) RETURN n {.name}", 19, "{name: n.name}"));
    CHECK(refuses("MATCH (n:A|B) RETURN n", 10, "n:A OR n:B"));
    CHECK(refuses("RETURN COUNT { (n) }", 7, "size("));
    CHECK(parse("CREATE index = (:A)-[:R]->(:B)").has_value());
}

TEST_CASE("a query cannot name the elements of patterns that have no variable") {
    for (const char* const text :
         {"CREATE (``)", "CREATE ()-[``:R]->()", "MERGE (` 1`)", "MATCH ` p` = () RETURN 1",
          "MATCH () CALL (` 1`) { RETURN 1 AS x } RETURN x"}) {
        CAPTURE(text);
        const auto query = parse(text);
        REQUIRE(!query);
        CHECK(query.error().message.contains("variable"));
    }
    CHECK(parse("CREATE (`a b` {` c`: 1}) RETURN 1 AS ` d`").has_value());
}

TEST_CASE("the properties in a pattern may refer to what stands before them") {
    MemorySubject subject;
    CHECK(subject.run("CREATE (:A {x: 1})-[:R]->(b:B {x: 1}), (:A {x: 2})-[:R]->(b)", {}).error ==
          "");
    const TckResult answer = subject.run("MATCH (b:B) MATCH (a)-->(b {x: a.x}) RETURN a.x", {});
    CHECK(answer.message == "");
    CHECK(answer.rows.size() == 1);
}

TEST_CASE("an integer equals a float only if it is the same number") {
    MemorySubject subject;
    const TckResult answer = subject.run(
        "UNWIND [9007199254740993, 9007199254740992] AS x "
        "RETURN x = 9007199254740992.0, x > 9007199254740992.0",
        {});
    REQUIRE(answer.rows.size() == 2);
    CHECK(tck_text(Value(answer.rows[0])) == "[false, true]");
    CHECK(tck_text(Value(answer.rows[1])) == "[true, false]");
}

TEST_CASE("beside an aggregate, a pattern is refused") {
    MemorySubject subject;
    CHECK(subject.run("MATCH (a) RETURN exists((a)-->()) AND count(*) > 0 AS x", {}).error ==
          "AmbiguousAggregationExpression");
}

TEST_CASE("the conformance suite of openCypher holds, but for what the guide lists" *
          doctest::skip(!has_public_suite("opencypher"))) {
    const auto dir = public_suite_path("opencypher") / "tck";
    const auto scenarios = read_tck((dir / "features").string());
    const char* const filter = std::getenv("DLOG_TCK");
    MemorySubject subject;
    TckFailures failures("docs/guides/models/property-graphs.md");
    std::size_t checked = 0;
    for (const TckScenario& scenario : scenarios) {
        if (filter != nullptr && !scenario.name.contains(filter)) continue;
        const auto problem = run_tck(scenario, subject, (dir / "graphs").string());
        // Skip scenarios that need time zones. The engine's tests run them.
        if (problem && problem->contains("unknown time zone")) continue;
        const auto wrong = failures.check(scenario.name, problem);
        CHECK_MESSAGE(!wrong, scenario.name << ": " << wrong.value_or(""));
        ++checked;
    }
    CHECK(checked > 0);
    CHECK(scenarios.size() > 3800);
    if (filter == nullptr) CHECK(failures.unmet() == "");
}

}  // namespace
}  // namespace dlog::cypher
