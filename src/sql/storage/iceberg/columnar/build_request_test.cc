#include "iceberg/columnar/build_request.h"

#include <doctest/doctest.h>

#include "iceberg/columnar/export_request.h"

namespace dlog::columnar {
namespace {

TEST_CASE("build requests and responses round-trip, and other texts are rejected") {
    const FileName file{.topic_id = "a-b", .offsets = {3, 9}, .epoch = 2, .generation = 4};
    const FileName sorted{.topic_id = "a-b", .offsets = {3, 9}, .sorted_by = 1030};
    const BuildRequest request{.topic = "t.1", .target = sorted, .inputs = {file, file}};
    CHECK((parse_build_request(request.text()) == request));
    CHECK_FALSE(parse_build_request(request.text() + " ../" + file.text()));
    CHECK_FALSE(parse_build_request("columns/0/0/00000000"));

    const BuildResponse response{
        .name = file, .row_count = 6, .sources = {{{0, 0}, -1}, {{1, 9}, 2}}};
    CHECK((parse_build_response(response.text()) == response));
    CHECK_FALSE(parse_build_response(response.text() + " 1"));
    CHECK_FALSE(parse_build_response(file.text() + " -1"));
    CHECK_FALSE(parse_build_response(""));
}

TEST_CASE("export requests and responses round-trip, and other texts are rejected") {
    const ExportRequest request{"t.1", "a-b", kAllRows, {3, INT64_MAX}};
    CHECK((parse_export_request(request.text()) == request));
    CHECK_FALSE(parse_export_request(request.text() + " 1"));
    CHECK_FALSE(parse_export_request("build t.1 a-b 0 3 9"));

    const iceberg::Field list{7, "a \"b\"\n\\", "list", {{8, "element", "decimal(20, 0)"}}};
    ExportResponse response{.schema = {5, {list}}, .sources = {{{1, 9}, 2}}, .row_count = 6};
    const auto parsed = parse_export_response(response.text());
    REQUIRE(parsed);
    CHECK(parsed->schema.json() == response.schema.json());
    CHECK((parsed->sources == response.sources));
    CHECK_FALSE(parse_export_response("the topic changed after the job was planned"));
    CHECK_FALSE(parse_export_response("0 0 0 0 18446744073709551615"));
    response.schema.fields[0].children.clear();
    CHECK_FALSE(parse_export_response(response.text()));
    response.schema.fields = {list};
    for (int i = 0; i < 100; ++i)
        response.schema.fields = {{1, "s", "struct", response.schema.fields}};
    CHECK_FALSE(parse_export_response(response.text()));
}

}  // namespace
}  // namespace dlog::columnar
