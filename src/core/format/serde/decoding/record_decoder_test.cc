#include "serde/decoding/record_decoder.h"

#include <doctest/doctest.h>

#include <string>

#include "serde/decoding/record_encoder.h"
#include "serde/decoding/testing_schemas.h"

namespace dlog::decoding {
namespace {

constexpr TestingVersion kFirstUser{
    1, R"({"type":"record","name":"U","fields":[{"name":"id","type":"int"}]})"};
constexpr TestingVersion kSecondUser{2, R"({"type":"record","name":"U","fields":[
    {"name":"uid","aliases":["id"],"type":"long"},{"name":"tier","type":"string","default":"b"}]})"};

TEST_CASE("a record is read in the shape of the latest version, or as it was written") {
    const TopicSchemasPtr schemas = testing_schemas({kFirstUser, kSecondUser});
    const std::string value = testing_frame(1, "\x0E");
    RecordDecoder latest(schemas);
    const DecodedRecord record = latest.decode("k", value);
    CHECK(record.key == "k");
    CHECK(record.value == R"({"uid":7,"tier":"b"})");
    CHECK(record.value_schema == 1);
    CHECK(RecordDecoder(schemas, {.is_as_written = true}).decode({}, value).value == R"({"id":7})");
}

TEST_CASE("a lossless decoder rejects what the latest version cannot hold, at any depth") {
    const auto read = [](const std::vector<TestingVersion>& versions, std::string_view payload) {
        RecordDecoder decoder(testing_schemas(versions), {.is_lossless = true});
        const std::string value = testing_frame(1, payload);
        const DecodedRecord record = decoder.decode({}, value);
        return std::string(record.error.empty() ? record.value : record.error);
    };
    const std::vector<TestingVersion> avro = {
        {1, R"({"type":"record","name":"R","fields":[{"name":"gone","type":"int","default":1},
            {"name":"s","type":{"type":"record","name":"S","fields":[
            {"name":"x","type":["null","int"]},
            {"name":"e","type":{"type":"enum","name":"E","symbols":["A","B"]}}]}}]})"},
        {2, R"({"type":"record","name":"R","fields":[
            {"name":"s","type":{"type":"record","name":"S","fields":[
            {"name":"e","type":{"type":"enum","name":"E","symbols":["A"],"default":"A"}}]}}]})"}};
    CHECK(read(avro, {"\2\0\0", 3}) == R"({"s":{"e":"A"}})");
    CHECK(read(avro, {"\4\0\0", 3}).contains("field gone: it has a value"));
    CHECK(read(avro, {"\2\2\2\0", 4}).contains("field s.x: it has a value"));
    CHECK(read(avro, {"\2\0\2", 3}).contains("field s.e: its symbol was removed"));
    constexpr auto kProtobuf = serde::SchemaType::kProtobuf;
    const std::vector<TestingVersion> protobuf = {
        {1, R"(syntax = "proto3"; message M { int32 a = 1; int32 b = 2; })", kProtobuf},
        {2, R"(syntax = "proto3"; message M { int32 a = 1; })", kProtobuf}};
    CHECK(read(protobuf, {"\0\x08\1", 3}) == R"({"a":1})");
    CHECK(read(protobuf, {"\0\x10\1", 3}).contains("field b: it has a value"));
    CHECK(read({protobuf[0]}, {"\0\x18\1", 3}).contains("an unknown field"));
}

TEST_CASE("a record without a frame is returned as it is") {
    RecordDecoder decoder(testing_schemas({kFirstUser}));
    const std::string binary_key = testing_frame(1, "\x02");
    const DecodedRecord record = decoder.decode(binary_key, R"({"id":1})");
    CHECK(record.key == binary_key);
    CHECK(record.value == R"({"id":1})");
    CHECK(record.error.empty());
    CHECK(decoder.decode("k", {}).value.data() == nullptr);
}

TEST_CASE("only the versions of the topic's own subject decode its records") {
    const std::string value = testing_frame(2, "\x0E\x02x");
    RecordDecoder decoder(testing_schemas({kFirstUser}));
    const DecodedRecord record = decoder.decode({}, value);
    CHECK(record.has_unknown_id);
    CHECK(record.value == value);
    CHECK(record.error == "the value has schema id 2, which is not a version of subject t-value");
    CHECK(RecordDecoder(nullptr).decode({}, value).has_unknown_id);
}

TEST_CASE("an invalid payload keeps its bytes, and the error names its schema") {
    const std::string value = testing_frame(1, "\xFF");
    RecordDecoder decoder(testing_schemas({kFirstUser}));
    const DecodedRecord record = decoder.decode({}, value);
    CHECK_FALSE(record.has_unknown_id);
    CHECK(record.value == value);
    CHECK(record.error.starts_with("the value has schema id 1, but does not match it: "));
}

TEST_CASE("a JSON payload is checked against its schema only by a strict decoder") {
    const TopicSchemasPtr schemas =
        testing_schemas({{1, R"({"type":"object","required":["a"]})", serde::SchemaType::kJson}});
    const std::string value = testing_frame(1, "{}");
    CHECK(RecordDecoder(schemas).decode({}, value).value == "{}");
    CHECK_FALSE(RecordDecoder(schemas, {.is_strict = true}).decode({}, value).error.empty());
}

TEST_CASE("a key's text is encoded and decoded to the same text") {
    const auto round_trip = [](std::string_view schema, std::string_view text) {
        const auto schemas = testing_schemas({{.id = 3, .text = schema, .is_key = true}});
        const auto framed = encode_key(*schemas, text);
        return framed ? std::string(RecordDecoder(schemas).decode(*framed, {}).key) : "rejected";
    };
    for (const char* const text : {"7", "", "a\"b\\\n", "\"quoted\"", "{}"})
        CHECK(round_trip(R"("string")", text) == text);
    CHECK(round_trip(R"("long")", "-7") == "-7");
    CHECK(round_trip(R"("long")", "x") == "rejected");
    CHECK(round_trip(R"({"type":"int","logicalType":"date"})", "2026-01-02") == "2026-01-02");
    CHECK(round_trip(kFirstUser.text, R"({"id":7})") == R"({"id":7})");
}

TEST_CASE("the digest changes with the versions, their order and their contents") {
    const std::string both = testing_schemas({kFirstUser, kSecondUser})->digest();
    CHECK(both == testing_schemas({kFirstUser, kSecondUser})->digest());
    CHECK(both != testing_schemas({kSecondUser, kFirstUser})->digest());
    CHECK(both != testing_schemas({kSecondUser})->digest());
    CHECK(both != testing_schemas({kFirstUser, {2, kFirstUser.text}})->digest());
    CHECK(testing_schemas({})->digest().empty());
}

}  // namespace
}  // namespace dlog::decoding
