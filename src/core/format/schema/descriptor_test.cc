#include "schema/descriptor.h"

#include <doctest/doctest.h>

#include <iterator>

#include "base/random.h"
#include "schema/descriptor_settings.h"

namespace dlog::schema {
namespace {

/// Canonical values that set every member, although no topic could have them all.
const Settings& every_setting() {
    static const Settings kAll = {
        {"kind", "table"},
        {"model", "document"},
        {"schema.validation", "false"},
        {"schema.undeclared.members", "reject"},
        {"schema",
         "id INT PRIMARY KEY, DROPPED MEMBER 'old', \"the name\" TEXT MEMBER 'n' DEFAULT 'a' NOT "
         "NULL, twice INT GENERATED ALWAYS AS (id * 2) STORED"},
        {"constraints",
         constraints_text(*parse_constraints(
             "c CHECK (id > 0); u UNIQUE NULLS NOT DISTINCT (id); f FOREIGN KEY (id) REFERENCES t "
             "(k) "
             "ON DELETE CASCADE ON UPDATE SET NULL DEFERRABLE INITIALLY DEFERRED; s IDENTITY (id) "
             "ALWAYS; i UNIQUE INDEX btree (lower(n)) WHERE (id > 1)"))},
        {"indexes", indexes_text(*parse_indexes(
                        "a btree (id DESC NULLS LAST); b hnsw (v vector_l2_ops) WITH (m = 8); "
                        "c property \"User\" (name)"))},
        {"comments", "table 'it''s'\ncolumn id 'key'"},
        {"clustering.columns", "id,twice"},
        {"format", "debezium"},
        {"key.format", R"({"id":0})"},
        {"debezium.time.unit", "ns"},
        {"debezium.decimals", "string"},
        {"lease.table", "true"},
        {"view", "SELECT 1 AS n"},
        {"view.columns", "query sha256 'ab'\ntype n 'INTEGER'\nmember n 'm'"},
        {"sql.dependencies", "sql hash '1'\nobject t 'u'\ncolumn a ''\ncolumn \"B\" 'b'"},
        {"live.query", "SELECT * FROM a"},
        {"live.inputs", "a,b:3f"},
        {"live.owner", "User:ann"},
        {"sequence", sequence_text({"integer", 2, 3, 99, 4, 5, true, "t", "id"})},
        {"external.definition",
         external_text({.url = "s3://bucket/k", .format = "csv", .options = {{"header", "true"}}})},
        {"sql.object", "enum ('a')"},
        {"pipeline.definition", pipeline_text({.input = "a",
                                               .starts_at_earliest = true,
                                               .rule = "true",
                                               .outputs = {"b"},
                                               .module = {std::string(64, 'a'), 8},
                                               .environment = {{"K", "v"}}})},
        {"pipeline.owner", "User:bob"},
        {"sql.authors", "1 User:ann"}};
    return kAll;
}

void check_forms_agree(const Descriptor& descriptor) {
    CHECK(descriptor_of(settings_of(descriptor)) == descriptor);
    const auto stored =
        SharedDescriptor::decode(std::string(SharedDescriptor(descriptor).stored()));
    REQUIRE(stored);
    CHECK(**stored == descriptor);
}

TEST_CASE("a descriptor keeps every setting, in text and in its stored form") {
    Descriptor descriptor;
    for (const auto& [name, value] : every_setting())
        REQUIRE_MESSAGE(set_setting(descriptor, name, value), name);
    CHECK(settings_of(descriptor) == every_setting());
    check_forms_agree(descriptor);
    for (const auto& [name, value] : every_setting()) CHECK(set_setting(descriptor, name, ""));
    CHECK(SharedDescriptor(descriptor).stored().empty());
}

TEST_CASE("a mutated setting is rejected without a change, or survives a backup and a restart") {
    Random random(1);
    const Descriptor whole = descriptor_of(every_setting());
    int accepted = 0;
    for (int round = 0; round < 5000; ++round) {
        const auto& [name, valid] =
            *std::next(every_setting().begin(), random.between(0, std::ssize(every_setting()) - 1));
        std::string value = valid;
        for (auto edits = random.between(1, 3); edits > 0; --edits) {
            value.replace(random.below(value.size() + 1), random.below(6),
                          valid.substr(random.below(valid.size()), random.below(12)));
        }
        CAPTURE(value);
        Descriptor changed = whole;
        if (!set_setting(changed, name, value)) {
            CHECK(changed == whole);
            continue;
        }
        ++accepted;
        check_forms_agree(changed);
    }
    CHECK(accepted > 1000);
}

TEST_CASE("a damaged stored form is rejected, or still has settings") {
    const std::string stored(SharedDescriptor(descriptor_of(every_setting())).stored());
    for (std::size_t at = 1; at < stored.size(); ++at) {
        CHECK_FALSE(SharedDescriptor::decode(stored.substr(0, at)));
        std::string damaged = stored;
        damaged[at] = '\x7f';
        if (const auto read = SharedDescriptor::decode(damaged))
            CHECK(!settings_of(**read).empty());
    }
}

TEST_CASE("a setting is limited by its canonical text, which DescribeConfigs must hold") {
    std::string columns = "c INT";
    for (int i = 0; columns.size() < 32'000; ++i) columns += ",c" + std::to_string(i) + " INT";
    Descriptor descriptor;
    CHECK(set_setting(descriptor, "schema", columns).error().contains("longer than"));
}

}  // namespace
}  // namespace dlog::schema
