#include "schema/key_text.h"

#include <doctest/doctest.h>

#include <string>

namespace dlog::schema {
namespace {

std::string encoded(const std::string& type, std::string_view text) {
    const auto columns = *parse_columns("k " + type + " PRIMARY KEY");
    const auto key = encode_key(text, columns);
    if (key) CHECK(is_encoded_key(*key, columns));
    return key.value_or("invalid");
}

TEST_CASE("each spelling of a value gives its canonical key") {
    const char* const kKeys[][3] = {
        {"INT", " +007", "7"},
        {"UBIGINT", "18446744073709551615", "18446744073709551615"},
        {"BOOLEAN", "T", "true"},
        {"NUMERIC", "1.2345e4", "12345.000000000000000000"},
        {"NUMERIC(2, 2)", "-0.5", "-.50"},
        {"NUMERIC(5,1)", "-0.00", "0.0"},
        {"REAL", "1.0E-5", "1e-05"},
        {"DOUBLE", "-0", "0.0"},
        {"DOUBLE", "-Infinity", "-inf"},
        {"CHAR(8)", " ann  ", " ann"},
        {"character varying(8)", "ann ", "ann "},
        {"BYTEA", "\\x616e00ff", "an\\x00\\xFF"},
        {"BYTEA", "\\x00\\x36\\x31", "\\x0061"},
        {"UUID", "{A0EEBC999C0B4EF8BB6D6BB9BD380A11}", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"},
        {"DATE", "0044-03-15 BC", "0044-03-15 (BC)"},
        {"DATE", "-0043-03-15Z", "0044-03-15 (BC)"},
        {"TIMESTAMP(3)", "2026-03-04T24:00", "2026-03-05 00:00:00"},
        {"TIMESTAMP(3) WITH TIME ZONE", "2026-01-01 01:00:00.50+05:30", "2025-12-31 19:30:00.5+00"},
        {"TIMETZ", "1:02-0330", "01:02:00-03:30"},
        {"INTERVAL", "1 year 1 mon 36 hours", "1 year 1 month 1 day 12:00:00"},
        {"INTERVAL", "PT-0.5S", "-00:00:00.5"},
        {"JSONB", R"({"bb":[1.50,1e2],"c":null})", R"({"c": null, "bb": [1.5, 100]})"},
    };
    for (const auto& [type, text, key] : kKeys) CHECK(encoded(type, text) == std::string(key));
    const auto columns = *parse_columns("a NUMERIC(3,1), v INT, b CHAR(3), PRIMARY KEY (a, b)");
    CHECK(encode_key(R"(["1", "x  "])", columns) == R"([1.0,"x"])");
    for (const char* other : {"1", "[1]", "[1,null]", R"([1,"x",2])"})
        CHECK_FALSE(encode_key(other, columns).has_value());
}

TEST_CASE("a key is never rounded") {
    const char* const kKeys[][2] = {
        {"INT", "2147483648"},
        {"INT", "1.5"},
        {"INT", ""},
        {"NUMERIC(3,1)", "1.25"},
        {"NUMERIC(3,1)", "100"},
        {"REAL", "1e39"},
        {"DATE", "2026-02-29"},
        {"DATE", "2026-03-04 00:00:01"},
        {"TIME", "24:00:01"},
        {"TIMESTAMP", "2026-03-04 05:06:07+01"},
        {"TIMESTAMP", "2026-03-04 05:06:07.0000001"},
        {"INTERVAL", "1.5 days"},
        {"INT[]", "{1}"},
    };
    for (const auto& [type, text] : kKeys) CHECK(encoded(type, text) == "invalid");
}

TEST_CASE("a wider type keeps the keys unless it has another scale") {
    CHECK(have_same_keys("INTEGER", "DECIMAL(20,0)"));
    CHECK(have_same_keys("DECIMAL(5,2)", "DECIMAL(30,2)"));
    CHECK_FALSE(have_same_keys("DECIMAL(5,2)", "DECIMAL(6,3)"));
    CHECK_FALSE(have_same_keys("DECIMAL(2,2)", "DECIMAL(3,2)"));
    CHECK_FALSE(have_same_keys("FLOAT", "DOUBLE"));
}

}  // namespace
}  // namespace dlog::schema
