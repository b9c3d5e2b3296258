/// SQL's rules for privileges, transactions and storage also hold for Cypher and SPARQL.
#include <doctest/doctest.h>

#include <functional>
#include <utility>

#include "graphs/engine/testing_graphs.h"
#include "instance/testing_transactions.h"
#include "rowstore/testing_table_files.h"
#include "schema/authors.h"

namespace dlog::contract {
namespace {

struct GraphAndFacts {
    /// Authors have privileges only on topics with their name, and nobody may know whether `secret`
    /// exists.
    struct RestrictedLog : TestingLog {
        Result<bool> is_granted(std::string_view user, Privilege /*privilege*/,
                                std::string_view topic) override {
            return user.empty() ? !topic.starts_with("bob") : topic.starts_with(user);
        }
        Result<bool> may_know(std::string_view name) override { return name != "secret"; }
    };

    GraphAndFacts() { run_all(sql, {"CREATE GRAPH g", "CREATE FACTS f"}); }

    std::shared_ptr<TestingLog> log = std::make_shared<RestrictedLog>();
    GraphSession sql{log};
};

TEST_CASE_FIXTURE(GraphAndFacts, "a view reads only the graphs that its author may read") {
    for (const std::string query : {"FROM cypher('g', 'MATCH (a) RETURN a.n')",
                                    "FROM sparql('f', 'SELECT * { ?s ?p ?o }')"}) {
        schema::AuthorList authors;
        authors.add(query, {"bob"});
        Topic view{.name = "v", .view = query};
        view.authors = authors.text();
        log->add_topic(std::move(view));
        CHECK_MESSAGE(sql("FROM v").contains("the author of \"v\" may not read"), query);
        run_all(sql, {"DROP VIEW v"});
    }
}

TEST_CASE_FIXTURE(GraphAndFacts, "a missing graph is reported only to a user who may know of it") {
    for (const char* const text : {"SELECT * FROM sparql('secret', 'SELECT ?a { ?a ?b ?c }')",
                                   "CALL cypher('secret', 'MATCH (n) RETURN n')"})
        CHECK_MESSAGE(sql(text) == "42501 permission denied for table secret", text);
    const auto error = sql.run("SELECT * FROM sparql('nope', 'SELECT ?a {?a ?b ?c}')").error;
    REQUIRE(error);
    CHECK((error->message + error->hint).contains("CREATE FACTS nope"));
}

TEST_CASE_FIXTURE(GraphAndFacts, "a session cannot redefine the functions of a Cypher query") {
    CHECK(sql("CREATE TEMP MACRO cypher_key(v) AS 'junk'::BLOB").contains("a built-in object"));
}

TEST_CASE_FIXTURE(GraphAndFacts, "a view cannot change a graph") {
    for (const std::string view : {"VIEW v", "MATERIALIZED VIEW v", "CONTINUOUS QUERY q INTO t"})
        CHECK(sql("CREATE " + view + " AS SELECT * FROM cypher('g', 'CREATE (a) RETURN 1 AS n')")
                  .contains("changes the graph"));
}

TEST_CASE_FIXTURE(GraphAndFacts, "a read-only transaction cannot change a graph") {
    for (const auto* mode : {"BEGIN READ ONLY", "SET default_transaction_read_only = true"})
        for (const auto* write : {"CALL cypher('g', 'CREATE (:User)')",
                                  "CALL sparql('f', 'INSERT DATA { <a> <p> 1 }')"}) {
            CHECK(sql(mode) == "");
            CHECK_MESSAGE(sql(write).starts_with("25006 cannot execute "), write);
            CHECK(sql("ROLLBACK") == "");
        }
}

TEST_CASE("a SPARQL update of several operations runs again if it meets a damaged block") {
    const auto log = std::make_shared<TestingLog>();
    const TablesDirectory dir;
    REQUIRE(query_new_engine(log, dir, "CREATE FACTS kb") == "");
    REQUIRE(query_new_engine(
                log, dir,
                "INSERT INTO kb (subject, predicate, object, graph) SELECT '<s' || range || '>', "
                "'<p>', '\"' || md5(range::TEXT) || '\"', '' FROM range(16000)") == "");
    REQUIRE(query_new_engine(log, dir, "SELECT count(*) FROM kb") == "16000\n");
    // The first operator reads all strings, and finds none that is this short.
    const std::string update =
        "CALL sparql('kb', 'DELETE { ?s <p> ?o } WHERE { ?s <p> ?o FILTER(5 > STRLEN(?o)) } ; "
        "INSERT DATA { <a> <n> 1 }')";
    const auto read_anew = corruption_blocks(*log, dir, [&] {
        CHECK(query_new_engine(log, dir, update, {graphs::engine_feature()}) == "");
        CHECK(query_new_engine(log, dir, "SELECT count(*) FROM kb") == "16001\n");
    });
    CHECK(read_anew > 1);
}

TEST_CASE("graphs and facts show what was written after an open transaction began") {
    constexpr std::int64_t kProducer = 7;
    const auto log = std::make_shared<TestingLog>();
    GraphSession sql(log);
    REQUIRE(sql("CREATE GRAPH g") == "");
    REQUIRE(sql("CREATE FACTS f") == "");
    // With this many records, Cypher looks up elements through indexes.
    log->append("g", 0, std::vector<NewRecord>(20'001, {.key = "0"}));
    REQUIRE(sql("INSERT INTO g (id, labels, props) SELECT range, ['N'], json_object('i', range) "
                "FROM range(10)") == "");
    const std::string next = "CALL cypher('g', 'MATCH (:N {i: -1})-[:NEXT]->(n) RETURN n.i')";
    REQUIRE(sql(next) == "");
    log->append("g", 0, {{.key = "9"}}, kProducer);
    log->append("f", 0, {{.key = "none"}}, kProducer);
    CHECK(sql("CALL cypher('g', 'MATCH (n:N {i: 8}) CREATE (:N {i: -1})-[:NEXT]->(n)')") == "");
    CHECK(sql(next) == "8\n");
    CHECK(sql("CALL cypher('g', 'MATCH (n:N {i: 9}) RETURN n.i')") == "9\n");
    CHECK(sql("CALL sparql('f', 'INSERT DATA { <a> <p> <b> }')") == "");
    CHECK(sql("SELECT object FROM f WHERE subject = '<a>'") == "<b>\n");
    CHECK(sql("SELECT * FROM sparql('f', 'SELECT ?o { <a> <p> ?o }')") == "b\n");
}

TEST_CASE("a statement is restarted if a table that it finds late would show half a transaction") {
    struct RacingLog : TestingLog {
        Result<TopicCuts> ranges(std::span<const TopicPtr> topics) override {
            auto cuts = TestingLog::ranges(topics);
            if (race && topics[0]->name == "g" && skips-- == 0) std::exchange(race, {})();
            return cuts;
        }
        std::function<void()> race;
        int skips = 0;
    };
    const auto log = std::make_shared<RacingLog>();
    GraphSession reader(log);
    GraphSession writer(log);
    run_all(writer, {"CREATE GRAPH g", "CREATE TABLE l (n INT)"});
    // Binding the Cypher query reads the graph, before the other table is known.
    for (const int skips : {0, 1, 2}) {
        for (const std::string begin : {"SELECT 1", "BEGIN"}) {
            run_all(reader, {begin});
            log->skips = skips;
            log->race = [&] {
                run_all(writer, {"BEGIN", "CALL cypher('g', 'CREATE ()')",
                                 "INSERT INTO l VALUES (1)", "COMMIT"});
            };
            CHECK(reader("SELECT c.n - r.n FROM cypher('g', 'MATCH (a) RETURN count(a) AS n') c, "
                         "(SELECT count(*) AS n FROM l) r") == "0\n");
            log->race = {};
            run_all(reader, {"COMMIT"});
        }
    }
    CHECK(reader("SELECT count(*) > 1 FROM l") == "true\n");
}

}  // namespace
}  // namespace dlog::contract
