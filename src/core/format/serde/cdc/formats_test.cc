#include <doctest/doctest.h>

#include <string>

#include "serde/cdc/event_reader.h"
#include "serde/cdc/event_writer.h"
#include "serde/cdc/table_format.h"

namespace dlog::cdc {
namespace {

Result<TableFormatPtr> format_of(std::string_view columns, Settings settings) {
    return TableFormat::of(settings, *schema::parse_columns(columns));
}

/// Learns the format from the key, and returns the canonical key or the error.
std::string learned(std::string_view columns, std::string_view key, Settings settings = {}) {
    const std::string setting = KeyFormat::setting_for(key, *schema::parse_columns(columns));
    settings.key_format = setting;
    const auto format = format_of(columns, settings);
    if (!format) return format.error();
    const auto canonical = (*format)->keys->canonical_of(key);
    if (canonical) CHECK((*format)->keys->json_of(*canonical) == key);
    return canonical.value_or("misfit");
}

/// Returns the member `v` of an event as the column reads it, or the error.
std::string converted(const std::string& type, const std::string& value,
                      const std::string& schema = "", Settings settings = {},
                      bool is_typed = false) {
    settings.format = "debezium";
    std::string event = R"({"before":null,"after":{"v":)" + value + R"(},"op":"c"})";
    if (!schema.empty())
        event = R"({"schema":{"fields":[{"field":"after","fields":[{"field":"v",)" + schema +
                R"(}]}]},"payload":)" + event + '}';
    EventReader reader(*format_of("id INT PRIMARY KEY, v " + type, settings));
    const std::string first(reader.read(event, is_typed).row);
    const EventRow read = reader.read(event, is_typed);
    CHECK(read.row == first);
    return std::string(read.error.empty() ? find_member(read.row, "v") : read.error);
}

std::string named(const std::string& name) {
    return R"("name":"io.debezium.time.)" + name + '"';
}

TEST_CASE("Connect's keys map to canonical keys and back") {
    CHECK(learned("id INT PRIMARY KEY", R"({"id":-17})") == "-17");
    CHECK(learned("id INT PRIMARY KEY", R"({"id": 17})") == "17");
    CHECK(learned("id TEXT PRIMARY KEY", R"({"id":"a\"é\uD83D\uDE00"})") == "a\"é😀");
    CHECK(learned("id TEXT PRIMARY KEY", R"({"id":""})").empty());
    CHECK(learned("a TEXT, b INT, c BOOL, PRIMARY KEY (a, b, c)", R"({"c":true,"b":1,"a":"x"})") ==
          R"(["x",1,true])");
    CHECK(learned("d DATE PRIMARY KEY", R"({"d":-1})") == "1969-12-31");
    CHECK(learned("t TIMESTAMPTZ PRIMARY KEY", R"({"t":"2026-01-02T03:04:05.500000Z"})") ==
          "2026-01-02 03:04:05.5+00");
    CHECK(learned("t TIMESTAMP PRIMARY KEY", R"({"t":-1500})", {.time_unit = "ms"}) ==
          "1969-12-31 23:59:58.5");
    CHECK(learned("n NUMERIC(9,2) PRIMARY KEY", R"({"n":"AIA="})", {.decimals = "base64"}) ==
          "1.28");
    CHECK(learned("b BYTEA PRIMARY KEY", R"({"b":"AGE="})") == "\\x00a");
    CHECK(learned("id INT PRIMARY KEY", R"({"schema":{"type":"int32"},"payload":7})") == "7");
    CHECK(learned("t TIMESTAMP PRIMARY KEY",
                  R"({"schema":{"fields":[{"field":"t",)" + named("MicroTimestamp") +
                      R"(}]},"payload":{"t":1}})") == "1970-01-01 00:00:00.000001");
}

TEST_CASE("a row has one stored key") {
    const auto format =
        *format_of("a INT, b TEXT, PRIMARY KEY (a, b)", {.key_format = R"({"a":0,"b":""})"});
    for (const char* other : {R"({"a":01,"b":"x"})", R"({"a":"1","b":"x"})", R"({"b":"x","a":1})",
                              R"({"a":1,"b":"\u0078"})", R"({"a":1,"b":"x"} )", R"([1,"x"])", ""})
        CHECK(format->keys->canonical_of(other) == std::nullopt);
    for (const char* other : {R"([1, "x"])", R"(["1","x"])", R"([1,"x",2])", "[1]"})
        CHECK(format->keys->json_of(other) == std::nullopt);
}

TEST_CASE("a key format has no data, and must fit the primary key") {
    CHECK(KeyFormat::setting_for(R"({"a":12,"b":"secret"})", {}, 7) ==
          R"(schema-id:7 {"a":0,"b":""})");
    CHECK(learned("id INT PRIMARY KEY", R"({"id":1,"x":2})").contains("\"x\" is not a column"));
    CHECK(learned("a INT, b INT, PRIMARY KEY (a, b)", R"({"a":1})").contains("lacks a column"));
    CHECK(learned("t TIMESTAMP PRIMARY KEY", R"({"t":1})").contains("unit is unknown"));
    CHECK(learned("n NUMERIC(9,2) PRIMARY KEY", R"({"n":"AIA="})").contains("base64"));
    CHECK(format_of("id INT", {.key_format = R"({"id":0})"}).error().contains("PRIMARY KEY"));
    CHECK(format_of("id INT", {.format = "debezium"}).error().contains("PRIMARY KEY"));
}

TEST_CASE("a text column takes any key that does not name it") {
    const char* const key = R"({"schema":{},"payload":{"id":1}})";
    CHECK_FALSE(KeyFormat::is_structured(key, *schema::parse_columns("k TEXT PRIMARY KEY")));
    CHECK(KeyFormat::is_structured(key, *schema::parse_columns("id TEXT PRIMARY KEY")));
    CHECK(KeyFormat::is_structured(key, *schema::parse_columns("k INT PRIMARY KEY")));
}

TEST_CASE("an embedded schema states units and scales") {
    const std::string decimal =
        R"("name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"3"})";
    CHECK(converted("NUMERIC", R"("/w==")", decimal) == "-0.001");
    CHECK(converted("NUMERIC[]", R"(["BNI=",null])",
                    R"("type":"array","items":{)" + decimal + '}') == "[1.234,null]");
    CHECK(converted("TIMESTAMP", "1500", named("Timestamp")) == R"("1970-01-01 00:00:01.5")");
    CHECK(converted("BIGINT", "1500", named("Timestamp")) == "1500");
    CHECK(converted("TIME", "86400000000", named("MicroTime")) == R"("24:00:00")");
    CHECK(converted("NUMERIC(9,0)", R"("1234")", R"("type":"string")") == R"("1234")");
    CHECK(converted("BYTEA", R"("beef")", R"("type":"string")").contains("binary.handling.mode"));
}

TEST_CASE("Debezium's stand-ins for infinity are recognised as counts and as ISO 8601") {
    CHECK(converted("DATE", "2146033979") == R"("infinity")");
    CHECK(converted("DATE", R"("-5877611-06-22Z")") == R"("-infinity")");
    CHECK(converted("DATE", "2145042905") == R"("5874897-12-31")");
    CHECK(converted("TIMESTAMP", "9223372036825200000", named("MicroTimestamp")) ==
          R"("infinity")");
    CHECK(converted("TIMESTAMP", "-9223372036854775808") == R"("-infinity")");
    CHECK(converted("TIMESTAMP", R"("+292278994-08-16T23:00:00Z")") == R"("infinity")");
}

TEST_CASE("without a schema, no unit or scale is guessed") {
    CHECK(converted("TIMESTAMP", "1500").contains("debezium.time.unit"));
    CHECK(converted("TIMESTAMP", "1500", "", {.time_unit = "us"}) ==
          R"("1970-01-01 00:00:00.0015")");
    CHECK(converted("DATE", "-735160") == "\"0044-03-15 (BC)\"");
    CHECK(converted("DATE", R"("2026-01-02Z")") == R"("2026-01-02")");
    CHECK(converted("NUMERIC(9,2)", R"("12.34")") == R"("12.34")");
    CHECK(converted("NUMERIC(9,2)", R"("1234")").contains("debezium.decimals"));
    CHECK(converted("BIGINT", R"("1234")").contains("debezium.decimals"));
    CHECK(converted("NUMERIC(9,2)", R"("BNI=")", "", {.decimals = "base64"}) == "12.34");
    CHECK(converted("NUMERIC", R"("BNI=")", "", {.decimals = "base64"}).contains("scale"));
    CHECK(converted("NUMERIC", R"({"scale":-2,"value":"BNI="})") == "123400");
    CHECK(converted("NUMERIC", R"({"scale":1,"value":"abcd"})", "", {}, true) == "163383792.4");
    CHECK(converted("BYTEA", R"("abcd")", "", {}, true) == R"("abcd")");
    CHECK(converted("INTERVAL", "1").contains("interval.handling.mode"));
    CHECK(converted("INTERVAL", R"("P1Y-2M3DT4M6.5S")") == R"("10 months 3 days 00:04:06.5")");
    CHECK(converted("JSONB", R"("{\"a\": [1]}")") == R"({"a": [1]})");
    CHECK(converted("JSONB", R"(["1"])") == R"(["1"])");
    CHECK(converted("JSONB", R"("1,\"id\":2")").contains("one JSON document"));
}

TEST_CASE("a bit string needs its length") {
    CHECK(converted("BIT(10)", R"("Bg==")") == R"("0000000110")");
    CHECK(converted("BIT(1)", "true") == R"("1")");
    CHECK(converted("BIT(2)", R"("Bg==")").contains("more bits"));
    CHECK(converted("VARBIT", R"("Bg==")").contains("leading zeros"));
}

TEST_CASE("an event is a row, a deletion or an error") {
    EventReader reader(*format_of("id INT PRIMARY KEY, v TEXT", {.format = "debezium"}));
    CHECK(reader.read({}, false).row.data() == nullptr);
    CHECK(reader.read(R"({"before":{"id":1},"after":null,"op":"d"})", false).row.data() == nullptr);
    CHECK(reader.read(R"({"schema":null,"payload":null})", false).row.data() == nullptr);
    for (const char* other : {"", "7", R"({"id":1})", R"({"op":"t"})", R"({"op":"c"})"})
        CHECK(reader.read(other, false).error.contains("not a Debezium event"));
    const std::string after = R"("after":{"id":1,"v":"__debezium_unavailable_value"},"op":"u"})";
    CHECK(reader.read(R"({"before":{"v":"old"},)" + after, false).row == R"({"id":1,"v":"old"})");
    const EventRow lacking = reader.read(R"({"before":{"v":null},)" + after, false);
    CHECK(lacking.row == R"({"id":1})");
    CHECK(lacking.error.contains("REPLICA IDENTITY FULL"));
    std::string memory;
    const EventRow split = split_error(row_with_error(lacking), memory);
    CHECK(split.row == lacking.row);
    CHECK(split.error == lacking.error);
}

TEST_CASE("a table with Connect's keys unwraps rows that have an embedded schema") {
    EventReader reader(*format_of("id INT PRIMARY KEY, d DATE", {.key_format = R"({"id":0})"}));
    const std::string wrapped = R"({"schema":{"type":"struct","fields":[{"field":"d",)" +
                                named("Date") + R"(}]},"payload":{"d":1}})";
    for (int i = 0; i < 2; ++i) CHECK(reader.read(wrapped, false).row == R"({"d":"1970-01-02"})");
    const std::string row = R"({"schema":{"type":"struct","fields":[]},"d":1})";
    CHECK(reader.read(row, false).row == row);
    CHECK(reader.read(R"({"d":1,"op":"d"})", false).row == R"({"d":1,"op":"d"})");
}

TEST_CASE("the reader reads what the writer writes") {
    const std::string columns = "id INT PRIMARY KEY, n JSON, j JSON, b BLOB[], t TIMESTAMPTZ";
    const std::string row = R"({"id":1,"j":"x","b":["\\x00",null],"t":"2026-01-02 03:04:05+00"})";
    const EventWriter writer("t", *schema::parse_columns(columns));
    CHECK(writer.key(row, "1") == R"({"id":1})");
    CHECK(writer.key(R"({"id":null})", "x") == R"({"id":null,"_key":"x"})");
    const std::string event = writer.value({.operation = Operation::kCreate, .after = row}, 5);
    CHECK(find_member(event, "after") ==
          R"({"id":1,"n":null,"j":"\"x\"","b":["AA==",null],"t":"2026-01-02T03:04:05.000000Z"})");
    EventReader reader(*format_of(columns, {.format = "debezium"}));
    CHECK(reader.read(event, false).row == row);
}

}  // namespace
}  // namespace dlog::cdc
