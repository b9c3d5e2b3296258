#include "logql/indexed_words.h"

#include <doctest/doctest.h>

#include <string>
#include <variant>

#include "logql/parser.h"

namespace dlog::logql {

namespace {

std::string words_implied_by(const std::string& pipeline) {
    const auto query = parse_query(R"({service_name="a"} )" + pipeline);
    REQUIRE(query);
    return implied_words(std::get<LogQuery>(*query).stages);
}

}  // namespace

TEST_CASE("a substring implies its inner words, and its last word as a prefix") {
    CHECK(words_implied_by("|= `no route to host`") == R"((("route" "to" "host"*)))");
    CHECK(words_implied_by("|= ` AND `") == R"((("AND")))");
    CHECK(words_implied_by("|= `é_one éno café`") == R"((("one" "caf"*)))");
    CHECK(words_implied_by("|= `a b ` or `c d ` | json |= `e=500`") ==
          R"((("b") OR ("d")) AND (("500"*)))");
}

TEST_CASE("filters that a line can pass without a certain word imply nothing") {
    for (const char* pipeline : {"|= `error`", "|= ``", "!= `a b c`", "|~ `a b |c`",
                                 "|= `a b c` or `d`", "| line_format `a b c` |= `a b c`"}) {
        CHECK_MESSAGE(words_implied_by(pipeline).empty(), pipeline);
    }
    CHECK(words_implied_by("|= ` " + std::string(300, 'a') + " `").empty());
}

}  // namespace dlog::logql
