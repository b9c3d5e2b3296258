#include "cel/rules/topic_rules.h"

#include <doctest/doctest.h>

#include <string>

#include "cel/rules/record_rule.h"
#include "record/builder.h"

namespace dlog::rules {
namespace {

using OptionalText = std::optional<std::string_view>;

TopicRules table_rules(std::string_view columns, std::string_view rule,
                       std::string_view constraints = "") {
    return {
        rule,
        columns.empty() ? std::vector<schema::Column>() : schema::parse_columns(columns).value(),
        true, schema::parse_constraints(constraints).value()};
}

record::Record record_with(OptionalText value, OptionalText key = {}) {
    record::Record record;
    if (value) record.value = as_bytes(*value);
    if (key) record.key = as_bytes(*key);
    return record;
}

/// Returns "ok", or the violation.
std::string verdict_on(const TopicRules& rules, OptionalText value, OptionalText key = {},
                       BatchCheck batch = {}) {
    batch.steps_left = UINT64_MAX;
    return rules.find_violation(record_with(value, key), batch).value_or("ok");
}

std::string column_verdict(const std::string& type, const std::string& json,
                           const std::string& wanted) {
    return verdict_on(table_rules("a " + type, "value.a == " + wanted), R"({"a":)" + json + '}');
}

TEST_CASE("a rule sees the value that SQL reads from a column") {
    const std::array<const char*, 3> cases[] = {
        {"BIGINT", R"("0")", "0"},
        {"BIGINT", "1e2", "100"},
        {"BIGINT", "null", "null"},
        {"UBIGINT", "18446744073709551615", "18446744073709551615u"},
        {"DECIMAL(8,2)", R"("-0.010")", "-0.01"},
        {"NUMERIC", "0.100000000000000001", "decimal('0.100000000000000001')"},
        {"REAL", "16777217", "16777216"},
        {"BOOLEAN", R"("no")", "false"},
        {"TEXT", "1.50", "'1.50'"},
        {"CHAR(4)", R"("ab  ")", "'ab'"},
        {"UUID", R"("A7183823-2574-4BFD-B411-99ED177D3E43")",
         "'a7183823-2574-4bfd-b411-99ed177d3e43'"},
        {"DATE", R"("2026-01-31")", "timestamp('2026-01-31T00:00:00Z')"},
        {"TIMESTAMPTZ", R"("2026-01-31 10:00:00.1234569+01")",
         "timestamp('2026-01-31T09:00:00.123457Z')"},
        {"TIMESTAMP(3) WITH TIME ZONE", R"("2026-01-31 10:00:00.1234+00")",
         "timestamp('2026-01-31T10:00:00.1234Z')"},
        {"JSON", R"({"b":["5"]})", "{'b': ['5']}"},
        {"INT[]", R"(["5",null])", "[5, null]"},
        {"STRUCT(b INT, c TEXT)", R"({"b":"5","d":1})", "{'b': 5, 'c': null}"},
        {"MAP(VARCHAR, DECIMAL(4,1))", R"({"b":0.0})", "{'b': 0}"},
    };
    for (const auto& [type, json, wanted] : cases)
        CHECK(column_verdict(type, json, wanted) == "ok");
}

TEST_CASE("a value that SQL may read differently is an error") {
    const std::array<const char*, 2> cases[] = {
        {"TINYINT", "128"},
        {"INT", "1.5"},
        {"INT", R"("0x0")"},
        {"INT", "true"},
        {"DECIMAL(3,2)", "9.995"},
        {"DECIMAL(8,2)", "0.004"},
        {"MAP(VARCHAR, DECIMAL(4,1))", R"({"b":0.04})"},
        {"NUMERIC", "1e-19"},
        {"DOUBLE", R"("NaN")"},
        {"TEXT", "[1]"},
        {"DATE", R"("epoch")"},
        {"TIMESTAMP", R"("2026-01-31 10:00:00+01")"},
        {"TIME", R"("10:00:00")"},
        {"STRUCT(b INT, c INT)", R"({"b":1,"c":"x"})"},
        {"STRUCT(b INT)", R"({"b":1,"b":2})"},
    };
    for (const auto& [type, json] : cases)
        CHECK(column_verdict(type, json, "value.a").contains("cannot read"));
    CHECK(column_verdict("INT", R"(1,"\u0061":2)", "1").ends_with("a JSON member is repeated: a"));
}

TEST_CASE("a NULL column is null, and has() is false for it") {
    const auto rules = table_rules(
        "a INT, j JSON", "value.a == null && !has(value.a) && has(value.j) && size(value) == 2");
    CHECK(verdict_on(rules, R"({"j":null,"other":1})") == "ok");
    CHECK(verdict_on(rules, R"({"a":null,"j":null,"other":1})") == "ok");
}

TEST_CASE("key columns are read from the key, and renamed columns from their member") {
    const auto single = table_rules("id INT PRIMARY KEY, total INT MEMBER 'amount'",
                                    "value.id > 0 && value.amount == 1 && value.total == 1");
    CHECK(verdict_on(single, R"({"amount":1,"total":2})", "1") == "ok");
    CHECK(verdict_on(single, R"({"amount":1,"id":1})", "0") != "ok");
    CHECK(verdict_on(single, R"({"amount":1})", "01").contains("cannot read id"));
    const auto pair =
        table_rules("a INT, b TEXT, PRIMARY KEY (a, b)", "value.a == 7 && value.b == 'x'");
    CHECK(verdict_on(pair, "{}", R"([7,"x"])") == "ok");
    CHECK(verdict_on(pair, "{}", "[7]") != "ok");
}

TEST_CASE("a rule reads the key, the last header of a name, the timestamp and the partition") {
    record::BatchBuilder builder({});
    const std::vector<record::RecordHeader> headers = {{as_bytes("h"), as_bytes("1")},
                                                       {as_bytes("n"), std::nullopt},
                                                       {as_bytes("h"), as_bytes("2")}};
    builder.append(Timestamp{1500}, as_bytes("\xff"), as_bytes("text"), headers);
    const Buffer batch = builder.build().value();
    record::ReaderScratch scratch;
    record::Record record;
    REQUIRE(record::BatchReader::open(batch.view(), scratch)->next(record).value());
    const auto rule = RecordRule::compile_condition(
        R"(key == b'\xff' && raw == b'text' && headers == {'h': '2', 'n': null} && )"
        "timestamp == timestamp('1970-01-01T00:00:01.5Z') && partition == 3");
    std::uint64_t steps = 0;
    CHECK(rule->test(record, 3, steps).value());
    CHECK(steps > 0);
    CHECK(!RecordRule::compile_condition("value.a + 1"));
}

TEST_CASE("a CHECK passes unless it is FALSE") {
    struct Case {
        std::string check;
        const char* passes;
        const char* fails;
    };
    const Case cases[] = {
        {"a > 0", "{}", R"({"a":"0"})"},
        {"NOT (a > 0)", R"({"a":null})", R"({"a":1})"},
        {"a > 0 AND b > 0", R"({"a":1})", R"({"a":0})"},
        {"a > 0 OR b > 0", R"({"a":0})", R"({"a":0,"b":0})"},
        {"(a > 0) IS TRUE", R"({"a":1})", "{}"},
        {"(a IS NULL) <> (b IS NULL)", R"({"a":1})", "{}"},
        {"a NOT BETWEEN 1 AND b", R"({"a":1})", R"({"a":1,"b":1})"},
        {"p + 0.1 <= 0.3", R"({"p":0.200})", R"({"p":0.21})"},
        {"a / 2 = -1 AND abs(a) % 2 = 1", R"({"a":-3})", R"({"a":-2})"},
        {"t::text = ANY ((ARRAY['x'::character varying, 'y'])::text[])", R"({"t":"y"})",
         R"({"t":"z"})"},
        {R"(t LIKE '_\%.%' AND length(t) < 5)", R"({"t":"é%.\n"})", R"({"t":"é%x"})"},
        {"t ~ '^[a-z]+$'", R"({"t":"ab"})", R"({"t":"ab\n"})"},
        {"d >= DATE '2026-01-31'", R"({"d":"2026-01-31"})", R"({"d":"2026-01-30"})"},
    };
    for (const auto& [check, passes, fails] : cases) {
        const auto rules = table_rules("a INT, b INT, p DECIMAL(8,2), t TEXT, d DATE", "",
                                       "c CHECK (" + check + ");");
        CHECK(verdict_on(rules, passes) == "ok");
        CHECK(verdict_on(rules, fails).starts_with("the record violates the constraint c, CHECK"));
        CHECK(verdict_on(rules, fails).ends_with(')'));
        CHECK(verdict_on(rules, fails, {}, {.is_from_sql = true}) == "ok");
    }
}

TEST_CASE("a CHECK rejects a row on which SQL would fail or round") {
    const std::array<const char*, 3> cases[] = {
        {"s + s > 0", R"({"s":16383})", R"({"s":16384})"},
        {"i * s > 0", R"({"i":40000,"s":2})", R"({"i":2000000000,"s":2})"},
        {"abs(i) > 0", R"({"i":-2147483647})", R"({"i":-2147483648})"},
        {"s % -1 = 0", R"({"s":1})", R"({"s":-32768})"},
        {"i = 0 OR 5 / i > 0", "{}", R"({"i":0})"},
        {"b + 1 IS NOT NULL", R"({"b":1})", R"({"b":9223372036854775807})"},
        {"i::smallint <> 0", R"({"i":1})", R"({"i":32768})"},
        {"p * p > 0", R"({"p":9999999})", R"({"p":10000000})"},
        {"p + 0.001 > 0", R"({"p":1e14})", R"({"p":1e15})"},
        {"w > n", R"({"w":1e19,"n":1})", R"({"w":1e20,"n":1})"},
        {"w::numeric > 0", R"({"w":1e19})", R"({"w":1e20})"},
        {"n * n > 0", R"({"n":1e-9})", R"({"n":1e-12})"},
    };
    for (const auto& [check, passes, fails] : cases) {
        const auto rules =
            table_rules("s SMALLINT, i INT, b BIGINT, p DECIMAL(18,2), w DECIMAL(38,0), n NUMERIC",
                        "", "c CHECK (" + std::string(check) + ");");
        CHECK_MESSAGE(verdict_on(rules, passes) == "ok", check);
        const std::string verdict = verdict_on(rules, fails);
        CHECK_MESSAGE((verdict.ends_with("overflow") || verdict.ends_with("by zero")), check);
    }
}

TEST_CASE("constraints that need other rows reject the writes that could violate them") {
    for (const char* constraint : {"c UNIQUE (a);", "c UNIQUE INDEX btree (abs(a));",
                                   "c FOREIGN KEY (a) REFERENCES t;", "c IDENTITY (a) ALWAYS;"}) {
        const auto rules = table_rules("a INT", "", constraint);
        CHECK(verdict_on(rules, "{}").contains("use INSERT or UPDATE"));
        CHECK(verdict_on(rules, "{}", {}, {.is_from_sql = true}) == "ok");
    }
    const auto referenced = table_rules("a INT PRIMARY KEY", "", "c REFERENCED BY t;");
    CHECK(verdict_on(referenced, "{}", "1").contains("use INSERT or UPDATE"));
    CHECK(verdict_on(referenced, {}, "1", {.is_compacted = true}).contains("use DELETE"));
}

TEST_CASE("the constants of a rule take memory in proportion to its text") {
    std::string rule = "value in '" + std::string(2000, 'x') + "'.split('')";
    for (int i = 0; i < 50; ++i) rule += " + []";
    CHECK(!RecordRule::compile(rule));
}

TEST_CASE("the budget of a batch never decides whether a record is valid") {
    const auto rules = table_rules("", "value.all(a, value.all(b, value.all(c, true)))");
    BatchCheck batch{.steps_left = 100};
    CHECK(!rules.find_violation(record_with("[1,1,1,1,1]"), batch));
    CHECK(batch.is_unfinished);
    CHECK(verdict_on(rules, "[1,1,1,1,1]") == "ok");
    std::string many = "[1";
    for (int i = 0; i < 100; ++i) many += ",1";
    CHECK(verdict_on(rules, many + ']').ends_with("too many steps"));
}

}  // namespace
}  // namespace dlog::rules
