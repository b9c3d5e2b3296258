/// Checks which statements use an ordered index, and that they return the same rows as a scan.
#include <doctest/doctest.h>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

/// The names of the indexes in the plan, or "" if it scans.
std::string planned_indexes(TestingSession& sql, const std::string& statement,
                            const std::vector<std::optional<std::string>>& values = {}) {
    constexpr std::string_view kMark = "\"Index\": \"";
    const Answer answer = sql.run("EXPLAIN (FORMAT JSON) " + statement, values);
    const std::string plan = answer.text();
    REQUIRE_MESSAGE(!answer.error, plan);
    const std::size_t at = plan.find(kMark);
    if (at == std::string::npos) return "";
    const std::size_t first = at + kMark.size();
    return plan.substr(first, plan.find('"', first) - first);
}

/// Checks the statement on `t` against its copy `plain`, which is DuckDB's own table.
void check_against_plain(TestingSession& sql, const std::string& statement,
                         const std::string& index,
                         const std::vector<std::optional<std::string>>& values = {}) {
    CAPTURE(statement);
    CHECK(planned_indexes(sql, statement, values) == index);
    std::string plain = statement;
    plain.replace(plain.find("FROM t"), 6, "FROM plain");
    CHECK(sql(statement, values) == sql(plain, values));
}

TEST_CASE("the planner takes an index where it pays, and EXPLAIN names it") {
    const auto engine = *open_engine({.table_tail_records = 5000, .threads = 1});
    TestingSession sql(std::make_shared<TestingLog>(), *engine);
    for (const char* const text : {
             "CREATE TABLE t (id BIGINT PRIMARY KEY, city VARCHAR, n INTEGER, same INTEGER)",
             "INSERT INTO t SELECT range * 7919 % 20000, 'c' || range % 500, nullif(range % 999, "
             "0),"
             " 1 FROM range(20000)",
             "CREATE INDEX cities ON t (city, n DESC)",
             "CREATE INDEX numbers ON t (n)",
             "CREATE INDEX ones ON t (same)",
             "UPDATE t SET n = n + 1 WHERE id % 7 = 0",
             "CREATE TEMP TABLE plain AS FROM t",
         })
        REQUIRE(sql(text) == "");
    check_against_plain(sql, "SELECT * FROM t WHERE id > $1 ORDER BY id LIMIT $2", "t_pkey",
                        {"9000", "20"});
    check_against_plain(
        sql, "SELECT city FROM t WHERE n % 3 = 0 ORDER BY id DESC LIMIT 9 OFFSET 30", "t_pkey");
    check_against_plain(sql, "SELECT * FROM t WHERE same = 1 ORDER BY id LIMIT 5", "t_pkey");
    check_against_plain(sql, "SELECT * FROM t WHERE id BETWEEN 70 AND 99.5 ORDER BY 1", "t_pkey");
    check_against_plain(sql, "SELECT * FROM t WHERE id IN (3, NULL, 3, 17777) ORDER BY 1",
                        "t_pkey");
    check_against_plain(sql, "SELECT * FROM t WHERE id = ANY ([5, 6]) ORDER BY 1", "t_pkey");
    check_against_plain(sql, "SELECT * FROM t WHERE id = ANY (['5', '6']) ORDER BY 1", "t_pkey");
    check_against_plain(sql, "SELECT * FROM t WHERE id = ANY ($1) ORDER BY 1", "t_pkey", {"{5,6}"});
    check_against_plain(sql, "SELECT id FROM t WHERE city = ANY ($1) ORDER BY 1", "cities",
                        {"{c5,c7}"});
    check_against_plain(sql, "SELECT id FROM t WHERE city = $1 ORDER BY 1", "cities", {"c7"});
    check_against_plain(sql, "SELECT id FROM t WHERE city LIKE 'c49%' ORDER BY 1", "cities");
    check_against_plain(sql, "SELECT n FROM t WHERE city IN ('c1', 'c2') ORDER BY n LIMIT 3",
                        "cities");
    check_against_plain(sql, "SELECT id FROM t WHERE 5::BIGINT = n ORDER BY 1", "numbers");
    check_against_plain(sql, "SELECT id FROM t WHERE n IS NULL ORDER BY 1", "numbers");
    check_against_plain(sql, "SELECT id FROM t WHERE (n, id) > (7, 9000) ORDER BY n, id LIMIT 20",
                        "numbers");
    check_against_plain(
        sql, "SELECT x FROM (SELECT n AS x FROM t) WHERE x < 500 ORDER BY x DESC LIMIT 4",
        "numbers");
    check_against_plain(sql, "SELECT count(*) FROM t JOIN range(9000) ON range = id WHERE n = 5",
                        "numbers");
    check_against_plain(sql, "SELECT same FROM t WHERE same = 1 LIMIT 3", "ones");
    // DuckDB copies the plan of this table for its second use.
    check_against_plain(sql,
                        "WITH w AS NOT MATERIALIZED (SELECT id FROM t WHERE n = 5) "
                        "SELECT count(*) FROM w a, w b WHERE a.id < b.id",
                        "numbers");

    check_against_plain(sql, "SELECT count(*) FROM t WHERE same = 1", "");
    check_against_plain(sql, "SELECT count(*) FROM t WHERE id > 10", "");
    check_against_plain(sql, "SELECT id FROM t ORDER BY same, id % 19999 DESC LIMIT 3", "");
    check_against_plain(sql, "SELECT id FROM t WHERE id % 9000 = 0 ORDER BY id LIMIT 3", "");
    check_against_plain(sql, "SELECT id FROM t ORDER BY id LIMIT 3 OFFSET 15000", "");
    check_against_plain(sql, "SELECT id FROM t WHERE n = 5 OR n = 7 AND id > 3 ORDER BY id + 1",
                        "");
    check_against_plain(sql, "SELECT id, count(*) OVER () FROM t ORDER BY id LIMIT 3", "");
    check_against_plain(sql, "SELECT DISTINCT n FROM t ORDER BY n LIMIT 3", "");
    check_against_plain(sql, "SELECT * FROM (SELECT id FROM t ORDER BY -id LIMIT 3) WHERE id < 9",
                        "");
    check_against_plain(
        sql, "SELECT count(*) FROM t RIGHT JOIN range(9) ON range = id WHERE n IS NULL", "");

    CHECK(planned_indexes(sql, "DELETE FROM t WHERE n = 5") == "numbers");
    CHECK(sql.run("DELETE FROM t WHERE n = 5").affected ==
          sql.run("DELETE FROM plain WHERE n = 5").affected);
    CHECK(sql("SELECT id FROM t WHERE city::INTEGER = 1 ORDER BY id LIMIT 1").starts_with("22"));
    REQUIRE(sql("DROP INDEX numbers") == "");
    check_against_plain(sql, "SELECT id FROM t WHERE n = 6 ORDER BY 1", "");
    CHECK(sql("FROM index_scan()").starts_with("42883"));
}

TEST_CASE("an index has the values of each type in the order in which SQL compares them") {
    using Values = std::vector<std::string>;
    const auto engine = *open_engine({.table_tail_records = 3, .threads = 1});
    for (const auto& [type, values] : std::vector<std::pair<std::string, Values>>{
             {"BOOLEAN", {"true", "false"}},
             {"SMALLINT", {"-32768", "-1", "0", "32767"}},
             {"HUGEINT", {"-99999999999999999999", "0", "18446744073709551616"}},
             {"DOUBLE", {"-1e300", "-0.0", "0", "1e-300", "Infinity", "NaN"}},
             {"DECIMAL(9,2)", {"-0.01", "0", "12.5"}},
             {"NUMERIC", {"-1.5", "0.000001", "7"}},
             {"VARCHAR", {"", "a", "a ", "ab", "B", "\xC3\xA4", "\x7F"}},
             {"BLOB", {"", "\\x00", "\\x00\\x01", "\\x01", "\\xFF", "\\xFF\\xFF"}},
             {"DATE", {"1969-12-31", "2024-02-29", "infinity"}},
             {"TIME", {"00:00:00", "23:59:59.5"}},
             {"TIMESTAMPTZ", {"1960-01-01 00:00:00+00", "2024-01-01 10:00:00+03"}},
             {"UUID",
              {"00000000-0000-0000-0000-000000000001", "ffffffff-0000-0000-0000-000000000000"}},
         }) {
        CAPTURE(type);
        TestingSession sql(std::make_shared<TestingLog>(), *engine);
        std::string rows = "(0, NULL)";
        for (std::size_t i = 0; i < values.size(); ++i)
            rows += ", (" + std::to_string(i + 1) + ", '" + values[i] + "'::" + type + ")";
        REQUIRE(sql("CREATE TABLE t (id INTEGER PRIMARY KEY, v " + type + ")") == "");
        REQUIRE(sql("INSERT INTO t VALUES " + rows) == "");
        REQUIRE(sql("CREATE TEMP TABLE plain AS FROM t") == "");
        REQUIRE(sql(std::string("CREATE INDEX i ON t (v") + (type.size() % 2 ? " DESC)" : ")")) ==
                "");
        for (const std::string& value : values)
            for (const char* const sign : {"=", ">"})
                check_against_plain(sql,
                                    std::string("SELECT id FROM t WHERE v ") + sign + " '" + value +
                                        "'::" + type + " ORDER BY v, id LIMIT 2",
                                    "i");
        const std::string page = "SELECT id FROM t WHERE (v, id) > (";
        const std::string order = ") ORDER BY v, id LIMIT 2";
        const std::string literal = "'" + values[0] + "'";
        const std::string next = sql(page + literal + "::" + type + ", 1" + order);
        CHECK(sql(page + literal + ", 1" + order) == next);
        CHECK(sql(page + "$1, $2" + order, {values[0], "1"}) == next);
        check_against_plain(sql, page + literal + ", 1" + order, "i");
        check_against_plain(sql, page + "$1, $2" + order, "i", {values[0], "1"});
        check_against_plain(sql, "SELECT id FROM t ORDER BY v DESC, id LIMIT 2", "i");
    }
}

}  // namespace
}  // namespace dlog::contract
