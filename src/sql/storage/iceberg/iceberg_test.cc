// Other programs read these bytes in tests/sql/files/iceberg_test.py and tests/system/spark.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/hex.h"
#include "iceberg/avro.h"
#include "iceberg/catalog.h"
#include "iceberg/file_names.h"
#include "iceberg/manifest.h"
#include "iceberg/parquet_footer.h"
#include "iceberg/table.h"

namespace dlog::iceberg {
namespace {

using nlohmann::json;
using namespace std::string_literals;

std::string avro_hex(std::int64_t number) {
    std::string bytes;
    append_avro_long(bytes, number);
    return hex(as_bytes(bytes));
}

/// A row group in Thrift's compact protocol, whose one column has these bounds.
std::string row_group(const std::string& least, const std::string& most) {
    const auto binary = [](const std::string& bytes) {
        return static_cast<char>(bytes.size()) + bytes;
    };
    return "\x19\x1c\x3c\xcc\x58" + binary(most) + '\x18' + binary(least) + "\0\0\0\0"s;
}

/// A footer of 7 rows. Its one column is an INT32 with field id 5.
std::string footer_of(const std::vector<std::string>& groups) {
    std::string bytes = "\x29\x2c\x55\x02\0\x15\x02\x85\x0a\0\x16\x0e\x19"s;
    bytes += static_cast<char>(groups.size() << 4 | 12);
    for (const std::string& group : groups) bytes += group;
    return bytes + '\0';
}

TEST_CASE("numbers are encoded as in the examples of Avro's specification") {
    CHECK(avro_hex(0) == "00");
    CHECK(avro_hex(-1) == "01");
    CHECK(avro_hex(1) == "02");
    CHECK(avro_hex(-64) == "7f");
    CHECK(avro_hex(64) == "8001");
    CHECK(avro_hex(INT64_MIN) == "ffffffffffffffffff01");
}

TEST_CASE("a footer's bounds are those of all its row groups") {
    const std::string first = row_group("\xfe\xff\xff\xff", "\x03\0\0\0"s);
    const auto footer = parse_footer(footer_of({first, row_group("\0\0\0\0"s, "\0\x01\0\0"s)}));
    REQUIRE(footer);
    CHECK(footer->row_count == 7);
    CHECK(footer->bounds == std::map<std::int32_t, Bounds>{{5, {-2, 256}}});
    CHECK(parse_footer(footer_of({first, row_group("", "")})).value().bounds.empty());
    CHECK(parse_footer(footer_of({})).value().bounds.empty());
}

TEST_CASE("a footer that is cut short or nested without end is refused") {
    const std::string whole = footer_of({row_group("abcd", "abcd")});
    for (std::size_t size = 0; size < whole.size(); ++size)
        CHECK(!parse_footer(whole.substr(0, size)));
    CHECK(!parse_footer(std::string(100'000, '\x1c')));
    CHECK(footer_bytes("\x01\x02\0\0PAR1"s) == 513);
    CHECK(!footer_bytes("\x01\x02\0\0PARE"s));
}

TEST_CASE("a manifest has bounds only of columns whose type takes them") {
    const DataFile file{.location = "f",
                        .bytes = 9,
                        .footer = {.row_count = 3, .bounds = {{1, {-2, 7}}, {2, {0, 1}}}}};
    const Schema schema{.fields = {{1, "a", "int"}, {2, "b", "decimal(9, 2)"}}};
    const std::string entry =
        "\x02\0\0\0\0\x02"
        "f\x0ePARQUET\x06\x12"
        "\x02\x02\x02\x08\xfe\xff\xff\xff\0"
        "\x02\x02\x02\x08\x07\0\0\0\0"s;
    const ManifestEntry added{.file = &file};
    CHECK(manifest_file(schema, {&added, 1}).ends_with(entry + "dlog.sync.marker"));
}

TEST_CASE("the metadata tells the end offsets of each snapshot, and the current ones at the top") {
    const auto snapshot = [](std::int64_t id, const std::vector<std::int64_t>& ends) {
        return Snapshot{id, "list", {.rows = 4}, offsets_json("a.b", ends)};
    };
    const Field tags{1, "q\"", "list", {{70, "element", "string"}}};
    const json metadata =
        json::parse(metadata_json({.topic_id = std::string(31, 'a') + 'b',
                                   .location = "file:///x",
                                   .schemas = {{.id = 3, .fields = {tags}}},
                                   .snapshots = {snapshot(8, {1, 0}), snapshot(9, {23, 0})}}));
    CHECK(metadata["table-uuid"] == "aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaab");
    CHECK(metadata["current-snapshot-id"] == 9);
    CHECK(metadata["last-column-id"] == 70);
    CHECK(metadata["schemas"][0]["fields"][0]["name"] == "q\"");
    CHECK(metadata["properties"]["dlog.end-offsets"] == R"({"a.b":{"0":23,"1":0}})");
    CHECK(metadata["snapshots"][0]["summary"]["dlog.end-offsets"] == R"({"a.b":{"0":1,"1":0}})");
}

TEST_CASE("a column does not take the name of one of Iceberg's own") {
    CHECK(column_name("_partition") == "_log_partition");
    CHECK(column_name("_FILE") == "_log_FILE");
    CHECK(column_name("_offset") == "_offset");
}

TEST_CASE("the names of files tell their kind") {
    const SnapshotNames names = snapshot_names("id", 5);
    for (const std::string& name : {names.manifest, names.manifest_list, names.metadata})
        CHECK((name.starts_with("id.") && is_snapshot_name(name) && !is_catalog_entry_name(name)));
    CHECK(is_catalog_entry_name(catalog_entry_name("id")));
    CHECK(!is_snapshot_name(catalog_entry_name("id")));
}

TEST_CASE("the catalog knows its paths, and no others") {
    using enum CatalogPath::Kind;
    CHECK(parse_catalog_path("config").kind == kConfig);
    CHECK(parse_catalog_path("namespaces/").kind == kNamespaces);
    CHECK(parse_catalog_path("namespaces/a") == CatalogPath{kNamespace, "a"});
    CHECK(parse_catalog_path("namespaces/a/tables") == CatalogPath{kTables, "a"});
    CHECK(parse_catalog_path("namespaces/a/tables/b.c") == CatalogPath{kTable, "a", "b.c"});
    CHECK(parse_catalog_path("namespaces/a/tables/b/metrics") == CatalogPath{kMetrics, "a", "b"});
    for (const char* path : {"", "config/x", "namespaces//tables", "namespaces/a/views",
                             "namespaces/a/tables//", "namespaces/a/tables/../b", "oauth/tokens"})
        CHECK_MESSAGE(parse_catalog_path(path) == CatalogPath(), path);
}

}  // namespace
}  // namespace dlog::iceberg
