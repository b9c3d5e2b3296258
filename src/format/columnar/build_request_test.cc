#include "columnar/build_request.h"

#include <doctest/doctest.h>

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

}  // namespace
}  // namespace dlog::columnar
