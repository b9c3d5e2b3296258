#include "graphs/cli/picture.h"

#include <doctest/doctest.h>

#include <initializer_list>
#include <string>
#include <string_view>

namespace dlog::cli {
namespace {

std::string text_of(std::initializer_list<std::string_view> values, std::size_t width = 80) {
    Picture picture;
    for (const std::string_view value : values) picture.add(value);
    return "\n" + picture.text(width);
}

TEST_CASE("a picture has the elements of all values, each once") {
    constexpr std::string_view kPath =
        R"({"nodes":[{"id":9,"labels":["User"],"props":{"name":"Ada"}},)"
        R"({"id":5,"labels":["User","Admin"],"props":{"name":"Bob"}}],"relationships":)"
        R"([{"id":7,"type":"FOLLOWS","from":9,"to":5,"props":{}}]})";
    constexpr std::string_view kList =
        R"([{"id":5,"labels":["User","Admin"],"props":{"name":"Bob"}},)"
        R"({"id":8,"type":"LIKES","from":5,"to":3,"props":{}}, 1, null, {"id":1}])";
    CHECK(text_of({kPath, kList, kPath, "no JSON", "17"}) == R"(
(Ada:User) --- FOLLOWS -> (Bob:User:Admin) --- LIKES -> (3)
)");
}

TEST_CASE("a node is called by what tells people most") {
    CHECK(text_of({
              R"({"id":1,"labels":["A"],"props":{"age":7,"id":1,"name":"by name","title":"x"}})",
              R"({"id":2,"labels":["A"],"props":{"firstName":"x","title":"by title"}})",
              R"({"id":3,"labels":["A"],"props":{"email":"x","id":1,"lastName":"by last name"}})",
              R"({"id":4,"labels":["A"],"props":{"age":7,"email":"by text","tags":["x"]}})",
              R"({"id":5,"labels":["A"],"props":{"email":"x","id":12}})",
              R"({"id":6,"labels":["A"],"props":{"id":3,"name":""}})",
              R"({"id":7,"labels":["A"],"props":{"tags":["x"]}})",
              R"({"id":8,"labels":[],"props":{}})",
          }) == R"(
(by last name:A)
(by name:A)
(by text:A)
(by title:A)
(3:A)
(12:A)
(8)
(:A)
)");
}

TEST_CASE("a long text takes a quarter of the line") {
    CHECK(text_of({R"({"id":1,"labels":["Book"],"props":{"title":"The Lord of the Rings"}})"},
                  40) == R"(
(The Lor...:Book)
)");
}

}  // namespace
}  // namespace dlog::cli
