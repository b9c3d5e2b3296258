/// Numbers keep all digits of the input, or the statement fails.
#include <doctest/doctest.h>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

TEST_CASE("decimals of JSON numbers come from the record's text") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    CHECK(sql("CREATE TABLE amounts (amount DECIMAL(38,18), price DECIMAL(6,2), doc JSON, "
              "text VARCHAR, texts VARCHAR[], list DECIMAL(38,18)[], "
              "part STRUCT(a DECIMAL(38,18)))") == "");
    const std::string number = "0.123456789012345678";
    log->append("amounts", 0,
                {{.value = R"({"amount":)" + number + R"(,"doc":{"a":)" + number +
                           R"(},"text":1.10,"texts":[1.10],)" + R"("list":[)" + number +
                           R"(],"part":{"a":)" + number + "}}"},
                 {.value = R"({"amount":99999999999999.99,"price":1.005e1})"},
                 {.value = R"({"amount":-1.000000000000000001,"price":1e-1})"},
                 {.value = R"({"amount":-99999999999999999999.999999999999999999})"},
                 {.value = R"({"amount":100000000000000000000})"}});
    CHECK(sql("SELECT amount, doc, text, texts, list, part.a, _error FROM amounts LIMIT 1") ==
          number + R"(|{"a":)" + number + "}|1.10|{1.10}|{" + number + "}|" + number + "|NULL\n");
    CHECK(sql("SELECT amount, price, _error FROM amounts WHERE _offset > 0") ==
          "99999999999999.99|10.05|NULL\n-1.000000000000000001|0.10|NULL\n"
          "-99999999999999999999.999999999999999999|NULL|NULL\n"
          "NULL|NULL|amount: 100000000000000000000 is not a valid DECIMAL(38,18)\n");
    CHECK(sql("SELECT jsonpath(_value, '$.amount') FROM amounts LIMIT 1") == '[' + number + "]\n");
}

TEST_CASE("integers take whole numbers in any writing, and no others") {
    const auto log = std::make_shared<TestingLog>();
    log->add_topic({.name = "t", .fields = {{"n", "BIGINT"}, {"h", "HUGEINT"}, {"f", "FLOAT"}}});
    for (const char* const value :
         {"9007199254740993.0", "1e2", "-0", "1.5", "9007199254740993.5", "\"1.5\"", "1e300"})
        log->append("t", 0, {{.value = "{\"n\":" + std::string(value) + ",\"h\":" + value + "}"}});
    log->append("t", 0, {{.value = R"({"f":1e300})"}});
    TestingSession sql(log);
    CHECK(sql("SELECT n, h::VARCHAR, f FROM t") ==
          "9007199254740993|9007199254740993|NULL\n100|100|NULL\n0|0|NULL\n" +
              std::string("NULL|NULL|NULL\nNULL|NULL|NULL\nNULL|NULL|NULL\nNULL|NULL|NULL\n") +
              "NULL|NULL|NULL\n");
    CHECK(sql("SELECT _error FROM t WHERE _offset IN (3, 7)") ==
          "n: 1.5 is not a valid BIGINT\nf: 1e300 is not a valid FLOAT\n");
}

TEST_CASE("what no column declares keeps its digits when the row changes") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    CHECK(sql("CREATE TABLE t (id BIGINT PRIMARY KEY, n BIGINT)") == "");
    log->append("t", 0, {{.key = "1", .value = R"({"n":1,"by":0.1234567890123456789})"}});
    CHECK(sql("UPDATE t SET n = 2") == "");
    CHECK(*log->records("t")[1].value == R"({"id":1,"n":2,"by":0.1234567890123456789})");
}

TEST_CASE("NUMERIC without a precision has 18 decimal places, and never drops input digits") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    CHECK(sql("CREATE TABLE rates (id INT PRIMARY KEY, rate NUMERIC, old NUMERIC(9,2))") == "");
    CHECK((*log->find("rates"))->fields[1].type == "DECIMAL(38,18)");
    CHECK(sql("INSERT INTO rates VALUES (1, 1.23456, 1.005), (2, 0.0004, 7)") == "");
    CHECK(sql("INSERT INTO rates VALUES (3, 18446744073709551615.000000000000000001, 1)") == "");
    CHECK(sql("SELECT rate, old FROM rates ORDER BY id") ==
          "1.23456|1.01\n0.0004|7.00\n18446744073709551615.000000000000000001|1.00\n");
    CHECK(*log->records("rates")[0].value == R"({"id":1,"rate":1.23456,"old":1.01})");
    CHECK(sql("SELECT numeric_precision, numeric_scale FROM information_schema.columns "
              "WHERE table_name = 'rates' ORDER BY ordinal_position") == "32|0\nNULL|NULL\n9|2\n");
    // With and without the planner, as a numeric literal, a string and a parameter.
    const std::string small = "0.0000000000000000001";
    for (const std::string& value : {small, '\'' + small + '\'', '\'' + small + "'::VARCHAR"}) {
        CAPTURE(value);
        CHECK(sql("INSERT INTO rates VALUES (4, " + value + ", 1)").substr(0, 5) == "22003");
        CHECK(sql("UPDATE rates SET rate = " + value).substr(0, 5) == "22003");
    }
    CHECK(sql("INSERT INTO rates VALUES (4, $1, 1)", {small}).substr(0, 5) == "22003");
    CHECK(sql("INSERT INTO rates VALUES (4, 1, $1)", {"3.3333333333333333333333333"}) == "");
    CHECK(sql("SELECT old FROM rates WHERE id = 4") == "3.33\n");
    CHECK(sql("SELECT TRY_CAST(x AS NUMERIC) FROM (VALUES ('0.5'), ('" + small + "')) t(x)") ==
          "0.5\nNULL\n");
    log->append("rates", 0, {{.key = "5", .value = "{\"rate\":" + small + "}"}});
    CHECK(sql("SELECT rate, _error FROM rates WHERE id = 5") ==
          "NULL|rate: " + small + " is not a valid DECIMAL(38,18)\n");
}

TEST_CASE("casts and parameters have the digits of a literal") {
    TestingSession sql(std::make_shared<TestingLog>());
    CHECK(sql("SELECT 0.00012::numeric, $1::numeric, CAST('1e-7' AS DECIMAL), 5::dec",
              {"0.123456789"}) == "0.00012|0.123456789|0.0000001|5\n");
    CHECK(sql("SELECT [0.5::NUMERIC], {'a': 0.25::NUMERIC(3,2)}") == "{0.5}|{\"a\":0.25}\n");
    CHECK(sql("SELECT 0.5::NUMERIC::TEXT, 'n ' || 20::NUMERIC, 1.50::DECIMAL(4,2)::TEXT") ==
          "0.5|n 20|1.50\n");
    CHECK(sql("SELECT x FROM (VALUES (1.24)) t(x) WHERE x = $1", {"1.239"}) == "");
    // Rounding follows PostgreSQL, also for a string with an exponent and for a double's 15 digits.
    CHECK(sql("SELECT '125e-2'::DECIMAL(3,1), 1.15::DOUBLE::DECIMAL(3,1)") == "1.3|1.2\n");
    CHECK(sql("SELECT 123456789.123::DOUBLE::NUMERIC, (1 / 3::DOUBLE)::NUMERIC") ==
          "123456789.123|0.333333333333333\n");
    const std::string digits(40, '7');
    CHECK(sql("SELECT 0." + digits).substr(0, 5) == "22003");
    CHECK(sql("SELECT " + digits).substr(0, 5) == "22003");
    CHECK(sql("SELECT '" + digits + "', 170141183460469231731687303715884105727") ==
          digits + "|170141183460469231731687303715884105727\n");
}

TEST_CASE("a product with a NUMERIC is one") {
    TestingSession sql(std::make_shared<TestingLog>());
    CHECK(sql("CREATE TABLE sales (price NUMERIC, pieces NUMERIC, tax NUMERIC)") == "");
    CHECK(sql("INSERT INTO sales VALUES (19999999.99, 1000000, 0.19), (0.000000001, 3, 0)") == "");
    CHECK(sql("SELECT sum(price * pieces * (1 + tax)) FROM sales") == "23799999988100.000000003\n");
    CHECK(sql("SELECT price * 3, 1.5 * price, price * $1 FROM sales LIMIT 1", {"0.5"}) ==
          "59999999.97|29999999.985|9999999.995\n");
    CHECK(sql("SELECT price * price * price * price FROM sales LIMIT 1").substr(0, 5) == "22003");
    // Ties are rounded away from zero.
    CHECK(sql("SELECT 0.000000001::NUMERIC * 0.0000000005, 0.000000001::NUMERIC * -0.0000000004") ==
          "0.000000000000000001|0\n");
    CHECK(sql("SELECT 1.5 * 2.25, 2 * 3") == "3.375|6\n");
}

TEST_CASE("answers and records are JSON whatever numbers are in them") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    CHECK(sql("CREATE TABLE heat (id BIGINT PRIMARY KEY, d DOUBLE, l DOUBLE[], n DECIMAL(2,2), "
              "s VARCHAR)") == "");
    CHECK(sql("INSERT INTO heat VALUES (1, 'NaN', ['-inf'::DOUBLE, 0.5], -0.5, 'NaN')") == "");
    CHECK(*log->records("heat")[0].value ==
          R"({"id":1,"d":"NaN","l":["-Infinity",0.5],"n":-0.50,"s":"NaN"})");
    CHECK(sql("SELECT dlog_row(h, _rest), l, n, _error FROM heat AS h") ==
          R"({"id":1,"d":"NaN","l":["-Infinity",0.5],"n":-0.50,"s":"NaN"}|{-Infinity,0.5}|-0.50|)"
          "NULL\n");
    CHECK(sql(R"(SELECT {'a': 'nan'::DOUBLE, 'b': 'say "NaN"'})") ==
          "{\"a\":\"NaN\",\"b\":\"say \\\"NaN\\\"\"}\n");
    log->append("heat", 0, {{.key = "1", .value = R"({"d":null,"by":1.10})"}});
    CHECK(sql("SELECT dlog_row(h, _rest) FROM heat AS h") ==
          R"({"id":1,"d":null,"l":null,"n":null,"s":null,"by":1.10})"
          "\n");
    CHECK(sql("SELECT reverse(dlog_row(h, '€€')) FROM heat AS h").substr(0, 5) == "22023");
    CHECK(sql("SELECT dlog_row(1, '')").substr(0, 5) == "42804");
}

}  // namespace
}  // namespace dlog::contract
