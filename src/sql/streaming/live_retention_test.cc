/// Windowed views whose records are deleted. The input has one record for each hour.
#include <doctest/doctest.h>

#include "instance/testing_session.h"
#include "statements/live/progress.h"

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

    void expire(std::int64_t end, const std::string& topic = "t") {
        REQUIRE(log->delete_before({.topic = log->find(topic).value(), .ends = {end}}));
    }

    void forget_counts() {
        NewRecord last = log->records("v").back();
        live::Progress earlier = live::parse_progress(*last.headers.back().second).value();
        earlier.counts = earlier.joined_counts = {};
        last.headers.back().second = live::progress_text(earlier);
        log->append("v", 0, {last});
    }

    void run(const std::string& statement) { REQUIRE_MESSAGE(sql(statement) == "", statement); }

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
    run("ALTER TABLE t ADD COLUMN rebuilds INT");
    CHECK(sql("REFRESH MATERIALIZED VIEW v").contains("cannot keep their windows"));
}

TEST_CASE_FIXTURE(ExpiringInput,
                  "the windows of an interval join outlive the other log's records") {
    run("CREATE TABLE u (at_ms BIGINT)");
    run("INSERT INTO u SELECT range * 3600000 FROM range(100)");
    std::string join = "JOIN";
    SUBCASE("inner") {}
    SUBCASE("left") {
        join = "LEFT JOIN";
    }
    create("SELECT window_start AS w, count(DISTINCT at_ms) AS n FROM t " + join +
           " u ON at_ms BETWEEN ms AND ms + 1000" + days);
    (void)add_hours(0, 44);
    expire(10, "u");
    CHECK(add_hours(44, 49) == "24 24 1\n");
    CHECK(add_hours(12, 13).contains(lost));
}

TEST_CASE_FIXTURE(ExpiringInput, "a view stops if a joined log loses records of unknown windows") {
    run("CREATE TABLE u (at_ms BIGINT)");
    run("INSERT INTO u SELECT range * 3600000 FROM range(100)");
    create(distinct + "JOIN u ON at_ms = ms" + days);
    CHECK(add_hours(0, 20) == "20\n");
    expire(10, "u");
    CHECK(add_hours(20, 21).contains("cannot tell which those are"));
}

TEST_CASE_FIXTURE(ExpiringInput,
                  "a changed column does not shrink windows that have lost records") {
    const std::string counted = "SELECT window_start AS w, count(*) AS n, max(x) AS m";
    run("ALTER TABLE t ADD COLUMN x INT");
    SUBCASE("merge") {
        create(counted + " FROM t" + days);
    }
    SUBCASE("touched groups") {
        create(counted + ", median(ms) AS o FROM t" + days);
    }
    SUBCASE("with a state") {
        create(counted + " FROM t" + days + " HAVING count(*) > 0");
    }
    const auto add = [&](const std::string& range) {
        run("INSERT INTO t (ms) SELECT range * 3600000 FROM range(" + range + ')');
        run("REFRESH MATERIALIZED VIEW v");
    };
    add("0, 30");
    expire(10);
    const TopicPtr input = log->find("t").value();
    std::vector<Field> fields = input->fields;
    fields.back().generation = "1";
    REQUIRE(log->alter(input, {.fields = fields, .dropped = input->dropped}));
    add("30, 31");
    CHECK(sql("SELECT n FROM v ORDER BY w") == "24\n7\n");
}

TEST_CASE_FIXTURE(ExpiringInput,
                  "a view stops if it cannot rebuild the windows of a changed state") {
    create(count + 't' + days + " HAVING count(*) > 0");
    (void)add_hours(0, 30);
    run("TRUNCATE \"v.state\"");
    CHECK(add_hours(30, 31) == "24 7\n");
    expire(10);
    run("DELETE FROM \"v.state\" WHERE c1 = 7");
    CHECK(add_hours(31, 32).contains("has lost its progress"));
}

TEST_CASE_FIXTURE(ExpiringInput, "a view with windows stops if its log is created again") {
    create(count + 't' + days);
    (void)add_hours(0, 30);
    REQUIRE(log->drop(log->find("t").value()));
    run("CREATE TABLE t (ms BIGINT)");
    CHECK(add_hours(0, 1).contains("is not the topic from which its windows were computed"));
}

TEST_CASE_FIXTURE(ExpiringInput, "a new joined table recomputes only the complete windows") {
    run("CREATE TABLE d (id INT PRIMARY KEY, name TEXT)");
    run("INSERT INTO d VALUES (0, 'a\",')");
    const std::string query =
        "SELECT name, window_start AS w, count(*) AS n FROM t JOIN d ON id = "
        "ms % 2" +
        days + ", name";
    SUBCASE("merge") {
        create(query);
    }
    SUBCASE("with a state") {
        create(query + " HAVING count(*) > 0");
    }
    SUBCASE("with a declared key") {
        run("CREATE MATERIALIZED VIEW v WITH (key = 'w, name') AS SELECT w, name, n FROM (" +
            query + ')');
    }
    (void)add_hours(0, 54);
    expire(30);
    REQUIRE(log->drop(log->find("d").value()));
    run("CREATE TABLE d (id INT PRIMARY KEY, name TEXT)");
    for (const std::string name : {"b", "c"}) {
        run("INSERT INTO d VALUES (0, '" + name + "') ON CONFLICT (id) DO UPDATE SET name = '" +
            name + '\'');
        run("REFRESH MATERIALIZED VIEW v");
        CHECK(sql("SELECT name, n FROM v ORDER BY w") == "a\",|24\na\",|24\n" + name + "|6\n");
    }
}

TEST_CASE_FIXTURE(ExpiringInput, "a view stops if it has lost records that it has not counted") {
    create(distinct + days);
    (void)add_hours(0, 80);
    expire(30);
    (void)add_hours(80, 81);
    forget_counts();
    CHECK(add_hours(81, 82).contains("cannot tell which those are"));
}

TEST_CASE_FIXTURE(ExpiringInput, "a future window that has lost a record does not shrink") {
    constexpr int kFuture = 24 * 50'000;
    const std::string insert =
        "INSERT INTO t SELECT unnest([4, " + std::to_string(kFuture + 2) + "]) * 3600000::BIGINT";
    for (const std::string& windows : {days, sessions}) {
        CAPTURE(windows);
        ExpiringInput input;
        input.create(distinct + windows, "skip");
        (void)input.add_hours(-100, -99);
        (void)input.add_hours(kFuture, kFuture + 1);
        (void)input.add_hours(-99, -98);
        (void)input.add_hours(kFuture + 1, kFuture + 2);
        input.expire(2);
        const std::string stored = input.add_hours(0, 0);
        CHECK(stored == "2 2\n");
        // One refresh has a record of the present, and one of that window.
        input.run(insert);
        input.run("REFRESH MATERIALIZED VIEW v");
        CHECK(input.sql("SELECT max(source_offset) FROM \"v.errors\"") == "5\n");
        CHECK(input.add_hours(0, 0).ends_with("2 1 2\n"));
    }
}

TEST_CASE_FIXTURE(ExpiringInput, "a record fails at the start of an incomplete future session") {
    constexpr int kFuture = 24 * 50'000;
    create(distinct + sessions, "skip");
    (void)add_hours(kFuture + 10, kFuture + 11);
    (void)add_hours(kFuture, kFuture + 10);
    expire(1);
    run("INSERT INTO t SELECT unnest([4, " + std::to_string(kFuture - 1) + "]) * 3600000::BIGINT");
    CHECK(add_hours(0, 0) == "1 11\n");
    CHECK(sql("SELECT source_offset FROM \"v.errors\"") == "12\n");
}

TEST_CASE_FIXTURE(ExpiringInput, "records that were deleted before CREATE do not stop a view") {
    run("CREATE TABLE u (at_ms BIGINT)");
    run("CREATE TABLE d (id INT PRIMARY KEY)");
    run("INSERT INTO u SELECT range * 3600000 FROM range(100)");
    expire(10, "u");
    create(distinct + "JOIN u ON at_ms = ms LEFT JOIN d ON id = ms" + days);
    CHECK(add_hours(0, 20) == "10\n");
    REQUIRE(log->drop(log->find("d").value()));
    run("CREATE TABLE d (id INT PRIMARY KEY)");
    CHECK(add_hours(20, 21) == "11\n");
    expire(11, "u");
    CHECK(add_hours(21, 22).contains("cannot tell which those are"));
}

TEST_CASE_FIXTURE(ExpiringInput, "an intact window near the end of the retention takes a record") {
    create(distinct + " GROUP BY TUMBLE(ms, INTERVAL '1' HOUR)");
    (void)add_hours(0, 10'000);
    expire(10);
    CHECK(!add_hours(1000, 1001).contains(lost));
}

TEST_CASE_FIXTURE(ExpiringInput, "the progress of session windows is not on a tombstone") {
    create(count + 't' + sessions);
    (void)add_hours(1, 2);
    CHECK(add_hours(0, 1) == "2\n");
    CHECK(log->records("v").back().value);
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
