#include "telemetry/engine/logql/indexed_words.h"

#include <doctest/doctest.h>

#include <string>
#include <variant>

#include "telemetry/engine/logql/lines.h"
#include "telemetry/engine/logql/parser.h"
#include "telemetry/engine/logql/testing_table.h"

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

TEST_CASE("lines are read with the implied words only if the catalog lists an index") {
    const auto parsed = parse_query(R"({service_name="a"} |= "a b c")");
    REQUIRE(parsed);
    const auto& query = std::get<LogQuery>(*parsed);
    const auto ignore = [](Line&) -> contract::Result<void> { return {}; };
    for (const bool has_index : {false, true}) {
        // The fake returns its rows for the catalog query too.
        testing::Table table;
        if (has_index) table.rows.push_back({1, {"a", "", "a b c"}});
        REQUIRE(read_entries(table, query, {0, 5'000'000'000}, 10, true));
        CHECK(table.statements.back().contains(" AND matches(message, ") == has_index);
        REQUIRE(read_lines(table, query, {0, 5'000'000'000}, nullptr, ignore));
        CHECK(table.statements.back().contains(" AND matches(message, ") == has_index);
    }
}

}  // namespace dlog::logql
