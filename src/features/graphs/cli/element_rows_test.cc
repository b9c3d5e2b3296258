#include "graphs/cli/element_rows.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "graphs/cli/csv.h"

namespace dlog::cli {
namespace {

/// The record of one row, or the error.
std::string node_of(const std::vector<std::string>& names, const std::vector<std::string>& values) {
    const auto columns = ElementColumns::of_nodes(names, "");
    if (!columns) return columns.error();
    const auto record = columns->node(values);
    return record ? record->value : record.error();
}

TEST_CASE("a row is a node, whose id is a property if another column has it too") {
    CHECK(node_of({"id", "label", "age"}, {"a", "User;Admin", "7"}) ==
          R"({"labels":["User","Admin"],"props":{"age":7}})");
    CHECK(node_of({":ID", "id"}, {"5", "5"}) == R"({"labels":[],"props":{"id":5}})");
}

TEST_CASE("a text becomes a number only if nothing of it is lost") {
    const auto value_of = [](const std::string& name, const std::string& text) {
        const std::string node = node_of({"id", name}, {"a", text});
        const std::string start = R"({"labels":[],"props":{"v":)";
        return node.starts_with(start) ? node.substr(start.size(), node.size() - start.size() - 2)
                                       : node;
    };
    for (const char* const number :
         {"0", "-7", "9223372036854775807", "1.5", "-0.25", "1.0", "0.1", "1e300", "true"}) {
        CHECK(value_of("v", number) == number);
    }
    for (const std::string text :
         {"007", "+7", "-0", "1.", ".5", "1.10", "1E5", "1e5", "89014103211118510720", "True",
          "0.12345678901234567890", "1e999", "nan", "inf", "0x1F", " 7", "2024-01-05"}) {
        CHECK(value_of("v", text) == '"' + text + '"');
    }
    CHECK(value_of("v:string", "7") == "\"7\"");
    CHECK(value_of("v:int", "007") == "7");
    CHECK(value_of("v:FLOAT", "1E5") == "1e05");
    CHECK(value_of("v:int", "1.5") == "1.5 is not a valid int");
    CHECK(value_of("v:int", "9223372036854775808") == "9223372036854775808 is not a valid int");
    CHECK(value_of("v:boolean", "TRUE") == "true");
    CHECK(value_of("v:boolean", "yes") == "yes is not a valid boolean");
    CHECK(value_of("v:point", "1").starts_with("column v:point: unknown type point"));
}

TEST_CASE("Gremlin's CSV has its own columns, strings by default, and lists") {
    CsvReader reader;
    reader.ignore_spaces();
    REQUIRE(reader.take(R"(v1, a;b:c , " x ", 7 7, 1;2, a\;b;c, 7, 2024-01-05)"));
    CHECK(node_of({"~id", "~label", "label", "id", "n:Int[]", "s:String(set)[]", "m:Long(single)",
                   "d:Date"},
                  reader.values()) ==
          R"({"labels":["a","b:c"],"props":{"label":" x ","id":"7 7","n":[1,2],"s":["a;b","c"],)"
          R"("m":7,"d":"2024-01-05"}})");
    const auto edges = ElementColumns::of_edges({"~id", "~from", "~to", "~label", "type"}, "");
    std::unordered_map<std::uint64_t, std::uint32_t> seen;
    const auto edge = edges->edge({"1", "1", "2", "route", "4"}, seen);
    CHECK(edge->id != node_id("1"));
    CHECK(edge->value.starts_with(R"({"type":"route")"));
    CHECK(edge->value.ends_with(R"("props":{"type":"4"}})"));
    CHECK(edges->edge({"1", "2", "1", "route", ""}, seen).error() == "the ~id 1 is repeated");
}

TEST_CASE("a node has an id, and each property once") {
    CHECK(node_of({"id", "name"}, {"", "Ann"}) == "the row has no id");
    CHECK(node_of({"id", "name", "name"}, {"a", "Ann", "Bob"}) == "two columns are named name");
    CHECK(node_of({"id", "n:int", "n:string"}, {"a", "1", "1"}) == "two columns are named n");
    // Spreadsheet exports often end with empty columns.
    CHECK(node_of({"id", "", ""}, {"a", "", ""}) == R"({"labels":[],"props":{}})");
    CHECK(ElementColumns::of_edges({"from", "to", "type", "x", "x"}, "").error() ==
          "two columns are named x");
}

}  // namespace
}  // namespace dlog::cli
