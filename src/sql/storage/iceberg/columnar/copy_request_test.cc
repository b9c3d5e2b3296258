#include "iceberg/columnar/copy_request.h"

#include <doctest/doctest.h>

namespace dlog::columnar {
namespace {

TEST_CASE("a request for a copy reads back as it was written, and no other text reads as one") {
    const CopyRequest request{.partition = 3, .offset = std::int64_t{1} << 40, .columns = ~0U};
    CHECK(parse_copy_request(request.text()) == request);
    for (const char* const text :
         {"", "/", "columns/1/2", "columns/1/2/", "columns/1/2/3/", "rows/1/2/3", "columns/01/2/3"})
        CHECK_MESSAGE(!parse_copy_request(text), text);
}

TEST_CASE("a file fits a request if it has the offset and the columns") {
    const FileName name{.topic_id = "a", .partition = 1, .offsets = {10, 20}, .columns = 7};
    CHECK(CopyRequest{1, 10, 7}.fits(name));
    CHECK(CopyRequest{1, 19, 7}.fits(name));
    for (const CopyRequest& other : {CopyRequest{1, 9, 7}, {1, 20, 7}, {0, 10, 7}, {1, 10, 8}})
        CHECK_FALSE(other.fits(name));
    FileName sorted = name;
    sorted.sorted_by = 2000;
    CHECK_FALSE(CopyRequest{1, 10, 7}.fits(sorted));
}

}  // namespace
}  // namespace dlog::columnar
