// multi_model [BOOTSTRAP]: queries a table in SQL and JSONPath, a graph in Cypher, and facts in
// SPARQL.

#include <dlog/facts.h>
#include <dlog/sql.h>

#include <cstdio>
#include <string>

namespace {

int fail(const dlog::Error& error) {
    std::fprintf(stderr, "multi_model: %s\n", error.text.c_str());
    return 1;
}

}  // namespace

int main(int argc, char** argv) {
    auto client = dlog::Client::connect(argc > 1 ? argv[1] : "127.0.0.1:9092");
    if (!client) return fail(client.error());
    for (const char* statement :
         {"CREATE TABLE IF NOT EXISTS logins (user_id TEXT, seconds BIGINT)",
          "INSERT INTO logins VALUES ('123', 3), ('123', 9)", "CREATE GRAPH IF NOT EXISTS graph"}) {
        if (const auto done = client->query_sql(statement); !done) return fail(done.error());
    }

    auto counts = client->query_sql(R"(
        SELECT user_id, count(*) AS event_count
        FROM logins
        WHERE timestamp > now() - INTERVAL '1 hour' AND seconds > $1
        GROUP BY user_id)",
                                    {2});
    if (!counts) return fail(counts.error());
    while (counts->next()) {
        std::printf("user %s: %d logins\n", counts->get<std::string>(0).c_str(),
                    counts->get<int>(1));
    }
    if (!counts->is_complete()) return fail(counts->error());
    // → user 123: 2 logins

    auto matches = client->query_jsonpath("logins", "$[?@ > 8]");
    if (!matches) return fail(matches.error());
    while (matches->next()) {
        std::printf("offset %d has %d\n", matches->get<int>(2), matches->get<int>(3));
    }
    if (!matches->is_complete()) return fail(matches->error());
    // → offset 1 has 9

    const auto merged =
        client->query_cypher("MERGE (:User {id: '123'})-[:FOLLOWS]->(:User {name: 'Bob'})");
    if (!merged) return fail(merged.error());
    auto friends = client->query_cypher("MATCH (:User {id: $id})-[:FOLLOWS]->(f) RETURN f.name",
                                        {.parameters = R"({"id": "123"})"});
    if (!friends) return fail(friends.error());
    while (friends->next()) std::printf("follows %s\n", friends->get<std::string>(0).c_str());
    if (!friends->is_complete()) return fail(friends->error());
    // → follows Bob

    const auto stated = client->transact(
        {dlog::fact::add(dlog::entity("http://example.org/123"), dlog::attr("name"), "Alice")});
    if (!stated) return fail(stated.error());
    auto names = client->query_sparql("SELECT ?name { <http://example.org/123> <name> ?name }");
    if (!names) return fail(names.error());
    while (names->next()) std::printf("named %s\n", names->get<std::string>(0).c_str());
    if (!names->is_complete()) return fail(names->error());
    // → named Alice
}
