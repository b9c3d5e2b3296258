/// Statements and sessions: parameters, errors, limits, what is forbidden.
#include <doctest/doctest.h>

#include <atomic>
#include <stdexcept>
#include <thread>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

std::shared_ptr<TestingLog> small_log() {
    auto log = std::make_shared<TestingLog>();
    log->add_topic({.name = "t", .fields = {{"n", "BIGINT"}, {"s", "VARCHAR"}}});
    log->append("t", 0, R"({"n":1,"s":"one"})");
    log->append("t", 0, R"({"n":2,"s":"two"})");
    return log;
}

TEST_CASE("parameters have types, and take PostgreSQL's texts") {
    TestingSession sql(small_log());
    const auto statement = sql.session().prepare("SELECT s FROM t WHERE n = $2 AND s = $1");
    REQUIRE(statement.has_value());
    REQUIRE((*statement)->parameters().size() == 2);
    CHECK((*statement)->parameters()[0].type == Type::kText);
    CHECK((*statement)->parameters()[1].type == Type::kInt64);
    CHECK(sql("SELECT s FROM t WHERE n = $2 AND s = $1", {"two", "2"}) == "two\n");
    CHECK(sql("SELECT s FROM t WHERE n = $1", {std::nullopt}) == "");
    CHECK(sql("SELECT $1", {"x"}) == "x\n");
    CHECK(sql("SELECT $1::INTEGER[]", {"{1,NULL,3}"}) == "{1,NULL,3}\n");
    CHECK(sql("SELECT $1::VARCHAR[]", {R"({"a \"b\"",NULL,"NULL"})"}) ==
          "{\"a \\\"b\\\"\",NULL,\"NULL\"}\n");
    CHECK(sql("SELECT octet_length($1::BLOB)", {"\\x0001ff"}) == "3\n");
    CHECK(sql("SELECT $1::BOOLEAN, $2::INTERVAL", {"t", "1 year 2 mons 3 days 04:05:06.5"}) ==
          "true|1 year 2 mons 3 days 04:05:06.5\n");
    CHECK(sql("SELECT s FROM t WHERE n = $1", {"x"}).substr(0, 5) == "22P02");
    CHECK(sql("SELECT s FROM t WHERE n = $1", {"9223372036854775808"}).substr(0, 5) == "22003");
    CHECK(sql("SELECT s FROM t WHERE n = $1", {}).substr(0, 5) == "08P01");
    CHECK(sql("SELECT s FROM t LIMIT $1", {"1"}) == "one\n");
}

TEST_CASE("a prepared statement sees what has changed since") {
    const auto log = small_log();
    TestingSession sql(log);
    const auto statement = sql.session().prepare("SELECT max(n) FROM t");
    REQUIRE(statement.has_value());
    log->append("t", 0, R"({"n":30})");
    const auto rows = (*statement)->run({});
    REQUIRE(rows.has_value());
    CHECK((*(*rows)->next())->columns[0].at<std::int64_t>(0) == 30);
}

TEST_CASE("a statement whose columns have changed says so in PostgreSQL's words") {
    TestingSession sql(small_log());
    const auto statement = sql.session().prepare("SELECT * FROM t");
    REQUIRE(statement.has_value());
    REQUIRE(sql("ALTER TABLE t ADD COLUMN more VARCHAR") == "");
    const auto rows = (*statement)->run({});
    REQUIRE(!rows.has_value());
    CHECK(rows.error().message == "cached plan must not change result type");
}

TEST_CASE("a prepared statement never gives a column's values under another name") {
    TestingSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("CREATE TABLE w (id INTEGER PRIMARY KEY, a INTEGER, b INTEGER)") == "");
    REQUIRE(sql("INSERT INTO w VALUES (1, 10, 20)") == "");
    const auto all = sql.session().prepare("SELECT * FROM w");
    const auto one = sql.session().prepare("SELECT * FROM w WHERE id = $1");
    const auto same = sql.session().prepare("SELECT b + $1 FROM w WHERE id = 1");
    REQUIRE((all.has_value() && one.has_value() && same.has_value()));
    REQUIRE(sql("ALTER TABLE w DROP COLUMN a") == "");
    REQUIRE(sql("ALTER TABLE w ADD COLUMN c INTEGER") == "");
    const std::vector<std::optional<std::string>> id = {"1"};
    CHECK((*all)->run({}).error().message == "cached plan must not change result type");
    CHECK((*one)->run(id).error().message == "cached plan must not change result type");
    for (const std::optional<std::string>& added : {std::optional<std::string>("1"), {}}) {
        const auto rows = (*same)->run(std::vector{added});
        REQUIRE_MESSAGE(rows.has_value(), rows.error().message);
        const auto* const chunk = *(*rows)->next();
        CHECK(chunk->columns[0].is_null_at(0) == !added);
        if (added) CHECK(chunk->columns[0].at<std::int32_t>(0) == 21);
    }
}

TEST_CASE("a statement whose column has got another type says so") {
    TestingSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("CREATE TABLE w (id INTEGER PRIMARY KEY, a INTEGER)") == "");
    const auto statement = sql.session().prepare("SELECT a FROM w");
    REQUIRE(statement.has_value());
    REQUIRE(sql("ALTER TABLE w DROP COLUMN a") == "");
    REQUIRE(sql("ALTER TABLE w ADD COLUMN a DECIMAL(9,2)") == "");
    CHECK((*statement)->run({}).error().sqlstate == "0A000");
}

TEST_CASE("values have PostgreSQL's types and texts") {
    TestingSession sql(small_log());
    CHECK(sql("SELECT 1::TINYINT, 1::HUGEINT, 1.50, 1e3, DATE '1970-01-02', TIME '00:00:01', "
              "TIMESTAMP '1970-01-01 00:00:01', INTERVAL '-1' HOUR, 'x'::BLOB, NULL, [1.5, "
              "2]::DOUBLE[], "
              "[[1]], [true], {'a': 1}, [INTERVAL 1 DAY]") ==
          "1|1|1.50|1000|1|1000000|1000000|-01:00:00|x|NULL|{1.5,2}|[[1]]|{t}|{\"a\":1}|{\"1 "
          "day\"}\n");
    const auto answer =
        sql.run("SELECT count(*), max(n), n + 1 AS \"next (n)\" FROM t GROUP BY ALL");
    REQUIRE(answer.columns.size() == 3);
    CHECK(answer.columns[0].name == "count");
    CHECK(answer.columns[1].name == "max");
}

TEST_CASE("columns without a name have those that PostgreSQL gives") {
    TestingSession sql(small_log());
    const auto names = [&](std::string_view text) {
        const auto answer = sql.run(text);
        REQUIRE_MESSAGE(!answer.error, text << ": " << answer.text());
        std::string all;
        for (const Column& column : answer.columns) all += column.name + ' ';
        return all;
    };
    CHECK(names("SELECT count(*), sum(n) FILTER (n > 1), lower(max(s)) FROM t") ==
          "count sum lower ");
    CHECK(names("SELECT 1, n + 1, -n, n IS NULL, n > 1 AND true FROM t") ==
          "?column? ?column? ?column? ?column? ?column? ");
    CHECK(names("SELECT n::TEXT, '1'::INT, DATE '2020-01-01', CAST(1.5 AS DECIMAL(9,2)) FROM t") ==
          "n int4 date numeric ");
    CHECK(names("SELECT CASE WHEN n = 1 THEN 'a' ELSE 'b' END, coalesce(n, 1), [1, 2], "
                "(SELECT max(n) FROM t), EXISTS (FROM t), EXTRACT(year FROM now()) FROM t") ==
          "case coalesce array max exists extract ");
    CHECK(names("SELECT row_number() OVER (), rank() OVER (ORDER BY n) AS \"r (1)\" FROM t") ==
          "row_number r (1) ");
    CHECK(names("SELECT 1, *, 2, N FROM t") == "?column? n s ?column? n ");
    CHECK(names("SELECT 1 UNION ALL SELECT n FROM t") == "?column? ");
    CHECK(names("FROM t") == "n s ");
}

TEST_CASE("a session knows who asks") {
    TestingSession sql(small_log());
    const auto answer = sql.run("SELECT current_user, session_user, \"user\"(), current_role");
    CHECK(answer.text() == "alice|alice|alice|alice\n");
    CHECK(answer.columns.at(0).name == "current_user");
    CHECK(sql("SELECT n FROM t WHERE current_user = 'bob'") == "");
}

TEST_CASE("errors have PostgreSQL's codes, and say where") {
    TestingSession sql(small_log());
    const auto check = [&](std::string_view text, std::string_view state, std::uint32_t position) {
        const auto answer = sql.run(text);
        REQUIRE_MESSAGE(answer.error.has_value(), text);
        CHECK_MESSAGE(answer.error->sqlstate == state, text << ": " << answer.text());
        CHECK_MESSAGE(answer.error->position == position, text);
        CHECK(answer.error->message.find('\n') == std::string::npos);
    };
    check("SELECT 'ä', absent FROM t", "42703", 13);
    check("SELECT * FROM nowhere", "42P01", 15);
    check("SELEC", "42601", 1);
    check("SELECT nofunction(n) FROM t", "42883", 8);
    check("SELECT n FROM t GROUP BY s", "42803", 8);
    check("SELECT n FROM t LIMIT -1", "2201W", 23);
    check("INSERT INTO t (n, n) VALUES (1, 2)", "42701", 0);
    check("INSERT INTO t (n) VALUES (1, 2)", "42601", 0);
    check("SELECT 'x'::INTEGER", "22P02", 0);
    check("SELECT 300::TINYINT", "22003", 0);
    check("SELECT * FROM nowhere.t", "42P01", 15);
}

TEST_CASE("no session reads the server's files, or changes what others share") {
    TestingSession sql(small_log());
    for (const auto* text : {"SELECT * FROM read_csv('/etc/passwd')",
                             "SELECT * FROM read_text('/etc/passwd')",
                             "SELECT * FROM '/etc/passwd'",
                             "SELECT * FROM \"/etc/passwd.csv\"",
                             "SELECT * FROM glob('/*')",
                             "SELECT * FROM read_blob('/etc/passwd')",
                             "SELECT * FROM read_json('/etc/passwd')",
                             "SELECT * FROM parquet_scan('/etc/passwd')",
                             "SELECT * FROM sniff_csv('/etc/passwd')",
                             "SELECT * FROM query('FROM read_text(''/etc/passwd'')')",
                             "CALL read_text('/etc/passwd')",
                             "COPY t TO '/tmp/out.csv'",
                             "COPY t FROM '/etc/passwd'",
                             "COPY (SELECT 1) TO '/tmp/out.csv'",
                             "ATTACH '/tmp/x.db'",
                             "ATTACH ':memory:' AS m",
                             "DETACH dlog",
                             "LOAD json",
                             "INSTALL httpfs",
                             "EXPORT DATABASE '/tmp/x'",
                             "IMPORT DATABASE '/tmp/x'",
                             "SET memory_limit = '100GB'",
                             "SET threads = 100",
                             "SET GLOBAL TimeZone = 'UTC'",
                             "SET enable_external_access = true",
                             "SET temp_directory = '/'",
                             "RESET memory_limit",
                             "PRAGMA enable_profiling",
                             "PRAGMA profiling_output='/tmp/x'",
                             "PRAGMA memory_limit='100GB'",
                             "CREATE SECRET s (TYPE s3)",
                             "CREATE PERSISTENT SECRET s (TYPE s3)",
                             "PREPARE p AS COPY t TO '/tmp/out.csv'",
                             "EXPLAIN ANALYZE COPY t TO '/tmp/out.csv'",
                             "CHECKPOINT",
                             "SET log_query_path = '/tmp/x'",
                             "SET search_path = 'system'; SELECT 1"})
        CHECK_MESSAGE(sql.run(text).error.has_value(), text);
    CHECK(sql("SET TimeZone = 'Europe/Zurich'") == "");
    CHECK(sql("SELECT TIMESTAMPTZ '2020-01-01 00:00:00+00'::VARCHAR") ==
          "2020-01-01 01:00:00+01\n");
    CHECK(sql("SELECT (SELECT count(*) FROM t), '{\"a\":[1,2]}'::JSON->'a'->>1") == "2|2\n");
}

TEST_CASE("a statement that runs can be cancelled") {
    TestingSession sql(small_log());
    std::atomic<bool> has_ended = false;
    std::thread other([&] {
        // An interrupt before the statement's start is lost.
        while (!has_ended) {
            sql.session().interrupt();
            std::this_thread::yield();
        }
    });
    const auto answer =
        sql("SELECT count(*) FROM range(10000000000) a, range(10000000000) b WHERE a.range % 7 = "
            "b.range % 11");
    has_ended = true;
    other.join();
    CHECK(answer.substr(0, 5) == "57014");
    CHECK(sql("SELECT 1") == "1\n");
}

TEST_CASE("rows come while the statement runs, and may be left") {
    TestingSession sql(small_log());
    auto statement = sql.session().prepare("SELECT range FROM range(1000000000000)");
    REQUIRE(statement.has_value());
    {
        auto rows = (*statement)->run({});
        REQUIRE(rows.has_value());
        CHECK((*(*rows)->next())->columns[0].at<std::int64_t>(1) == 1);
    }
    CHECK(sql("SELECT 1") == "1\n");
}

TEST_CASE("a statement that needs more memory than there is fails alone") {
    auto engine = open_engine({.memory_bytes = std::size_t{64} << 20, .threads = 1});
    REQUIRE(engine.has_value());
    TestingSession sql(small_log(), **engine);
    CHECK(sql("SELECT count(*) FROM (SELECT range AS a FROM range(30000000) ORDER BY hash(range)) "
              "WHERE a > 5")
              .substr(0, 5) == "53200");
    CHECK(sql("SELECT count(*) FROM t") == "2\n");
}

/// Throws exceptions that DuckDB treats as internal errors.
class FailingLog : public TestingLog {
  public:
    std::unique_ptr<Cursor> read(Scan scan) override {
        if (scan.topic->name == "broken")
            throw std::runtime_error(
                R"({"exception_type":"INTERNAL","exception_message":"unforeseen"})");
        return TestingLog::read(std::move(scan));
    }
};

TEST_CASE("after an internal error sessions are over, and new ones work") {
    const auto log = std::make_shared<FailingLog>();
    log->add_topic({.name = "broken"});
    log->append("broken", 0, "x");
    const auto engine = *open_engine({.threads = 1});
    TestingSession other(log, *engine);
    CHECK(other("BEGIN") == "");
    CHECK(other("SELECT 1") == "1\n");
    TestingSession failing(log, *engine);
    CHECK(failing("SELECT value FROM broken").substr(0, 5) == "XX000");
    for (const char* const text : {"SELECT 1", "INSERT INTO t VALUES (1)", "COMMIT"})
        CHECK(other(text).substr(0, 5) == "57P01");
    CHECK(failing("SELECT 1").substr(0, 5) == "57P01");
    TestingSession later(log, *engine);
    CHECK(later("SELECT 1") == "1\n");
}

TEST_CASE("hostile statements end in an error") {
    TestingSession sql(small_log());
    std::string deep = "SELECT ";
    for (int i = 0; i < 100000; ++i) deep += '(';
    CHECK(sql.run(deep).error.has_value());
    std::string sum = "SELECT 1";
    for (int i = 0; i < 100000; ++i) sum += "+1";
    CHECK(sql.run(sum).error.has_value());
    CHECK(sql.run(std::string("SELECT '\xff\xfe'")).error.has_value());
    CHECK(sql.run(std::string("SELECT 1\0, 2", 12)).text() != "");
    const std::string large = "SELECT length('" + std::string(10 << 20, 'x') + "')";
    CHECK(sql(large) == "10485760\n");
    std::string values = "SELECT count(*) FROM (VALUES (0)";
    while (values.size() < (1U << 19U)) values += ",(1234567)";
    CHECK(sql(values + ") AS v").ends_with("\n"));
    CHECK(sql("SELECT 1") == "1\n");
}

}  // namespace
}  // namespace dlog::contract
