#include "serde/codec.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "idl/compile.h"
#include "serde/frame.h"
#include "serde/testing_properties.h"

namespace dlog::idl {
namespace {

using namespace std::string_literals;
using serde::Cell;
using serde::Codec;
using serde::SchemaType;

Codec codec_for(SchemaType type, const std::string& text) {
    const auto schema = compile(type, text, {});
    REQUIRE_MESSAGE(schema, schema.error());
    return Codec::load(schema->compiled).value();
}

std::string times(const std::string& text, int count) {
    std::string all;
    while (count-- > 0) all += text;
    return all;
}

/// Returns a record in which each level has the next one twice.
std::string doubling_record(int levels, const std::string& attributes) {
    std::string text = R"({"type":"record","name":"R0","fields":[]})";
    for (int level = 1; level <= levels; ++level) {
        text = R"({"type":"record","name":"R)" + std::to_string(level) +
               R"(","fields":[{"name":"a","type":)" + text + attributes +
               R"(},{"name":"b","type":"R)" + std::to_string(level - 1) + '"' + attributes + "}]}";
    }
    return text;
}

TEST_CASE("a frame has a zero byte and a big-endian id") {
    std::string bytes;
    serde::append_frame_header(bytes, 258);
    CHECK(bytes == "\0\0\0\1\2"s);
    CHECK(serde::read_frame(bytes + "x")->schema_id == 258);
    CHECK(!serde::read_frame(bytes.substr(0, 4)));
    CHECK(!serde::read_frame("{\"a\":1}"));
}

TEST_CASE("a projection outputs only its members, as JSON or as cells") {
    const std::string fields = R"({"type":"record","name":"R","fields":[
        {"name":"id","type":"int"},{"name":"skipped","type":{"type":"map","values":"string"}},
        {"name":"note","type":["null","string"]},{"name":"none","type":["null","int"]},
        {"name":"tags","type":{"type":"array","items":"int"}},{"name":"f","type":"float"},
        {"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}},
        {"name":"e","type":{"type":"enum","name":"E","symbols":["A","B"]}})";
    const Codec writer = codec_for(SchemaType::kAvro, fields + "]}");
    const Codec reader =
        codec_for(SchemaType::kAvro, fields + R"(,{"name":"new","type":"string","default":"x"}]})");
    std::string payload;
    REQUIRE(writer.encode(R"({"id":7,"skipped":{"k":"v"},"note":"é","tags":[1],"f":0.5,)"
                          R"("at":"1969-12-31T23:59:59.999Z","e":"B"})",
                          payload));
    const std::vector<std::string> members = {"new", "tags", "id", "note",   "none",
                                              "at",  "e",    "f",  "unknown"};
    const auto decoder = serde::Decoder::of(writer, reader, members).value();
    std::string json;
    REQUIRE(decoder.decode(payload, json));
    CHECK(json == R"({"id":7,"note":"é","none":null,"tags":[1],"f":0.5,)"
                  R"("at":"1969-12-31 23:59:59.999+00","e":"B","new":"x"})");
    std::vector<Cell> cells(members.size());
    REQUIRE(decoder.read_cells(payload, cells, json));
    CHECK((cells[0].kind == Cell::Kind::kJson && cells[0].text == "\"x\""));
    CHECK((cells[1].kind == Cell::Kind::kJson && cells[1].text == "[1]"));
    CHECK((cells[2].kind == Cell::Kind::kInteger && cells[2].integer == 7));
    CHECK((cells[3].kind == Cell::Kind::kText && cells[3].text == "é"));
    CHECK((cells[4].kind == Cell::Kind::kNull && cells[8].kind == Cell::Kind::kNull));
    CHECK((cells[5].kind == Cell::Kind::kTimestamp && cells[5].integer == -1000));
    CHECK((cells[6].kind == Cell::Kind::kText && cells[6].text == "B"));
    CHECK((cells[7].kind == Cell::Kind::kReal && cells[7].real == 0.5));
    CHECK(!decoder.read_cells(payload + 'x', cells, json));
}

TEST_CASE("the messages that no other one uses are listed first") {
    const Codec codec = codec_for(SchemaType::kProtobuf, R"(syntax = "proto3"; package p;
        message Line {} message Order { map<string, Line> lines = 1; Order next = 2; })");
    CHECK(codec.messages() == std::vector{"p.Order"s, "p.Line"s});
    CHECK(codec.message_of("\2\2") == "p.Order");
    CHECK(codec.message_of("\2\4").empty());
}

TEST_CASE("a type that doubles at each level has bounded columns, values and defaults") {
    const Codec codec = codec_for(SchemaType::kAvro, doubling_record(60, ""));
    CHECK(schema::columns_text(codec.columns()).size() < 1'000'000);
    std::size_t work = 0;
    CHECK(codec.find_error("", &work).value_or("").contains("expands"));
    CHECK(work > 4096);
    const auto with_defaults =
        compile(SchemaType::kAvro, doubling_record(22, R"(,"default":{})"), {});
    CHECK(with_defaults.error().contains("too large"));
}

TEST_CASE("two small schemas cannot make a large decoder") {
    // Cycles of coprime lengths make each pair of records meet.
    const auto cycle = [](int length) {
        std::string text = "syntax = \"proto3\";";
        for (int i = 0; i < length; ++i) {
            text += "message M" + std::to_string(i) + " { M" + std::to_string((i + 1) % length) +
                    " m = 1; }";
        }
        return codec_for(SchemaType::kProtobuf, text);
    };
    CHECK(serde::Decoder::of(cycle(100), cycle(100)));
    CHECK(!serde::Decoder::of(cycle(100), cycle(101)));
}

TEST_CASE("deeply nested values are rejected") {
    const Codec list =
        codec_for(SchemaType::kAvro,
                  R"({"type":"record","name":"N","fields":[{"name":"next","type":["null","N"]}]})");
    CHECK(!list.find_error(times("\2", 99) + '\0'));
    CHECK(list.find_error(times("\2", 100'000)).value_or("").contains("100 levels"));
    const Codec message = codec_for(SchemaType::kProtobuf, "message M { optional M m = 1; }");
    CHECK(message.find_error('\0' + times("\x13", 100'000)).value_or("").contains("invalid tag"));
    std::string payload;
    CHECK(!message.encode(times(R"({"m":)", 150) + "{}" + times("}", 150), payload));
    CHECK(payload.empty());
}

TEST_CASE("huge and deeply nested schemas are rejected") {
    const auto error = [](SchemaType type, const std::string& text) {
        const auto schema = compile(type, text, {});
        return schema ? "" : schema.error();
    };
    CHECK(error(SchemaType::kAvro, std::string(10 << 20, ' ')).contains("the limit is 1048576"));
    CHECK(
        error(SchemaType::kAvro, times(R"({"type":"array","items":)", 40'000)).contains("nested"));
    CHECK(error(SchemaType::kProtobuf, times("message M {", 90'000)).contains("nested"));
    CHECK(error(SchemaType::kProtobuf, "option (a) = {" + times("b <", 90'000)).contains("nested"));
}

TEST_CASE("a long chain of messages needs no deep recursion") {
    std::string text = "syntax = \"proto3\"; message M1000 {}";
    for (int i = 0; i < 1000; ++i)
        text += "message M" + std::to_string(i) + " { M" + std::to_string(i + 1) + " m = 1; }";
    CHECK(codec_for(SchemaType::kProtobuf, text).sql_type("M0").contains("JSON"));
}

TEST_CASE("a damaged compiled schema is rejected, or is safe to use") {
    const std::pair<SchemaType, std::string> schemas[] = {
        {SchemaType::kAvro, R"({"type":"record","name":"R","fields":[{"name":"a","default":null,
            "type":["null","R",{"type":"map","values":{"type":"int","logicalType":"date"}}]}]})"},
        {SchemaType::kProtobuf, "message M { map<int32, M> a = 1; repeated int32 b = 2; }"}};
    for (const auto& [type, text] : schemas) {
        const std::string compiled = compile(type, text, {})->compiled;
        for (std::size_t bit = 0; bit < compiled.size() * 8; ++bit) {
            std::string damaged = compiled;
            damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ (1 << bit % 8));
            const auto codec = Codec::load(damaged);
            if (!codec) continue;
            check_properties(*codec, *codec, "\2\4\2\2k\2\0"s);
            check_properties(*codec, *codec, "\0\x0a\4\x08\1\x12\0\x10\1"s);
        }
    }
}

}  // namespace
}  // namespace dlog::idl
