#include "statements/live/round.h"

#include <doctest/doctest.h>

namespace dlog::live {
namespace {

TEST_CASE("all rounds put views in one order, each after its inputs") {
    using Names = std::vector<std::string>;
    std::map<std::string, Names> inputs = {{"a", {"z", "m"}}, {"m", {"z"}}, {"b", {"y", "m"}}};
    const auto inputs_of = [&](const std::string& view) { return inputs[view]; };
    CHECK(refresh_order({"a"}, inputs_of).value() == Names{"z", "m", "a"});
    CHECK(refresh_order({"b", "a"}, inputs_of).value() == Names{"y", "z", "m", "a", "b"});
    inputs["z"] = {"a"};
    CHECK(refresh_order({"b"}, inputs_of).error().sqlstate == "42P17");
}

TEST_CASE("a round's text is parsed, and any other text is rejected") {
    CHECK(round_text(parse_round("17 2 3;a1 5;b2 0").value()) == "17 2 3;a1 5;b2 0");
    for (const char* text : {"", "-1", "1 x", "1;", "1;a", "1;a -1", "1;a 1 2"})
        CHECK_MESSAGE(!parse_round(text), text);
}

}  // namespace
}  // namespace dlog::live
