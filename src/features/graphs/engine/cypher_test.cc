/// cypher() over stored graphs, and openCypher's conformance suite
/// (https://github.com/opencypher/openCypher, tck/) in the directory that DLOG_SUITES names.
#include <doctest/doctest.h>

#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <limits>
#include <thread>

#include "base/quotes.h"
#include "base/testing_suites.h"
#include "graphs/cypher/json.h"
#include "graphs/cypher/testing_tck.h"
#include "graphs/cypher/translator/translator_state.h"
#include "graphs/engine/testing_graphs.h"

namespace dlog::contract {
namespace {

std::string call(const std::string& graph, const std::string& query,
                 const std::string& parameters = "{}") {
    return "CALL cypher('" + graph + "', " + sql_string(query) + ", " + sql_string(parameters) +
           ')';
}

struct Social {
    std::shared_ptr<TestingLog> log = std::make_shared<TestingLog>();
    GraphSession sql{log};

    Social() {
        REQUIRE(sql("CREATE GRAPH social") == "");
        REQUIRE(sql(call("social",
                         "CREATE (a:User {name: 'Ada', age: 36}), (b:User {name: 'Bob', age: 41}), "
                         "(c:User {name: 'Cid'}), (a)-[:FOLLOWS {since: 2020}]->(b), "
                         "(b)-[:FOLLOWS]->(c), (c)-[:FOLLOWS]->(a)")) == "");
    }
    std::string operator()(const std::string& query, const std::string& parameters = "{}") {
        return sql(call("social", query, parameters));
    }
};

TEST_CASE("a graph is a table, and what Cypher creates are its records") {
    Social graph;
    const auto records = graph.log->records("social");
    REQUIRE(records.size() == 6);
    CHECK(*records[0].value == R"({"labels":["User"],"props":{"age":36,"name":"Ada"}})");
    CHECK(records[3].value->starts_with(R"({"type":"FOLLOWS","from":)"));
    CHECK(graph.sql("SELECT count(*) FROM social WHERE \"from\" IS NULL") == "3\n");
    CHECK(graph.sql("SELECT props->>'name' FROM social WHERE list_contains(labels, 'User') "
                    "ORDER BY 1") == "Ada\nBob\nCid\n");
}

TEST_CASE("cypher() stands in any SELECT, with parameters") {
    Social graph;
    CHECK(graph.sql("SELECT * FROM cypher('social', 'MATCH (u:User)-[:FOLLOWS]->(f) RETURN "
                    "toString(u.name) AS who, toString(f.name) AS whom ORDER BY who')") ==
          "Ada|Bob\nBob|Cid\nCid|Ada\n");
    CHECK(graph.sql("CREATE TEMP TABLE cities AS SELECT 'Ada' AS name, 'London' AS city") == "");
    CHECK(graph.sql("SELECT city, f.age FROM cypher('social', 'MATCH (u) RETURN toString(u.name) "
                    "AS name, toInteger(u.age) AS age') f JOIN cities USING (name)") ==
          "London|36\n");
    CHECK(graph.sql("SELECT n FROM cypher('social', 'MATCH (u {name: $name}) RETURN u.age AS n', "
                    "{'name': 'Bob'})") == "41\n");
    CHECK(graph.sql("SELECT n FROM cypher('social', 'MATCH (u) WHERE u.age > $least RETURN u.age "
                    "AS n', $1)",
                    {R"({"least":40})"}) == "41\n");
    CHECK(graph.sql("SELECT * FROM cypher('social', 'CREATE (n)')").starts_with("0A000 "));
    CHECK(graph.sql("SELECT * FROM cypher('nowhere', 'RETURN 1')").starts_with("42P01 "));
    CHECK(graph.sql("SELECT * FROM cypher('social', 'MATCH (n) RETURN m')").starts_with("42703 "));
}

TEST_CASE("results have SQL's types where they are known") {
    Social graph;
    const auto answer = graph.sql.run(
        call("social",
             "MATCH (n {name: 'Ada'}) RETURN count(*) AS a, 1.5 AS b, 'x' AS c, true AS "
             "d, date('2026-12-22') AS e, n.name AS f"));
    REQUIRE(!answer.error);
    std::vector<Type> types;
    for (const Column& column : answer.columns) types.push_back(column.type);
    CHECK(types == std::vector{Type::kInt64, Type::kDouble, Type::kText, Type::kBool, Type::kDate,
                               Type::kJson});
    CHECK(answer.text() == "1|1.5|x|true|20809|\"Ada\"\n");
}

TEST_CASE("a graph of tables names columns that they have") {
    GraphSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("CREATE TABLE users (id BIGINT PRIMARY KEY, name VARCHAR)") == "");
    REQUIRE(sql("CREATE TABLE sales (buyer BIGINT, seller BIGINT)") == "");
    REQUIRE(sql("INSERT INTO users VALUES (1, 'Ada'), (2, 'Bob')") == "");
    REQUIRE(sql("INSERT INTO sales VALUES (1, 2)") == "");
    const auto create = [&](const std::string& vertex, const std::string& seller) {
        return sql("CREATE PROPERTY GRAPH shop VERTEX TABLES (" + vertex +
                   ") EDGE TABLES (sales SOURCE KEY (buyer) REFERENCES users DESTINATION KEY (" +
                   seller + ") REFERENCES users LABEL BOUGHT_FROM)");
    };
    CHECK(create("users", "vendor").starts_with("42703 "));
    CHECK(create("users KEY (number)", "seller").starts_with("42703 "));
    CHECK(create("users, products", "seller").starts_with("42P01 "));
    REQUIRE(create("users", "seller") == "");
    CHECK(sql(call("shop", "MATCH (a)-[:BOUGHT_FROM]->(b) RETURN a.name, b.name")) ==
          "\"Ada\"|\"Bob\"\n");
}

TEST_CASE("the times in a graph of tables are Cypher's") {
    GraphSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("CREATE TABLE visits (id BIGINT PRIMARY KEY, day DATE, clock TIME, "
                "start TIMESTAMP, finish TIMESTAMPTZ)") == "");
    REQUIRE(sql("INSERT INTO visits VALUES (1, '2024-02-29', '09:30', '2024-02-29 09:30:00', "
                "'2024-02-29 10:00:00+00'), (2, 'infinity', NULL, NULL, NULL)") == "");
    REQUIRE(sql("CREATE PROPERTY GRAPH diary VERTEX TABLES (visits)") == "");
    CHECK(sql(call("diary",
                   "MATCH (v) WHERE v.day = date('2024-02-29') AND v.clock < localtime('10:00') "
                   "AND v.start > localdatetime('2024-02-29T09:00') "
                   "AND v.finish < datetime('2024-02-29T10:00:01Z') RETURN v.id, v.day.month")) ==
          "1|2\n");
    CHECK(sql(call("diary", "MATCH (v {id: 2}) RETURN v.day")) == "\"infinity\"\n");
}

TEST_CASE("a graph of tables has numbers that JSON does not have") {
    GraphSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("CREATE TABLE probes (id BIGINT PRIMARY KEY, t DOUBLE)") == "");
    REQUIRE(sql("INSERT INTO probes VALUES (1, 'NaN'), (2, '-inf'), (3, 1.5), (4, NULL)") == "");
    REQUIRE(sql("CREATE PROPERTY GRAPH heat VERTEX TABLES (probes)") == "");
    CHECK(sql(call("heat", "MATCH (p) RETURN p.id, toString(p.t) ORDER BY p.id")) ==
          "1|NaN\n2|-Infinity\n3|1.5\n4|NULL\n");
    CHECK(sql(call("heat", "MATCH (p) WHERE p.t < 2 RETURN p.id ORDER BY p.id")) == "2\n3\n");
}

TEST_CASE("hours are time that passes, and days are those of the calendar") {
    const auto log = std::make_shared<TestingLog>();
    GraphSession sql(log);
    REQUIRE(sql("CREATE GRAPH g") == "");
    const auto value = [&](const std::string& expression) {
        return sql(call("g", "RETURN toString(" + expression + ") AS x"));
    };
    // Clocks in Oslo go forward at 2:00 on 31 March, and back at 3:00 on 27 October.
    const auto oslo = [](const std::string& time) {
        return "datetime('2024-" + time + "[Europe/Oslo]')";
    };
    CHECK(value("duration({milliseconds: 500}) * 1e10") ==
          value("duration({seconds: 5000000000})"));
    CHECK(value(oslo("03-30T12:00") + " + duration('PT24H')") ==
          "2024-03-31T13:00+02:00[Europe/Oslo]\n");
    CHECK(value(oslo("03-30T12:00") + " + duration('P1D')") ==
          "2024-03-31T12:00+02:00[Europe/Oslo]\n");
    CHECK(value(oslo("03-31T12:00") + " - duration('PT24H')") ==
          "2024-03-30T11:00+01:00[Europe/Oslo]\n");
    CHECK(value(oslo("03-31T02:30")) == "2024-03-31T03:30+02:00[Europe/Oslo]\n");
    CHECK(value(oslo("03-30T02:30") + " + duration('P1D')") ==
          "2024-03-31T03:30+02:00[Europe/Oslo]\n");

    CHECK(value(oslo("10-27T02:30")) == "2024-10-27T02:30+02:00[Europe/Oslo]\n");
    CHECK(value(oslo("10-27T02:30") + " + duration('PT1H')") ==
          "2024-10-27T02:30+01:00[Europe/Oslo]\n");
    CHECK(value(oslo("10-28T02:30") + " - duration('P1D')") ==
          "2024-10-27T02:30+01:00[Europe/Oslo]\n");
    CHECK(value("datetime(" + oslo("10-27T02:30") + " + duration('PT1H'))") ==
          "2024-10-27T02:30+01:00[Europe/Oslo]\n");

    CHECK(value("duration.between(" + oslo("03-30T12:00") + ", " + oslo("03-31T12:00") + ")") ==
          "P1D\n");
    CHECK(value("duration.inDays(" + oslo("03-30T12:00") + ", " + oslo("03-31T12:00") + ")") ==
          "P1D\n");
    CHECK(value("duration.inSeconds(" + oslo("03-30T12:00") + ", " + oslo("03-31T12:00") + ")") ==
          "PT23H\n");
}

TEST_CASE("what other programs write cannot pass for an element, nor hide one") {
    Social graph;
    graph.log->append(
        "social", 0,
        {{.key = "99", .value = R"({"labels":["Odd"],"props":{"~x":1,"like":{"~node":5}}})"}});
    CHECK(graph("MATCH (o:Odd) RETURN o.`~x`, o.like") == "1|{\"~node\":5}\n");
    CHECK(graph("MATCH (o:Odd) SET o.seen = true RETURN o.`~x`, o.like") == "1|{\"~node\":5}\n");
    CHECK(graph("MATCH (o:Odd {`~x`: 1}) RETURN o.seen") == "true\n");
    CHECK(graph("RETURN $n", R"({"n":{"~node":5}})").starts_with("22023 "));
}

TEST_CASE("the past of a graph can be asked") {
    Social graph;
    CHECK(graph("MATCH (u {name: 'Ada'}) SET u.age = 37 RETURN u.age") == "37\n");
    CHECK(graph("MATCH (u {name: 'Cid'}) DETACH DELETE u") == "");
    CHECK(graph("MATCH (u) RETURN count(*)") == "2\n");
    graph.log->mark_copied("social");
    // The testing log's records are a second apart; six were there before the changes.
    CHECK(graph.sql("SELECT * FROM cypher('social', 'MATCH (u:User) RETURN count(*), min(u.age)', "
                    "at => TIMESTAMPTZ '2020-01-01 00:00:05Z')") == "3|36\n");
}

TEST_CASE("all changes of a query are one transaction") {
    Social graph;
    CHECK(graph("MATCH (u:User) SET u.seen = true WITH u MATCH (u) WHERE u.name = 'Bob' DELETE u")
              .starts_with("23503 "));
    CHECK(graph("MATCH (u:User) WHERE u.seen RETURN count(*)") == "0\n");
    CHECK(graph.sql("BEGIN") == "");
    CHECK(graph("CREATE (:Page {url: '/'})") == "");
    CHECK(graph("MATCH (p:Page) RETURN count(*)") == "1\n");
    CHECK(graph.sql("ROLLBACK") == "");
    CHECK(graph("MATCH (p:Page) RETURN count(*)") == "0\n");
}

TEST_CASE("after a failure, a transaction takes no queries") {
    Social graph;
    CHECK(graph.sql("BEGIN") == "");
    CHECK(graph("MATCH (u {name: 'Ada'}) RETURN u.age / 0").starts_with("22"));
    CHECK(graph("CREATE (:Page)").starts_with("25P02 "));
    CHECK(graph("MATCH (u) RETURN u").starts_with("25P02 "));
    CHECK(graph.sql("ROLLBACK") == "");
    CHECK(graph("MATCH (u) RETURN count(*)") == "3\n");
}

TEST_CASE("a query that the interpreter runs can be interrupted") {
    Social graph;
    std::atomic<bool> has_ended = false;
    const auto calls = graph.log->calls_of_ranges();
    std::thread other([&] {
        // A DuckDB query clears an earlier interrupt. After the last query, the statement fetches
        // the log's offset ranges, and then the interpreter starts.
        while (!has_ended && graph.log->calls_of_ranges() == calls) std::this_thread::yield();
        graph.sql.session().interrupt();
    });
    const std::string answer = graph(
        "FOREACH (i IN range(1, 10000) | "
        "CREATE (:N {n: reduce(n = 0, j IN range(1, 10000) | n + i * j)}))");
    has_ended = true;
    other.join();
    CHECK(answer == "57014 canceling statement due to user request");
    CHECK(graph("MATCH (n:N) RETURN count(n)") == "0\n");
}

TEST_CASE("those who merge the same at the same time make it once") {
    Social graph;
    constexpr int kWriters = 4;
    constexpr int kPages = 10;
    std::vector<std::thread> writers;
    std::vector<std::string> errors(kWriters);
    for (int writer = 0; writer < kWriters; ++writer) {
        writers.emplace_back([&, writer] {
            GraphSession own(graph.log);
            for (int page = 0; page < kPages; ++page)
                errors[writer] +=
                    own(call("social",
                             "MATCH (u:User {name: 'Ada'}) MERGE (p:Page {number: $n}) "
                             "ON CREATE SET p.hits = 1 ON MATCH SET p.hits = p.hits + 1 "
                             "MERGE (u)-[:SAW]->(p)",
                             "{\"n\":" + std::to_string(page) + '}'));
        });
    }
    for (std::thread& writer : writers) writer.join();
    for (const std::string& error : errors) CHECK(error == "");
    CHECK(graph("MATCH (p:Page) RETURN count(*), sum(p.hits)") ==
          std::to_string(kPages) + '|' + std::to_string(kPages * kWriters) + '\n');
    CHECK(graph("MATCH (:User)-[s:SAW]->(:Page) RETURN count(s)") == std::to_string(kPages) + '\n');
}

TEST_CASE("paths of any length and shortest paths are found, and there is an end to it") {
    Social graph;
    CHECK(graph("MATCH (a {name: 'Ada'})-[:FOLLOWS*1..2]->(b) RETURN b.name ORDER BY b.name") ==
          "\"Bob\"\n\"Cid\"\n");
    CHECK(graph("MATCH p = shortestPath((a {name: 'Ada'})-[:FOLLOWS*]->(b {name: 'Cid'})) RETURN "
                "length(p)") == "2\n");
    CHECK(graph("UNWIND range(1, 12) AS i UNWIND range(1, 12) AS j WITH i, j WHERE i <> j MERGE "
                "(a:N {i: i}) MERGE (b:N {i: j}) CREATE (a)-[:R]->(b)") == "");
    CHECK(graph("MATCH (:N {i: 1})-[:R*]->(b) RETURN count(b)").contains("follows too many paths"));
}

TEST_CASE("case conversion and trimming cover all of Unicode") {
    Social graph;
    CHECK(graph("RETURN toUpper('grüß'), toLower('ÉЖ'), trim('\u2003a\u3000')") == "GRÜSS|éж|a\n");
}

TEST_CASE("=~ matches whole strings, in SQL and where a query changes the graph") {
    Social graph;
    CHECK(graph("MATCH (u:User) WHERE u.name =~ '(?i)a.*' RETURN u.name") == "\"Ada\"\n");
    CHECK(graph("MATCH (u:User) WHERE u.name =~ 'a.*|A|.*b.' OR u.age =~ '36' RETURN u.name") ==
          "");
    CHECK(graph("MATCH (u:User) WHERE u.name =~ 'B.b' SET u.is_found = true RETURN u.name") ==
          "\"Bob\"\n");
    CHECK(graph("MATCH (u:User) WHERE u.name =~ '(' RETURN u.name").starts_with("22023 "));
}

TEST_CASE("FOREACH and CALL change and ask a stored graph") {
    Social graph;
    CHECK(graph("MATCH (a:User {name: 'Ada'}) FOREACH (name IN ['x', 'y', 'x'] | "
                "MERGE (t:Tag {name: name}) MERGE (a)-[:HAS]->(t))") == "");
    CHECK(graph("MATCH (:User)-[h:HAS]->(t:Tag) RETURN count(h), count(DISTINCT t)") == "2|2\n");
    CHECK(graph("MATCH (u:User) CALL { WITH u MATCH (u)-[:FOLLOWS]->(f) RETURN f.name AS name } "
                "RETURN u.name, name ORDER BY name") ==
          "\"Cid\"|\"Ada\"\n\"Ada\"|\"Bob\"\n\"Bob\"|\"Cid\"\n");
    CHECK(graph("MATCH (t:Tag) CALL (t) { SET t.used = true } RETURN count(t.used)") == "2\n");
    CHECK(graph.sql("SELECT * FROM cypher('social', 'CALL { RETURN 1 AS a } RETURN a')")
              .starts_with("0A000 "));
    CHECK(graph("CREATE TEXT INDEX FOR (u:User) ON (u.name)").contains("remove this statement"));
}

TEST_CASE("shortest paths are searched in what the transaction sees") {
    Social graph;
    const std::string length =
        "MATCH (a:User {name: 'Ada'}), (c:User {name: 'Cid'}) MATCH p = "
        "shortestPath((a)-[:FOLLOWS|KNOWS*]->(c)) RETURN length(p)";
    CHECK(graph(length) == "2\n");
    CHECK(graph.sql("BEGIN") == "");
    CHECK(graph("MATCH (a:User {name: 'Ada'}), (c:User {name: 'Cid'}) CREATE (a)-[:KNOWS]->(c)") ==
          "");
    CHECK(graph(length) == "1\n");
    CHECK(graph.sql("ROLLBACK") == "");
    CHECK(graph(length) == "2\n");
    CHECK(graph("MATCH p = allShortestPaths((a {name: 'Ada'})-[*]-(b:User {name: 'Cid'})) "
                "RETURN length(p)") == "1\n");
    CHECK(graph("MATCH (:User {name: 'Bob'})-[f:FOLLOWS]->() DELETE f") == "");
    CHECK(graph(length) == "");
    // This relationship's end node never existed.
    CHECK(graph.sql("INSERT INTO social (id, type, \"from\", \"to\") SELECT 1, 'KNOWS', id, 2 FROM "
                    "social WHERE props->>'name' = 'Ada'") == "");
    CHECK(graph.sql("INSERT INTO social (id, type, \"from\", \"to\") SELECT 3, 'KNOWS', 2, id FROM "
                    "social WHERE props->>'name' = 'Cid'") == "");
    CHECK(graph(length) == "");
}

/// Creates a graph large enough for index lookups. Each number has relationships to its successor
/// and to its double.
void make_large_graph(GraphSession& sql) {
    REQUIRE(sql("CREATE GRAPH large") == "");
    REQUIRE(sql("INSERT INTO large (id, labels, props) SELECT i, ['N'], '{\"i\":' || i || '}' "
                "FROM range(10000) t(i)") == "");
    REQUIRE(sql("INSERT INTO large (id, type, \"from\", \"to\") SELECT 10000 + i, 'NEXT', i, i + 1 "
                "FROM range(9999) t(i)") == "");
    REQUIRE(
        sql("INSERT INTO large (id, type, \"from\", \"to\") SELECT 20000 + i, 'TWICE', i, 2 * i "
            "FROM range(1, 5000) t(i)") == "");
}

TEST_CASE("statements that see a large graph at different times share its indexes") {
    const auto log = std::make_shared<TestingLog>();
    GraphSession writer(log);
    make_large_graph(writer);
    const std::string length =
        call("large", "MATCH p = shortestPath((:N {i: 1})-[*]->(:N {i: 8191})) RETURN length(p)");
    GraphSession early(log);
    GraphSession late(log);
    CHECK(early(kBeginRepeatableRead) == "");
    CHECK(early(length) == "24\n");
    CHECK(writer(call("large", "MATCH (a:N {i: 1}), (b:N {i: 4095}) CREATE (a)-[:NEXT]->(b)")) ==
          "");
    CHECK(late(kBeginRepeatableRead) == "");
    CHECK(late("SELECT count(*) FROM large WHERE id = 1") == "1\n");
    CHECK(writer(call("large", "MATCH (:N {i: 8190})-[r:NEXT]->() DELETE r")) == "");
    CHECK(writer(length) == "");
    CHECK(early(length) == "24\n");
    CHECK(late(length) == "3\n");
    CHECK(late("ROLLBACK") == "");
    CHECK(late(length) == "");

    const std::string doubles =
        call("large",
             "MATCH (a:N {i: 5}) RETURN [x IN [1, 2] | [(a)-[:TWICE]->(b) | x * b.i]] AS found");
    CHECK(writer(doubles) == "[[10],[20]]\n");
    CHECK(writer(call("large", "MATCH (:N {i: 5})-[r:TWICE]->() DELETE r")) == "");
    CHECK(writer(doubles) == "[[],[]]\n");
    CHECK(early(doubles) == "[[10],[20]]\n");

    const auto reached = [](const std::string& value) {
        return call("large", "MATCH p = shortestPath((:N {i: " + value +
                                 "})-[:NEXT]->(b:N {i: 8})) RETURN b.i");
    };
    CHECK(writer(call("large", "MATCH (a:N {i: 7}) SET a.i = 'seven'")) == "");
    CHECK(writer(reached("7")) == "");
    CHECK(writer(reached("'seven'")) == "8\n");
    CHECK(early(reached("7.0")) == "8\n");
    CHECK(early(reached("'seven'")) == "");
}

TEST_CASE("a search for a path that passes much of a large graph goes on without the indexes") {
    GraphSession sql(std::make_shared<TestingLog>());
    make_large_graph(sql);
    CHECK(sql(call("large",
                   "UNWIND [9997, 9998, 9999] AS i MATCH p = "
                   "shortestPath((:N {i: 0})-[:NEXT*]->(:N {i: i})) RETURN length(p)")) ==
          "9997\n9998\n9999\n");
}

TEST_CASE("hops and shortest paths in a large graph begin no query of DuckDB's") {
    const auto engine = open_graph_engine({.table_tail_records = 6000, .threads = 1});
    GraphSession sql(std::make_shared<TestingLog>(), *engine);
    make_large_graph(sql);
    REQUIRE(sql(call("large", "MATCH (a:N {i: 5}) SET a.name = 'five'")) == "");
    REQUIRE(sql("SELECT count(*) FROM large") == "24998\n");
    const auto query_number = [&] { return std::stoll(sql("SELECT current_query_id()")); };
    const auto number = query_number();
    CHECK(sql("CALL cypher('large', 'MATCH (:N {i: $i})-[*2]->(b) RETURN sum(b.i)', $1)",
              {R"({"i":3})"}) == "32\n");
    CHECK(sql("CALL cypher('large', $$MATCH p = shortestPath(({name: 'five'})-[*]->(:N {i: 21})) "
              "RETURN length(p)$$)") == "3\n");
    CHECK(query_number() - number == 1);
}

TEST_CASE("what was read of a large graph is forgotten when its log loses its end") {
    const auto log = std::make_shared<TestingLog>();
    GraphSession sql(log);
    make_large_graph(sql);
    const std::string next = call("large", "MATCH (:N {i: 7})-[:NEXT]->(n) RETURN n.i");
    CHECK(sql(next) == "8\n");
    log->lose_end("large", 0, 10000);
    CHECK(sql("INSERT INTO large (id, type, \"from\", \"to\") SELECT 50000 + i, 'NEXT', i % 9998, "
              "i % 9998 + 2 FROM range(15000) t(i)") == "");
    CHECK(sql(next) == "9\n9\n");
}

TEST_CASE("a query that looks at few nodes of a large graph gives the columns and rows of SQL") {
    const auto log = std::make_shared<TestingLog>();
    GraphSession sql(log);
    make_large_graph(sql);
    const auto compare = [&](const std::string& query, const std::string& parameters = "{}") {
        const std::string called = call("large", query, parameters);
        const Answer narrow = sql.run(called);
        // A query whose first pattern has no property is always translated to SQL.
        const Answer usual =
            sql.run(call("large", "OPTIONAL MATCH (:None) WITH 1 AS one " + query, parameters));
        const Answer in_from = sql.run("SELECT * FROM " + called.substr(called.find("cypher(")));
        CHECK_MESSAGE(in_from.text() == usual.text(), query);
        CHECK_MESSAGE(!narrow.error, query << ": " << narrow.text());
        CHECK_MESSAGE(narrow.text() == usual.text(), query);
        REQUIRE(narrow.columns.size() == usual.columns.size());
        for (std::size_t i = 0; i < narrow.columns.size(); ++i) {
            CHECK(narrow.columns[i].name == usual.columns[i].name);
            CHECK(narrow.columns[i].type == usual.columns[i].type);
        }
        return narrow.text();
    };
    compare(
        "MATCH p = (a:N {i: 5})-[r:TWICE]->(b) RETURN a, r, p, b.i, id(b) AS id, 1.5 AS x, "
        "'a' AS text, a.i = 5 AS is_five, date('2026-12-22') AS day");
    CHECK(compare("MATCH (a)-->(b) WHERE b.i = 8 RETURN a.i AS i ORDER BY i DESC") == "7\n4\n");
    CHECK(compare("MATCH (a:N {i: 5}) OPTIONAL MATCH (a)-[:NO]->(b) RETURN b, count(b)") ==
          "NULL|0\n");
    CHECK(compare("UNWIND $all AS i MATCH (a:N {i: i}) RETURN a.i ORDER BY a.i",
                  R"({"all":[3,null,1.0,"2"]})") == "1\n3\n");
    CHECK(compare("MATCH (a:N {i: $i}) RETURN a", R"({"i":null})") == "");
    CHECK(compare("MATCH (a:N {i: $i}) RETURN a", R"({"i":[5]})") == "");
    // These queries exceed the interpreter's limits, or fail.
    CHECK(compare("MATCH (a:N {i: 5}), (b:N) RETURN count(b)") == "10000\n");
    CHECK(sql(call("large", "MATCH (a:N {i: 5}) RETURN a.i[0]")).starts_with("42804 "));
    log->mark_copied("large");
    CHECK(sql("CALL cypher('large', 'MATCH (a:N {i: 5000}) RETURN a', "
              "at => TIMESTAMPTZ '2020-01-01 00:00:05Z')") == "");
}

TEST_CASE("a statement for few nodes of a large graph runs again after changes") {
    GraphSession sql(std::make_shared<TestingLog>());
    make_large_graph(sql);
    const auto statement = sql.session().prepare(
        "CALL cypher('large', 'MATCH (a:N {i: $i})-[:TWICE]->(b) RETURN b.i ORDER BY b.i', $1)");
    REQUIRE(statement.has_value());
    const std::vector<std::optional<std::string>> five = {R"({"i":5})"};
    const auto run = [&] {
        const auto rows = (*statement)->run(five);
        REQUIRE(rows.has_value());
        std::string found;
        for (auto chunk = (*rows)->next(); chunk && *chunk != nullptr; chunk = (*rows)->next())
            for (std::size_t row = 0; row < (*chunk)->row_count; ++row)
                found += text_at((*statement)->columns()[0], (*chunk)->columns[0], row) + ' ';
        return found;
    };
    CHECK(run() == "10 ");
    CHECK(sql(call("large", "MATCH (a:N {i: 5}), (b:N {i: 7}) CREATE (a)-[:TWICE]->(b)")) == "");
    CHECK(run() == "7 10 ");
    CHECK(sql("BEGIN") == "");
    CHECK(sql(call("large", "MATCH (:N {i: 5})-[r:TWICE]->(:N {i: 10}) DELETE r")) == "");
    CHECK(run() == "7 ");
    CHECK(sql("ROLLBACK") == "");
    CHECK(run() == "7 10 ");

    const auto file = (*statement)->run_as_file(FileFormat::kArrow, five);
    REQUIRE(file.has_value());
    const auto piece = (*file)->next();
    CHECK((piece && *piece != nullptr));
}

TEST_CASE("the nodes at the ends of a relationship are whole, wherever a query asks for them") {
    Social graph;
    CHECK(graph("MATCH ()-[r]->(b) WHERE startNode(r).name = 'Ada' RETURN b.name") == "\"Bob\"\n");
    CHECK(graph("MATCH ({name: 'Ada'})-[rs:FOLLOWS*2]->() WITH endNode(rs[0]) AS bob "
                "SET bob.seen = true RETURN bob.name") == "\"Bob\"\n");
    CHECK(graph("MATCH (u:User {seen: true}) RETURN u.age") == "41\n");
}

TEST_CASE("elements that come out of a list are matched like any others") {
    Social graph;
    CHECK(graph("MATCH (u:User) WITH collect(u) AS us UNWIND us AS u "
                "OPTIONAL MATCH (u)-->(f {name: 'Bob'}) RETURN u.name, f.name ORDER BY u.name") ==
          "\"Ada\"|\"Bob\"\n\"Bob\"|NULL\n\"Cid\"|NULL\n");
    // A relationship matches at most once in a pattern.
    CHECK(graph("MATCH ({name: 'Ada'})-[r]->() WITH collect(r) AS rs UNWIND rs AS r "
                "MATCH ()-[r]-()-[s]-() RETURN count(s)") == "2\n");
}

TEST_CASE("numbers are compared and grouped by value, however they are written") {
    Social graph;
    CHECK(graph("CREATE (:N {x: 1}), (:N {x: 1.0}), (:N {x: 100000.0}), (:N {x: -0.0})") == "");
    CHECK(graph("MATCH (n:N {x: 1}) RETURN count(*)") == "2\n");
    CHECK(graph("MATCH (n:N {x: 100000}) RETURN count(*)") == "1\n");
    CHECK(graph("MATCH (n:N {x: 0}) RETURN count(*)") == "1\n");
    CHECK(graph("MATCH (n:N) WITH DISTINCT n.x AS x RETURN count(*)") == "3\n");
    CHECK(graph("MATCH (n:N) WITH n.x AS x, count(*) AS many RETURN many ORDER BY x") ==
          "1\n2\n1\n");
    CHECK(graph.sql("SELECT count(*) FROM cypher('social', "
                    "'MATCH (n:N) RETURN n.x AS x UNION RETURN 1.0 AS x')") == "3\n");
}

/// Reads elements back from the JSON in which cypher() shows them.
cypher::Value read_shown(const cypher::Value& value) {
    using namespace cypher;
    if (value.kind() == Kind::kList) {
        List list;
        for (const Value& each : value.list()) list.push_back(read_shown(each));
        return Value(std::move(list));
    }
    // JSON has no such number.
    if (value.kind() == Kind::kString && value.text() == "NaN")
        return Value(std::numeric_limits<double>::quiet_NaN());
    if (value.kind() != Kind::kMap) return value;
    const Map& map = value.map();
    const auto at = [&](const char* name) { return map.at(name); };
    if (map.size() == 3 && map.contains("labels") && map.contains("props")) {
        cypher::Node node{.id = at("id").integer(), .properties = at("props").map()};
        for (const Value& label : at("labels").list()) node.labels.push_back(label.text());
        return Value(std::make_shared<cypher::Node>(std::move(node)));
    }
    if (map.size() == 5 && map.contains("from") && map.contains("props")) {
        const auto end = [&](const char* name) {
            return std::make_shared<cypher::Node>(cypher::Node{.id = at(name).integer()});
        };
        return Value(std::make_shared<Relationship>(Relationship{.id = at("id").integer(),
                                                                 .type = at("type").text(),
                                                                 .from = end("from"),
                                                                 .to = end("to"),
                                                                 .properties = at("props").map()}));
    }
    if (map.size() == 2 && map.contains("nodes") && map.contains("relationships")) {
        Path path;
        for (const Value& each : at("nodes").list()) path.nodes.push_back(read_shown(each).node());
        for (const Value& each : at("relationships").list())
            path.relationships.push_back(read_shown(each).relationship());
        return Value(std::move(path));
    }
    Map all;
    for (const auto& [name, each] : map) all[name] = read_shown(each);
    return Value(std::move(all));
}

cypher::Value value_at(const Column& column, const Values& values, std::size_t row) {
    if (values.is_null_at(row)) return {};
    if (column.type == Type::kDouble) return cypher::Value(values.at<double>(row));
    if (column.type == Type::kInt64) return cypher::Value(values.at<std::int64_t>(row));
    if (column.type == Type::kBool) return cypher::Value(values.at<bool>(row));
    if (column.type == Type::kJson)
        return read_shown(cypher::decode(values.at<std::string_view>(row)).value());
    if (column.type == Type::kDate)
        return cypher::Value(cypher::Temporal{.days = values.at<std::int32_t>(row)});
    return cypher::Value(text_at(column, values, row));
}

/// Runs the suite through CALL, which uses SQL or the interpreter.
class StoredSubject : public cypher::TckSubject {
  public:
    StoredSubject() { REQUIRE(sql_("CREATE GRAPH tck") == ""); }

    void clear() override {
        if (std::exchange(is_changed_, false)) REQUIRE(sql_("DELETE FROM tck") == "");
    }

    cypher::TckResult run(const std::string& query, const cypher::Map& parameters) override {
        const auto statement =
            sql_.session().prepare(call("tck", query, cypher::encode(cypher::Value(parameters))));
        if (!statement) return refused(statement.error());
        const auto rows = (*statement)->run({});
        if (!rows) return refused(rows.error());
        cypher::TckResult answer;
        const auto columns = (*statement)->columns();
        for (const Column& column : columns) answer.columns.push_back(column.name);
        for (;;) {
            const auto chunk = (*rows)->next();
            if (!chunk) return refused(chunk.error());
            if (*chunk == nullptr) break;
            for (std::size_t row = 0; row < (*chunk)->row_count; ++row) {
                auto& values = answer.rows.emplace_back();
                for (std::size_t i = 0; i < columns.size(); ++i)
                    values.push_back(value_at(columns[i], (*chunk)->columns[i], row));
            }
        }
        is_changed_ = is_changed_ || (*rows)->affected() > 0;
        return answer;
    }

    cypher::TckSnapshot snapshot() override {
        cypher::TckSnapshot all;
        if (!is_changed_) return all;
        const Answer rows = sql_.run(
            "SELECT id, \"from\" IS NULL, coalesce(to_json(labels), '[]'), props FROM tck");
        for (const auto& row : rows.rows) {
            (row[1] == "true" ? all.nodes : all.relationships).insert(row[0]);
            for (const cypher::Value& label : cypher::decode(row[2])->list())
                all.labels.insert(label.text());
            for (const auto& [name, value] : cypher::decode_properties(row[3]).value())
                all.properties.insert(row[0] + name + cypher::tck_text(value));
        }
        return all;
    }

  private:
    static cypher::TckResult refused(const Error& error) {
        const std::string lead = "openCypher calls this ";
        const bool is_named = error.detail.starts_with(lead);
        return {.error = is_named ? error.detail.substr(lead.size(),
                                                        error.detail.size() - lead.size() - 1)
                                  : error.sqlstate,
                .message = error.message};
    }

    GraphSession sql_{std::make_shared<TestingLog>()};
    bool is_changed_ = false;
};

TEST_CASE("the conformance suite of openCypher holds, but for what the guide lists" *
          doctest::skip(!has_public_suite("opencypher"))) {
    const auto dir = public_suite_path("opencypher") / "tck";
    const char* const filter = std::getenv("DLOG_TCK");
    // The `cypher` module's tests run all scenarios in the interpreter. DuckDB's planning is slow
    // for such small graphs, so this test runs one in 16, or all if DLOG_TCK is "".
    StoredSubject subject;
    cypher::TckFailures failures("docs/guides/models/property-graphs.md");
    std::size_t checked = 0;
    std::size_t number = 0;
    for (const auto& scenario : cypher::read_tck((dir / "features").string())) {
        if (filter == nullptr && number++ % 16 != 0) continue;
        if (filter != nullptr && !scenario.name.contains(filter)) continue;
        const auto problem = cypher::run_tck(scenario, subject, (dir / "graphs").string());
        const auto wrong = failures.check(scenario.name, problem);
        CHECK_MESSAGE(!wrong, scenario.name << ": " << wrong.value_or(""));
        ++checked;
    }
    CHECK(checked > 0);
    CHECK((filter != nullptr || number > 3800));
}

}  // namespace
}  // namespace dlog::contract
