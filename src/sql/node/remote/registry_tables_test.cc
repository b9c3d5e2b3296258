#include "remote/registry_tables.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "remote/decoding_cursor.h"
#include "serde/decoding/record_decoder.h"
#include "serde/decoding/testing_schemas.h"

namespace dlog::remote {
namespace {

using decoding::testing_frame;
using decoding::testing_schemas;

constexpr decoding::TestingVersion kOrder{1, R"({"type":"record","name":"O","fields":[
    {"name":"n","type":"int"},{"name":"note","type":["string","null"],"default":"none"}]})"};
constexpr decoding::TestingVersion kLaterOrder{2, kOrder.text};

contract::TopicPtr table_with(decoding::TopicSchemasPtr schemas,
                              std::vector<contract::Field> fields = {}) {
    contract::Topic topic{.name = "t", .fields = std::move(fields)};
    apply_subjects(topic, {.schemas = std::move(schemas)});
    return std::make_shared<const contract::Topic>(std::move(topic));
}

/// Returns one batch with these values.
class ValuesCursor final : public contract::Cursor {
  public:
    explicit ValuesCursor(std::vector<std::string> values)
        : batch_(std::make_shared<Batch>(std::move(values))) {}
    contract::Result<contract::RecordsPtr> next() override { return std::exchange(batch_, {}); }

  private:
    struct Batch final : contract::Records {
        explicit Batch(std::vector<std::string> all) : values(std::move(all)) {
            for (const std::string& value : values) list.push_back({.value = value});
            records_ = list;
        }
        std::vector<std::string> values;
        std::vector<contract::Record> list;
    };
    contract::RecordsPtr batch_;
};

/// Returns each record's value, or its decoding error.
contract::Result<std::vector<std::string>> read_decoded(
    const contract::TopicPtr& topic, std::vector<std::string> values,
    const contract::Result<decoding::TopicSchemasPtr>& registry) {
    const auto cursor = decode_records(std::make_unique<ValuesCursor>(std::move(values)),
                                       {.topic = topic}, [&] { return registry; });
    std::vector<std::string> read;
    for (;;) {
        DLOG_TRY_ASSIGN(const contract::RecordsPtr records, cursor->next());
        if (!records) return read;
        for (const contract::Record& record : records->all()) {
            const bool has_failed = record.decoding && !record.decoding->error.empty();
            read.emplace_back(has_failed ? record.decoding->error : record.value);
        }
    }
}

TEST_CASE("an unknown schema id is an invalid record only if the registry confirms it") {
    const contract::TopicPtr topic = table_with(testing_schemas({kOrder}));
    const std::string known = testing_frame(1, "\x02\x02");
    const std::string unknown = testing_frame(2, "\x04\x02");
    const auto unavailable = contract::fail("57P03", "no leader");
    CHECK(read_decoded(topic, {known, "{}"}, unavailable) ==
          std::vector<std::string>{R"({"n":1,"note":null})", "{}"});
    CHECK(read_decoded(topic, {known, unknown}, unavailable).error().sqlstate == "57P03");
    CHECK(contract::is_outdated_definition(
        read_decoded(topic, {unknown}, testing_schemas({kOrder, kLaterOrder})).error()));
    CHECK(read_decoded(topic, {unknown}, testing_schemas({kOrder}))->at(0).contains("id 2"));
}

TEST_CASE("a table that was looked up before its first subject does not read its records as NULL") {
    const contract::TopicPtr topic = table_with(nullptr, {{"n", "INTEGER"}});
    REQUIRE(may_need_decoding(*topic));
    const auto read =
        read_decoded(topic, {testing_frame(1, "\x02\x02")}, testing_schemas({kOrder}));
    CHECK(contract::is_outdated_definition(read.error()));
}

TEST_CASE("a batch that expands is returned whole, in pieces") {
    const std::string schema = R"({"type":"record","name":"W","fields":[{"name":")" +
                               std::string(200, 'w') + R"(","type":"int"}]})";
    const auto schemas = testing_schemas({{1, schema}});
    const auto read =
        read_decoded(table_with(schemas), std::vector(12'000, testing_frame(1, "\x02")), schemas);
    CHECK(read == std::vector(12'000, "{\"" + std::string(200, 'w') + "\":1}"));
}

TEST_CASE("a row is written with its NULLs, and without members that only the key has") {
    const auto schemas = testing_schemas({kOrder});
    const auto written = [&](const contract::TopicPtr& topic, std::string row) -> std::string {
        contract::NewRecord record{.topic = topic, .value = std::move(row)};
        const auto encoded = RowEncoder(topic).encode(record);
        if (!encoded) return encoded.error().sqlstate;
        return std::string(decoding::RecordDecoder(schemas).decode({}, *record.value).value);
    };
    const contract::TopicPtr log = table_with(schemas);
    CHECK(written(log, R"({"n":1})") == R"({"n":1,"note":null})");
    CHECK(written(log, R"({"note":"a"})") == "23514");
    CHECK(written(log, R"({"n":1,"typo":2})") == "23514");
    CHECK(written(log, R"({"n":1} {})") == "23514");
    const contract::TopicPtr keyed =
        table_with(schemas, {{"id", "BIGINT", true}, {"n", "INTEGER"}, {"extra", "INTEGER"}});
    CHECK(written(keyed, R"({"id":5,"n":1})") == R"({"n":1,"note":"none"})");
    CHECK(written(keyed, R"({"id":5,"n":1,"removed":2})") == "23514");
    CHECK(written(keyed, R"({"id":5,"n":1,"extra":2})") == "23514");
}

TEST_CASE("fields whose names differ only in case become distinct columns") {
    const auto topic = table_with(testing_schemas({{1, R"({"type":"record","name":"C","fields":[
        {"name":"id","type":"int"},{"name":"ID","type":"int"}]})"}}));
    REQUIRE(topic->fields.size() == 2);
    CHECK(topic->fields[1].name == "ID_2");
    CHECK(topic->fields[1].member() == "ID");
}

}  // namespace
}  // namespace dlog::remote
