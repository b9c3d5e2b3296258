// graph BOOTSTRAP: creates, updates and queries a graph in openCypher.

#include <dlog/query.h>

#include <cstdio>

namespace {

int fail(const dlog::Error& error) {
    std::fprintf(stderr, "graph: %s\n", error.text.c_str());
    return 1;
}

}  // namespace

int main(int argc, char** argv) {
    if (argc != 2) {
        std::fprintf(stderr, "usage: graph BOOTSTRAP\n");
        return 2;
    }
    dlog::Result<dlog::Client> client = dlog::Client::connect(argv[1], {.client_id = "example"});
    if (!client) return fail(client.error());

    const auto made = client->query_sql("CREATE GRAPH IF NOT EXISTS friends");
    if (!made) return fail(made.error());
    const auto changed = client->query_cypher(
        "friends",
        "MERGE (a:User {name: $who}) MERGE (b:User {name: $whom}) MERGE (a)-[:KNOWS]->(b)",
        R"({"who":"Ada","whom":"Bob"})");
    if (!changed) return fail(changed.error());
    auto rows = client->query_cypher(
        "friends",
        "MATCH (a)-[:KNOWS]->(b) RETURN toString(a.name) AS who, toString(b.name) AS whom");
    if (!rows) return fail(rows.error());
    while (rows->next()) {
        std::printf("%s knows %s\n", rows->get<std::string>(0).c_str(),
                    rows->get<std::string>(1).c_str());
    }
    if (!rows->is_complete()) return fail(rows->error());
}
