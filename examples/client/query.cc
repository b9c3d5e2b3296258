// query BOOTSTRAP: creates a table of visits and queries the most frequent visitors.

#include <dlog/query.h>

#include <cstdio>

namespace {

int fail(const dlog::Error& error) {
    std::fprintf(stderr, "query: %s\n", error.text.c_str());
    return 1;
}

}  // namespace

int main(int argc, char** argv) {
    if (argc != 2) {
        std::fprintf(stderr, "usage: query BOOTSTRAP\n");
        return 2;
    }
    dlog::Result<dlog::Client> client = dlog::Client::connect(argv[1], {.client_id = "example"});
    if (!client) return fail(client.error());

    for (const char* statement : {"CREATE TABLE visits (who VARCHAR, seconds BIGINT)",
                                  "INSERT INTO visits VALUES ('ann', 3), ('bob', 8), ('ann', 9)"}) {
        const auto done = client->query_sql(statement);
        if (!done) return fail(done.error());
    }

    auto rows = client->query_sql(
        "SELECT who, count(*) AS visits, sum(seconds) AS seconds FROM visits "
        "WHERE seconds > $1 GROUP BY who ORDER BY visits DESC",
        {2});
    if (!rows) return fail(rows.error());
    while (rows->next()) {
        std::printf("%s came %lld times for %lld s\n", rows->get<std::string>(0).c_str(),
                    rows->get<long long>(1), rows->get<long long>(2));
    }
    if (!rows->is_complete()) return fail(rows->error());

    auto matches = client->query_jsonpath("visits", "$[?@ > 8]");
    if (!matches) return fail(matches.error());
    while (matches->next()) {
        std::printf("the record at offset %lld has %s\n", matches->get<long long>(2),
                    matches->get<std::string>(3).c_str());
    }
    if (!matches->is_complete()) return fail(matches->error());
}
