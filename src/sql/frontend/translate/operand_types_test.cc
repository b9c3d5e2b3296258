/// Parameter types that are inferred from their context.
#include <doctest/doctest.h>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

TEST_CASE("a parameter is what the other operand is (PostgreSQL 15 §10.2)") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    REQUIRE(sql("CREATE TABLE goods (id BIGINT PRIMARY KEY, name VARCHAR, n INTEGER, "
                "price DECIMAL(9,2))") == "");
    REQUIRE(sql("INSERT INTO goods VALUES (1, 'tea', 5, 7.50)") == "");
    const auto types = [&](std::string_view text) {
        const auto statement = sql.session().prepare(text);
        REQUIRE_MESSAGE(statement.has_value(), statement.error().message);
        std::vector<Type> found;
        for (const auto& parameter : (*statement)->parameters()) found.push_back(parameter.type);
        return found;
    };
    const std::vector<Type> numbers = {Type::kInt32, Type::kInt64};
    // The first statement uses the planner, and the second bypasses it.
    CHECK(types("UPDATE goods SET n = n + $1 WHERE id = $2 AND true") == numbers);
    CHECK(types("UPDATE goods SET n = n + $1 WHERE id = $2") == numbers);
    CHECK(types("SELECT price * $1 FROM goods") == std::vector<Type>{Type::kNumeric});

    CHECK(sql("UPDATE goods SET n = n + $1 WHERE id = $2", {"3", "1"}) == "");
    CHECK(sql("UPDATE goods SET n = $1 + n - $2 RETURNING n", {"3", "1"}) == "10\n");
    CHECK(sql("UPDATE goods SET n = n + $1 WHERE id = 1", {"2147483647"}).substr(0, 5) == "22003");
    CHECK(sql("INSERT INTO goods (id, n) VALUES ($1, $2 + 1)", {"2", "3"}) == "");
    CHECK(sql("SELECT id FROM goods WHERE id IN (SELECT id + $1 FROM goods)", {"1"}) == "2\n");
    CHECK(sql("SELECT name || $1 || $2 FROM goods WHERE id = 1", {"-", "x"}) == "tea-x\n");
    CHECK(sql("SELECT price * $1 = 8.9625 FROM goods WHERE id = 1", {"1.195"}) == "true\n");
    CHECK(sql("UPDATE goods SET n = n + $1 WHERE id = 2", {std::nullopt}) == "");
    CHECK(sql("SELECT n FROM goods ORDER BY id") == "10\nNULL\n");
}

TEST_CASE("a column that is computed with parameters keeps its type whatever they are") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    REQUIRE(sql("CREATE TABLE goods (id INTEGER, name VARCHAR, price DECIMAL(9,2))") == "");
    REQUIRE(sql("INSERT INTO goods VALUES (1, 'tea', 3.50)") == "");
    CHECK(sql("SELECT 1.5 + $1::INTEGER", {"1"}) == "2.5\n");
    CHECK(sql("SELECT price * $1::SMALLINT FROM goods", {"3"}) == "10.50\n");
    CHECK(sql("SELECT sum(price) * $1::SMALLINT FROM goods", {"1"}) == "3.50\n");
    CHECK(sql("SELECT price * $1, $2 FROM goods WHERE id = $3::SMALLINT", {"1.1", "x", "1"}) ==
          "3.850|x\n");
    CHECK(sql("SELECT $1 || $2, name || $1 FROM goods WHERE id = $3::SMALLINT", {"00", "7", "1"}) ==
          "007|tea00\n");
    CHECK(sql("SELECT greatest($1, $2), price * $3 FROM goods", {"a", "b", "1.1"}) == "b|3.850\n");
    CHECK(sql("SELECT price * $1::SMALLINT FROM goods", {std::nullopt}) == "NULL\n");
    CHECK(sql("SELECT price * $1::NUMERIC, name || $2 FROM goods, generate_series(1, $3::SMALLINT)",
              {"1.1", "7", "1"}) == "3.85|tea7\n");
}

TEST_CASE("in a row and in ANY, a literal or parameter has the type of the other side") {
    TestingSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("CREATE TABLE m (id BIGINT PRIMARY KEY, day DATE, name VARCHAR)") == "");
    REQUIRE(sql("INSERT INTO m VALUES (5, '2021-01-01', 'a'), (7, '2021-01-01', 'b')") == "");
    const std::string where = "SELECT id FROM m WHERE ";
    CHECK(sql(where + "(day, id) > ('2021-01-01', 5)") == "7\n");
    CHECK(sql(where + "('2021-01-01', $1) < (day, id) LIMIT $2", {"5", "9"}) == "7\n");
    CHECK(sql(where + "(day, id) IN (('2021-1-1', '5'), ($1, $2))", {"2020-01-01", "7"}) == "5\n");
    CHECK(sql(where + "(day, id) > ('2021-01-01', '5.5')").starts_with("22P02"));
    CHECK(sql(where + "name = ANY ($1)", {"{b,c}"}) == "7\n");
    CHECK(sql(where + "name = ANY ($1)", {"{}"}) == "");
    CHECK(sql(where + "name = ANY ($1)", {std::nullopt}) == "");
    CHECK(sql(where + "id <> ALL ($1) AND name || $2 = 'b!'", {"{5,6}", "!"}) == "7\n");
    CHECK(sql(where + "id <> ALL (['5', '6'])") == "7\n");
    CHECK(sql(where + "id <> ALL (['5', NULL])") == "");
    CHECK(sql(where + "id = ANY ([]) OR name = ANY ([])") == "");
    CHECK(sql("SELECT max(id) FROM m GROUP BY name HAVING max(id) = ANY ($1)", {"{7}"}) == "7\n");
    CHECK(sql.run("UPDATE m SET name = $1 WHERE id = ANY ($2)", {"c", "{5,7}"}).affected == 2);
    CHECK(sql.run("DELETE FROM m WHERE day = ANY ($1)", {"{2021-01-01}"}).affected == 2);
}

TEST_CASE("a parameter of type UUID needs no hyphens") {
    TestingSession sql(std::make_shared<TestingLog>());
    const std::string bare = "ee9083a4ae593d5253580552cb862380";
    REQUIRE(sql("CREATE TABLE m (u UUID PRIMARY KEY)") == "");
    REQUIRE(sql("INSERT INTO m VALUES ($1)", {bare}) == "");
    const std::string row = "ee9083a4-ae59-3d52-5358-0552cb862380\n";
    CHECK(sql("SELECT u FROM m WHERE u = $1", {bare}) == row);
    CHECK(sql("SELECT u FROM m WHERE u = ANY ($1)", {'{' + bare + '}'}) == row);
    CHECK(sql("SELECT u FROM m WHERE u = $1", {bare.substr(1)}).starts_with("22P02"));
    CHECK(sql("SELECT u FROM m WHERE u = ANY ($1)", {'{' + bare + "0}"}).starts_with("22P02"));
}

TEST_CASE("a parameter of type NUMERIC is a number with the digits of its value") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    CHECK(sql("SELECT $1::NUMERIC < $2::DECIMAL, greatest($1::NUMERIC, $2::DECIMAL)",
              {"10", "9"}) == "false|10\n");
    CHECK(sql("SELECT $1::NUMERIC + 1, 2::BIGINT > $2::NUMERIC", {"10.50", "2.5"}) ==
          "11.50|false\n");
    CHECK(sql("SELECT $1::NUMERIC", {"ten"}).substr(0, 5) == "22P02");
    REQUIRE(sql("CREATE TABLE rates (id BIGINT PRIMARY KEY, rate DECIMAL(38,30), n INTEGER)") ==
            "");
    const std::string rate = "1.234567890123456789012345678901";
    CHECK(sql("INSERT INTO rates VALUES (1, $1::NUMERIC, 0)", {rate}) == "");
    CHECK(sql("INSERT INTO rates SELECT 2, $1::NUMERIC, $2::NUMERIC", {rate, "7"}) == "");
    CHECK(sql("SELECT rate, n FROM rates ORDER BY id") == rate + "|0\n" + rate + "|7\n");
    CHECK(sql("UPDATE rates SET rate = $1::NUMERIC WHERE id = 1", {"2.5"}) == "");
    CHECK(sql("SELECT id FROM rates WHERE rate > $1::NUMERIC", {"2.49"}) == "1\n");
}

}  // namespace
}  // namespace dlog::contract
