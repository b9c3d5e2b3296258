#include "graphs/cypher/json.h"

#include <doctest/doctest.h>

#include <memory>
#include <string>

namespace dlog::cypher {
namespace {

std::string shown(const Result<Map>& properties) {
    return properties ? show(Value(*properties)) : properties.error().message;
}

TEST_CASE("properties that other programs write are read as they stand") {
    const auto read = decode_properties(
        R"({"~x":1,"a":{"~node":5},"b":{"~date":"2024-01-01"},"c":{"~date":"soon"},)"
        R"("d":{"~~y":2}})");
    CHECK(shown(read) ==
          R"({"a":{"~node":5},"b":"2024-01-01","c":{"~date":"soon"},"d":{"~y":2},"~x":1})");
    REQUIRE(read);
    CHECK(read->at("b").kind() == Kind::kTemporal);
    CHECK(shown(decode_properties(encode(Value(*read)))) == shown(read));
}

TEST_CASE("an element is read back, whatever its properties are called") {
    Node node{.id = 7, .labels = {"Odd"}};
    node.properties.emplace("~node", Value(std::int64_t{5}));
    const auto read = decode(encode(Value(std::make_shared<Node>(node))));
    REQUIRE(read);
    REQUIRE(read->kind() == Kind::kNode);
    CHECK(read->node()->id == 7);
    CHECK(shown(read->node()->properties) == R"({"~node":5})");
}

TEST_CASE("nobody can make an element of a parameter") {
    for (const std::string text :
         {R"({"n":{"~node":5}})", R"({"n":[{"~relationship":5,"from":1,"to":2}]})"}) {
        const auto read = decode_parameters(text);
        REQUIRE(!read);
        CHECK(read.error().message.contains("a parameter cannot be a node"));
    }
    CHECK(decode_parameters(R"({"day":{"~date":"2024-01-01"}})").has_value());
}

TEST_CASE("a text is stored with few escapes, and shown without what steers a terminal") {
    const Value text(std::string("a\t\xc2\x9b\xe2\x80\xae"));
    CHECK(encode(text) == "\"a\\t\xc2\x9b\xe2\x80\xae\"");
    CHECK(show(text) == R"("a\t\u009B\u202E")");
    CHECK(decode(show(text))->text() == text.text());
}

TEST_CASE("half a surrogate pair is read as U+FFFD, and what follows it is kept") {
    CHECK(decode(R"("\uD83D\uDE00")")->text() == "\xf0\x9f\x98\x80");
    CHECK(decode(R"("\uD83D\u0041")")->text() ==
          "\xef\xbf\xbd"
          "A");
    CHECK(decode(R"("\uDE00\uD83D")")->text() == "\xef\xbf\xbd\xef\xbf\xbd");
}

}  // namespace
}  // namespace dlog::cypher
