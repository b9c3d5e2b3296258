/// Single-row statements run without a plan, and behave like their planned equivalents.
#include <doctest/doctest.h>

#include <random>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

/// A statement, and another form of it that needs a plan.
struct Twins {
    std::string text;
    std::string planned;
    std::vector<std::optional<std::string>> values = {};
};

class TwinStatements {
  public:
    explicit TwinStatements(unsigned seed) : random_(seed) {}

    std::string one_of(const std::vector<std::string>& texts) {
        return texts[random_() % texts.size()];
    }

    Twins next() {
        const std::string id = one_of({"0", "1", "2"});
        const std::string part = one_of({"a", "b"});
        const std::string action = one_of(
            {"INSERT", "INSERT", "SELECT * FROM t", "SELECT n AS number, T.Name FROM t",
             "SELECT id, id FROM t", "SELECT x.* FROM public.t AS x", "UPDATE t SET n = n + 1",
             "UPDATE t SET n = n - 100, name = NULL", "UPDATE t SET n = 2147483647",
             "UPDATE t AS x SET name = 5, price = '1.005'", "DELETE FROM t"});
        if (action == "INSERT") {
            const std::string begin = "INSERT INTO t (part, n, id, name) VALUES ('" + part + "', " +
                                      one_of({"NULL", "7", "'8'"}) + ", " + id + ", 'new'";
            return {.text = begin + ")", .planned = begin + " || '')"};
        }
        const std::string end =
            action.starts_with("SELECT") ? one_of({"", " LIMIT 1", " LIMIT 0"}) : "";
        const auto twins = [&](const std::string& where) -> Twins {
            return {.text = action + where + end, .planned = action + where + " AND true" + end};
        };
        if (random_() % 2 == 0) return twins(" WHERE id = " + id + " AND '" + part + "' = part");
        Twins with_parameters = twins(" WHERE part = $2 AND id = CAST($1 AS SMALLINT)");
        with_parameters.values = {id, part};
        return with_parameters;
    }

  private:
    std::mt19937 random_;
};

std::string described(const Answer& answer) {
    std::string text = answer.text() + answer.tag + ' ' + std::to_string(answer.affected);
    for (const Column& column : answer.columns)
        text += ' ' + column.name + ':' + std::to_string(static_cast<int>(column.type));
    return text;
}

/// A separate log and engine for each form.
struct Side {
    Side() {
        REQUIRE(sql("CREATE TABLE t (id BIGINT, part VARCHAR, name VARCHAR, n INTEGER, "
                    "price DECIMAL(9,2), PRIMARY KEY (id, part))") == "");
        log->append("t", 0, {{.key = R"([1,"a"])", .value = R"({"name":"by others","x":[1]})"}});
    }
    const std::shared_ptr<TestingLog> log = std::make_shared<TestingLog>();
    /// The tail limit is so low that rows constantly move between the row store's parts.
    const std::unique_ptr<Engine> engine = *open_engine({.table_tail_records = 5, .threads = 1});
    TestingSession sql{log, *engine};
};

TEST_CASE("random statements about one row answer and write what their plans do") {
    Side plain;
    Side planned;
    TwinStatements statements(1);
    for (int step = 0; step < 400; ++step) {
        Twins twins = statements.next();
        if (step % 10 == 0) twins = {"BEGIN", "BEGIN"};
        if (step % 10 == 5) twins.text = twins.planned = statements.one_of({"COMMIT", "ROLLBACK"});
        if (step % 10 == 5) twins.values.clear();
        CAPTURE(twins.text);
        REQUIRE(described(plain.sql.run(twins.text, twins.values)) ==
                described(planned.sql.run(twins.planned, twins.values)));
    }
    const auto records = plain.log->records("t");
    const auto others = planned.log->records("t");
    REQUIRE(records.size() == others.size());
    for (std::size_t i = 0; i < records.size(); ++i) {
        CHECK(records[i].key == others[i].key);
        CHECK(records[i].value == others[i].value);
        CHECK(records[i].expected == others[i].expected);
    }
}

TEST_CASE("a text that is no time with a zone is refused, whichever way it comes") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    REQUIRE(sql("CREATE TABLE meetings (id BIGINT PRIMARY KEY, start TIMESTAMPTZ)") == "");
    REQUIRE(sql("INSERT INTO meetings VALUES (1, '2024-02-28 10:00:00+03')") == "");
    CHECK(sql("INSERT INTO meetings VALUES (2, 'soon')").substr(0, 5) == "22007");
    CHECK(sql("INSERT INTO meetings VALUES (2, $1)", {"soon"}).substr(0, 5) == "22007");
    CHECK(sql("UPDATE meetings SET start = 'soon' WHERE id = 1").substr(0, 5) == "22007");
    CHECK(sql("SELECT $1::TIMESTAMPTZ", {"soon"}).substr(0, 5) == "22007");
    CHECK(sql("SELECT len($1::TIMESTAMPTZ[])", {"{soon}"}).substr(0, 5) == "22007");
    CHECK(sql("SELECT len($1::TIMESTAMPTZ[])", {"{2024-02-28,NULL}"}) == "2\n");
    CHECK(sql("SELECT count(start) FROM meetings") == "1\n");
}

TEST_CASE("a statement about one row begins no query of DuckDB's, and asks for one table") {
    const auto log = std::make_shared<TestingLog>();
    const auto engine = *open_engine({.threads = 1});
    TestingSession sql(log, *engine);
    TestingSession other(log, *engine);
    REQUIRE(sql("CREATE TABLE users (id UUID PRIMARY KEY, name VARCHAR, n INTEGER)") == "");
    REQUIRE(sql("CREATE TABLE others (id BIGINT PRIMARY KEY, name VARCHAR)") == "");
    REQUIRE(sql("INSERT INTO others VALUES (1, 'old')") == "");
    REQUIRE(sql("SELECT (SELECT count(*) FROM users), count(*) FROM others") == "0|1\n");
    const auto query_number = [&] { return std::stoll(sql("SELECT current_query_id()")); };
    const auto number = query_number();
    const std::string id = "47183823-2574-4bfd-b411-99ed177d3e43";
    CHECK(sql.run("INSERT INTO users VALUES ($1, $2, 5)", {id, "ann"}).affected == 1);
    CHECK(sql.run("UPDATE users SET n = n + 1 WHERE id = $1", {id}).affected == 1);
    const auto calls = log->calls_of_ranges();
    CHECK(sql("SELECT * FROM \"users\" AS u WHERE u.id = '" + id + "' LIMIT $1", {"1"}) ==
          id + "|ann|6\n");
    CHECK(log->calls_of_ranges() - calls == 1);
    CHECK(sql.run("DELETE FROM users WHERE id = $1", {id}).affected == 1);
    CHECK(query_number() - number == 1);

    // Under REPEATABLE READ, all tables are read as of the first access.
    CHECK(sql(kBeginRepeatableRead) == "");
    CHECK(sql("SELECT name FROM users WHERE id = $1", {id}) == "");
    CHECK(other("UPDATE others SET name = 'new' WHERE id = 1") == "");
    CHECK(sql("SELECT name FROM others WHERE id = 1") == "old\n");
    CHECK(sql("UPDATE others SET name = 'own' WHERE id = 1").substr(0, 5) == "40001");
    CHECK(sql("ROLLBACK") == "");
    CHECK(sql("SELECT name FROM others WHERE id = 1") == "new\n");
    CHECK(sql("CREATE TEMP VIEW others AS SELECT 1 AS id, 'view' AS name") == "");
    CHECK(sql("SELECT name FROM others WHERE id = 1") == "view\n");
    log->forbid("others");
    CHECK(other("SELECT name FROM others WHERE id = 1").substr(0, 5) == "42501");
}

}  // namespace
}  // namespace dlog::contract
