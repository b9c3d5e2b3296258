#include "base/rank.h"

#include <doctest/doctest.h>

namespace dlog {
namespace {

using namespace std::string_view_literals;
using Kind = CompactionStrategy::Kind;

Rank of_header(std::string_view header) {
    return rank_of({Kind::kHeader, "v"}, {.value = "", .header = header});
}
Rank of_value(std::string_view value, const char* field = "") {
    return rank_of({Kind::kValue, field}, {.value = value});
}

TEST_CASE("a header ranks as digits or as eight bytes, and lowest otherwise (KIP-280)") {
    CHECK(of_header("-1") < of_header("0"));
    CHECK(of_header("9") < of_header("12345678"));
    CHECK(of_header("\0\0\0\0\0\0\1\2"sv) == of_header("258"));
    for (const char* odd : {"", "x", "1.5", " 1", "99999999999999999999"}) {
        CHECK(of_header(odd) == kLowestRank);
    }
}

TEST_CASE("values rank as their numbers, and above all that is no number") {
    Rank before = kLowestRank;
    for (const char* number : {"-1e300", "-2", "-0.5", "0", "1e-9", " 9 ", "\"10.5\"", "1e300"}) {
        CHECK(of_value(number) > before);
        before = of_value(number);
    }
    CHECK(of_value("-0") == of_value("0"));
    for (const char* odd : {"", "\"", "nan", "inf", "1e999", "1x", "null", "[1]"}) {
        CHECK(of_value(odd) == kLowestRank);
    }
}

TEST_CASE("a rank is rounded if its number has more digits than a double") {
    const CompactionStrategy strategy{CompactionStrategy::Kind::kValue};
    for (const char* exact :
         {"9007199254740992", "0.30000000000000004", "0.10000000000000001",
          "-12.500000000000000000", "0.00000000000000000", "this is not a number"}) {
        CHECK_FALSE(is_rank_rounded(strategy, exact));
    }
    for (const char* rounded :
         {"9007199254740993", "\"1800000000123456789\"", "99999999999999.99"}) {
        CHECK(is_rank_rounded(strategy, rounded));
        CHECK_FALSE(is_rank_rounded({}, rounded));
    }
}

TEST_CASE("only a member at the top of an object gives a value its rank") {
    constexpr std::string_view kJson = R"({"a":{"n":1},"b":["x","n"],"c":"n","d\"":0, "n" : 7 })";
    CHECK(of_value(kJson, "n") == of_value("7"));
    for (std::size_t size = 0; size < kJson.find('7'); ++size) {
        CHECK(of_value(kJson.substr(0, size), "n") == kLowestRank);
    }
    CHECK(of_value(R"({"n":[1]})", "n") == kLowestRank);
    CHECK(of_value(R"({},"n":1)", "n") == kLowestRank);
}

}  // namespace
}  // namespace dlog
