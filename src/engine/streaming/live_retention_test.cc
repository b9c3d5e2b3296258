/// Windowed views whose records are deleted. The input has one record for each hour.
#include <doctest/doctest.h>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

struct ExpiringInput {
    ExpiringInput() {
        REQUIRE(sql("CREATE TABLE t (ms BIGINT)") == "");
        REQUIRE(sql("CREATE VIEW all_t AS SELECT ms AS at_ms FROM t") == "");
    }

    void create(const std::string& query, const std::string& on_error = "stop") {
        INFO(query);
        REQUIRE(sql("CREATE MATERIALIZED VIEW v WITH (on_error = '" + on_error + "') AS " +
                    query) == "");
    }

    /// Adds the hours from `first` up to `end`. Returns the view's column `n`, or the error.
    std::string add_hours(int first, int end) {
        REQUIRE(sql("INSERT INTO t SELECT range * 3600000 FROM range(" + std::to_string(first) +
                    ", " + std::to_string(end) + ')') == "");
        const std::string error = sql("REFRESH MATERIALIZED VIEW v");
        return error.empty() ? sql("SELECT string_agg(n::TEXT, ' ' ORDER BY w) FROM v") : error;
    }

    void expire(std::int64_t end) {
        REQUIRE(log->delete_before({.topic = log->find("t").value(), .ends = {end}}));
    }

    const std::shared_ptr<TestingLog> log = std::make_shared<TestingLog>();
    TestingSession sql{log};
    const std::string count = "SELECT window_start AS w, count(*) AS n FROM ";
    const std::string distinct = "SELECT window_start AS w, count(DISTINCT ms) AS n FROM t ";
    const std::string days = " GROUP BY TUMBLE(ms, INTERVAL '1' DAY)";
    const std::string sessions = " GROUP BY SESSION(ms, INTERVAL '2' HOUR)";
    const std::string lost = "cannot recompute a window";
};

TEST_CASE("windows with mergeable aggregates can be longer than the retention") {
    const ExpiringInput names;
    const std::string daily = names.count + 't' + names.days;
    const std::vector<std::pair<std::string, std::string>> cases = {
        {daily + " EMIT FINAL", "24 24"},
        {daily + " HAVING count(*) > 22", "24 24"},
        {daily + " HAVING count(*) > 22 EMIT FINAL", "24 24"},
        {daily + " ORDER BY n DESC LIMIT 2", "24 24"},
        {names.count + "(FROM t WHERE ms >= 0)" + names.days, "24 24 1"},
        {names.count + "(SELECT at_ms AS ms FROM all_t)" + names.days + " EMIT FINAL", "24 24"},
        {"WITH d AS (" + daily + ") SELECT w, n FROM d WHERE n > 22 EMIT FINAL", "24 24"},
        {names.count + "t GROUP BY HOP(ms, INTERVAL '1' DAY, INTERVAL '2' DAY) EMIT FINAL",
         "24 48"},
    };
    for (const auto& one : cases) {
        ExpiringInput input;
        input.create(one.first);
        (void)input.add_hours(0, 44);
        input.expire(40);
        CHECK_MESSAGE(input.add_hours(44, 49) == one.second + '\n', one.first);
    }
}

TEST_CASE_FIXTURE(ExpiringInput, "EMIT FINAL writes only closed windows, and forgets their state") {
    create(count + 't' + days + " EMIT FINAL");
    for (const int first : {0, 10, 20, 30}) (void)add_hours(first, first + 10);
    CHECK(log->records("v").size() == 1);
    CHECK(sql("SELECT c1 FROM \"v.state\" WHERE c0 IS NOT NULL") == "16\n");
}

TEST_CASE_FIXTURE(ExpiringInput, "recomputed windows outlive their records") {
    std::string expected = "24 24 1\n";
    SUBCASE("changes") {
        create(distinct + days);
    }
    SUBCASE("final") {
        create(distinct + days + " EMIT FINAL");
        expected = "24 24\n";
    }
    (void)add_hours(0, 44);
    expire(24);
    CHECK(add_hours(44, 49) == expected);
}

TEST_CASE_FIXTURE(ExpiringInput, "EMIT FINAL stores its record counts when records are deleted") {
    create(distinct + days + " EMIT FINAL");
    (void)add_hours(0, 30);
    expire(10);
    (void)add_hours(30, 31);
    REQUIRE(log->records("v").size() == 2);
    CHECK(!log->records("v").back().value);
}

TEST_CASE_FIXTURE(ExpiringInput, "a window that has lost records fails instead of shrinking") {
    for (const std::string& rest : {days, days + " HAVING count(*) > 22", days + " EMIT FINAL",
                                    sessions, sessions + " EMIT FINAL"}) {
        ExpiringInput input;
        input.create(distinct + rest);
        // Only a view that has written a row has stored its progress.
        REQUIRE(input.sql("INSERT INTO t VALUES (-1000000000)") == "");
        (void)input.add_hours(0, 44);
        input.expire(30);
        const std::string first = input.add_hours(44, 46);
        CHECK_MESSAGE((first + input.add_hours(100, 101)).contains(lost), rest, first);
    }
}

TEST_CASE_FIXTURE(ExpiringInput, "a record for an incomplete window is skipped and listed") {
    SUBCASE("tumbling") {
        create(distinct + days, "skip");
    }
    SUBCASE("sessions") {
        create(distinct + sessions, "skip");
    }
    (void)add_hours(0, 10);
    (void)add_hours(48, 50);
    expire(5);
    REQUIRE(sql("INSERT INTO t VALUES (1)") == "");
    (void)add_hours(50, 51);
    CHECK(add_hours(51, 52) == "10 4\n");
    CHECK(sql("SELECT source_offset FROM \"v.errors\"") == "12\n");
}

TEST_CASE_FIXTURE(ExpiringInput, "a change of a joined table leaves incomplete windows alone") {
    REQUIRE(sql("CREATE TABLE d (id INT PRIMARY KEY, x INT)") == "");
    create("SELECT window_start AS w, count(*) + count(x) AS n FROM t LEFT JOIN d ON id = ms % 2" +
           days);
    (void)add_hours(0, 30);
    expire(10);
    REQUIRE(sql("INSERT INTO d VALUES (0, 1)") == "");
    CHECK(add_hours(30, 31) == "24 14\n");
}

TEST_CASE_FIXTURE(ExpiringInput, "a view that reruns its windows stops when records are deleted") {
    create(count + "t WHERE ms >= (SELECT min(ms) FROM t)" + days);
    CHECK(add_hours(0, 30) == "24 6\n");
    expire(10);
    CHECK(add_hours(30, 31).contains("cannot keep their windows because it has a subquery"));
}

TEST_CASE_FIXTURE(ExpiringInput, "the time of a record that a subquery excludes may be invalid") {
    create(
        "SELECT window_start AS w, median(ms) AS n FROM (SELECT ms::INT AS ms FROM t WHERE ms < "
        "1)" +
        days);
    CHECK(add_hours(0, 1000).starts_with('0'));
}

TEST_CASE_FIXTURE(ExpiringInput, "idle_timeout needs windows that close, and a positive interval") {
    const auto with = [&](const std::string& timeout, const std::string& emit) {
        return sql("CREATE MATERIALIZED VIEW v WITH (idle_timeout = '" + timeout + "') AS " +
                   count + 't' + days + emit);
    };
    CHECK(with("1 minute", "").starts_with("0A000"));
    CHECK(with("0 seconds", " EMIT FINAL").starts_with("22023"));
    CHECK(with("soon", " EMIT FINAL").starts_with("22"));
    CHECK(with("1 minute", " EMIT FINAL") == "");
}

}  // namespace
}  // namespace dlog::contract
