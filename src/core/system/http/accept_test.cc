#include "http/accept.h"

#include <doctest/doctest.h>

#include <string_view>

namespace dlog::http {
namespace {

struct Shape {
    std::string_view content_type;
};
constexpr Shape kShapes[] = {
    {"application/json"}, {"text/csv; charset=utf-8"}, {"text/turtle"}, {"image/png"}};

std::string_view chosen(std::string_view accept) {
    const Shape* const shape = most_preferred(kShapes, accept);
    return shape == nullptr ? "none" : shape->content_type.substr(0, shape->content_type.find(';'));
}

TEST_CASE("a client gets the content type that it weighs most") {
    CHECK(chosen("text/csv") == "text/csv");
    CHECK(chosen("text/csv;q=0.2, image/png ; q=0.7 ,text/turtle;q=0.3") == "image/png");
    CHECK(chosen("text/csv;q=0.5, application/json") == "application/json");
    CHECK(chosen("text/csv;charset=utf-8;q=0.5, image/png;q=0.4") == "text/csv");
    CHECK(chosen("image/png;seq=1, text/csv") == "image/png");
}

TEST_CASE(
    "of types that weigh the same, the client gets one that it names, and the first of these") {
    CHECK(chosen("") == "application/json");
    CHECK(chosen(" ") == "application/json");
    CHECK(chosen("*/*") == "application/json");
    CHECK(chosen("text/*") == "text/csv");
    CHECK(chosen("*/*, text/turtle") == "text/turtle");
    CHECK(chosen("image/png, text/csv") == "image/png");
}

TEST_CASE("a client never gets a content type that it refuses") {
    CHECK(chosen("text/html") == "none");
    CHECK(chosen("text/csv;q=0") == "none");
    CHECK(chosen("application/json;q=0, */*;q=0.1") == "text/csv");
    CHECK(chosen("*/*, application/json;q=0, text/*;q=0") == "image/png");
    CHECK(chosen("text/csv;q=nan, image/png;q=high, text/turtle;q=") == "none");
    CHECK(chosen("text/csv;q=1e300, application/json") == "text/csv");
    CHECK(chosen(",;,;;q=1,*") == "none");
}

}  // namespace
}  // namespace dlog::http
