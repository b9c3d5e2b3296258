#include "contract/copied_rows.h"

#include <doctest/doctest.h>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

TEST_CASE("COPY names the first value that its column rejects") {
    TestingSession sql(std::make_shared<TestingLog>());
    sql("CREATE TABLE t (n INT NOT NULL, d DATE, s VARCHAR(3), m NUMERIC(4,1), l INT[], j JSON)");
    const std::vector<std::optional<std::string>> row = {"1",    "2024-02-29", "abc",
                                                         "1.25", "{1,NULL}",   "[1]"};
    constexpr std::size_t kRowCount = 2100;
    const auto copy = [&](std::size_t column, std::optional<std::string> text) {
        std::vector<std::optional<std::string>> values;
        for (std::size_t i = 0; i < kRowCount; ++i)
            values.insert(values.end(), row.begin(), row.end());
        const std::size_t at = (kRowCount - 2) * row.size() + column;
        values[at] = values[at + row.size()] = std::move(text);
        const Answer answer = sql.run(copied_rows_text("t", ""), values);
        if (!answer.error) return std::to_string(answer.affected);
        CHECK_MESSAGE(answer.error->position == at + 1, answer.error->message);
        return answer.error->sqlstate;
    };
    CHECK(copy(0, "NA") == "22P02");
    CHECK(copy(0, "1.5") == "22P02");
    CHECK(copy(0, "3000000000") == "22003");
    CHECK(copy(0, std::nullopt) == "23502");
    CHECK(copy(1, "2023-02-29") == "22008");
    CHECK(copy(2, "abcd") == "22001");
    CHECK(copy(2, "\xff") == "22021");
    CHECK(copy(3, "1000") == "22003");
    CHECK(copy(3, "1x") == "22P02");
    CHECK(copy(4, "{x}") == "22P02");
    CHECK(copy(5, "[NaN]") == "22P02");
    CHECK(copy(1, std::nullopt) == "2100");
    CHECK(sql("SELECT count(*), count(d), min(s), min(m), min(l), min(j::text) FROM t") ==
          "2100|2098|abc|1.3|{1,NULL}|[1]\n");
    CHECK(sql("FROM imported_rows()").starts_with("42883"));
}

TEST_CASE("COPY reads numbers as PostgreSQL does") {
    TestingSession sql(std::make_shared<TestingLog>());
    sql("CREATE TABLE t (n INT, d DOUBLE PRECISION, r REAL)");
    const auto copy = [&](const std::vector<std::optional<std::string>>& values) {
        const Answer answer = sql.run(copied_rows_text("t", ""), values);
        return answer.error ? answer.error->sqlstate : "";
    };
    CHECK(copy({"1", "1e999", "1"}) == "22003");
    CHECK(copy({"1", "1", "-1e39"}) == "22003");
    CHECK(sql("SELECT $1::float8[]", {"{1e999}"}).starts_with("22003"));
    CHECK(copy({"1", "1e-999", "1"}) == "22003");
    CHECK(copy({"1", "0", "-1e-50"}) == "22003");
    CHECK(sql("SELECT $1::float8", {"1e-999"}).starts_with("22003"));
    CHECK(sql("SELECT $1::float8[]", {"{NULL,0,1e-999}"}).starts_with("22003"));
    CHECK(sql("SELECT $1::float8 = 0, $2::float8 > 0", {"0.0e-999", "5e-324"}) == "true|true\n");
    sql("CREATE TABLE lists (l DOUBLE PRECISION[])");
    for (const std::string list : {"{1e-999}", "{1e999}"})
        CHECK(sql.run(copied_rows_text("lists", ""), {list}).error.value_or(Error()).sqlstate ==
              "22003");
    CHECK(copy({"+-1", "1", "1"}) == "22P02");
    CHECK(copy({"+01", " -007.5 ", "-Infinity", "00", "+0.5", "00e1"}) == "");
    CHECK(sql("SELECT n, d, isinf(r) FROM t") == "1|-7.5|true\n0|0.5|false\n");
}

TEST_CASE("a row of a COPY may refer to any later row, which must exist at its end") {
    TestingSession sql(std::make_shared<TestingLog>());
    sql("CREATE TABLE t (id INT PRIMARY KEY, parent INT REFERENCES t)");
    const auto copy = [&](const std::vector<std::optional<std::string>>& values) {
        const Answer answer = sql.run(copied_rows_text("t", ""), values);
        return answer.error ? answer.error->sqlstate : "";
    };
    sql("BEGIN");
    CHECK(copy({"1", "2"}) == "");
    CHECK(copy({"2", "1"}) == "");
    CHECK(copy({}) == "");
    CHECK(sql("COMMIT") == "");
    for (const bool has_end : {true, false}) {
        sql("BEGIN");
        CHECK(copy({"3", "4"}) == "");
        CHECK((has_end ? copy({}) : sql("COMMIT")).starts_with("23503"));
        sql("ROLLBACK");
    }
    CHECK(sql("SELECT count(*) FROM t") == "2\n");
}

}  // namespace
}  // namespace dlog::contract
