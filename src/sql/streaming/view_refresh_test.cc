/// Views over open transactions and over other views. No node runs, so only REFRESH moves a view,
/// and each one starts from the stored progress.
#include <doctest/doctest.h>

#include <map>
#include <set>

#include "base/key_partition.h"
#include "base/random.h"
#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

struct ViewsAtCuts {
    ViewsAtCuts() {
        run("CREATE TABLE events (k INT, n INT, ms BIGINT) WITH (partitions = 2)");
        run("CREATE TABLE prices (k INT PRIMARY KEY, price INT) WITH (partitions = 2)");
    }

    void run(const std::string& statement) { REQUIRE_MESSAGE(sql(statement) == "", statement); }

    void add_event(int k, int n, int ms, std::int64_t producer = kNoTransaction) {
        log->append("events", k % 2,
                    "{\"k\":" + std::to_string(k) + ",\"n\":" + std::to_string(n) +
                        ",\"ms\":" + std::to_string(ms) + '}',
                    producer);
    }

    void set_price(int k, int price, std::int64_t producer) {
        NewRecord row{.topic = nullptr, .key = std::to_string(k)};
        if (price > 0) row.value = "{\"price\":" + std::to_string(price) + '}';
        log->append("prices", partition_for_key(as_bytes(*row.key), 2), {row}, producer);
    }

    std::string refreshed(const std::string& view) {
        run("REFRESH MATERIALIZED VIEW " + view);
        return sql("FROM " + view + " ORDER BY ALL");
    }

    const std::shared_ptr<TestingLog> log = std::make_shared<TestingLog>();
    TestingSession sql{log};
};

TEST_CASE_FIXTURE(ViewsAtCuts, "views equal their queries while transactions commit late") {
    const std::map<std::string, std::string> views = {
        {"merged", "SELECT k, count(*) AS c, sum(n) AS s FROM events GROUP BY k"},
        {"subtracted", "SELECT count(*) AS c, sum(price) AS s FROM prices"},
        {"joined", "SELECT k, sum(n * price) AS s FROM prices JOIN events USING (k) GROUP BY k"},
        {"paired", "SELECT a.k, b.price FROM prices a JOIN prices b ON a.price % 4 = b.k"},
        {"sessions",
         "SELECT k, count(*) AS c FROM events GROUP BY k, SESSION(ms, INTERVAL '2' SECOND)"}};
    for (const auto& [name, query] : views)
        run("CREATE MATERIALIZED VIEW " + name + " AS " + query);
    run("CREATE CONTINUOUS QUERY copying INTO copied AS SELECT n FROM events");
    Random random(3);
    const auto below = [&](std::uint64_t limit) { return static_cast<int>(random.next() % limit); };
    std::set<std::int64_t> open;
    for (int step = 0; step < 12; ++step) {
        for (const std::int64_t producer : {std::int64_t{below(3)}, kNoTransaction}) {
            add_event(below(4), 1 + below(100), below(20'000), producer);
            set_price(below(4), below(6), producer);
            open.insert(producer);
        }
        if (const int ended = below(4); open.erase(ended) > 0)
            below(4) == 0 ? log->abort(ended) : log->commit(ended, below(2) == 0);
        for (const auto& [name, query] : views)
            REQUIRE_MESSAGE(refreshed(name) == sql("FROM (" + query + ") ORDER BY ALL"), name,
                            step);
        run("REFRESH CONTINUOUS QUERY copying");
        REQUIRE(sql("SELECT n FROM copied ORDER BY n") == sql("SELECT n FROM events ORDER BY n"));
    }
}

TEST_CASE_FIXTURE(ViewsAtCuts, "a window stays open for the records of an open transaction") {
    run("CREATE MATERIALIZED VIEW v AS SELECT sum(n) AS s FROM events "
        "GROUP BY TUMBLE(ms, INTERVAL '1' SECOND) EMIT FINAL");
    add_event(0, 1, 100, 7);
    add_event(0, 2, 200);
    for (const int k : {0, 1}) add_event(k, 4, 5000);
    CHECK(refreshed("v") == "");
    log->commit(7);
    CHECK(refreshed("v") == "3\n");
}

TEST_CASE_FIXTURE(ViewsAtCuts, "a view does not build on another refresh's open transaction") {
    run("CREATE MATERIALIZED VIEW v AS SELECT k, count(*) AS c FROM events GROUP BY k");
    log->append("v", 0, {{.topic = nullptr, .key = "0", .value = "{}"}}, 7);
    add_event(0, 1, 0);
    run("REFRESH MATERIALIZED VIEW v");
    // A node rejects this record, because the log's end offset is 1.
    CHECK(log->records("v").back().headers.front().second == "0");
}

TEST_CASE_FIXTURE(ViewsAtCuts, "REFRESH takes all levels of views to one snapshot") {
    run("CREATE MATERIALIZED VIEW sums AS SELECT k, sum(n) AS n FROM events GROUP BY k");
    run("CREATE MATERIALIZED VIEW total AS SELECT sum(n) AS n FROM sums");
    run("CREATE MATERIALIZED VIEW both_ways AS "
        "SELECT n, (SELECT sum(n) FROM events) AS direct FROM total");
    add_event(0, 1, 0, 7);
    add_event(0, 2, 0);
    CHECK(refreshed("both_ways") == "2|2\n");
    log->commit(7);
    log->lose_timestamps(0, log->now_ns());
    CHECK(refreshed("both_ways") == "3|3\n");
    CHECK(log->locks().held_count() == 0);
}

TEST_CASE_FIXTURE(ViewsAtCuts, "a view does not advance past an input view that fails") {
    run("CREATE MATERIALIZED VIEW shares WITH (on_error = 'stop') AS "
        "SELECT 6 / n AS share FROM events");
    run("CREATE MATERIALIZED VIEW v AS SELECT count(*) AS c, (SELECT count(*) FROM events) AS d "
        "FROM shares");
    add_event(0, 0, 0);
    CHECK(sql("REFRESH MATERIALIZED VIEW v")
              .starts_with("22012 cannot refresh the input view \"shares\""));
    CHECK(sql("FROM v") == "0|0\n");
}

TEST_CASE_FIXTURE(ViewsAtCuts, "a view rejects a round whose snapshot it has passed") {
    run("CREATE MATERIALIZED VIEW v AS SELECT count(*) AS c FROM events");
    const std::string round = std::to_string(log->now_ns());
    add_event(0, 1, 0);
    CHECK(refreshed("v") == "1\n");
    CHECK(sql("REFRESH MATERIALIZED VIEW v IN ROUND '" + round + "'").starts_with("40001"));
    CHECK(sql("FROM v") == "1\n");
}

}  // namespace
}  // namespace dlog::contract
