#include "telemetry/promql/parser.h"

#include <doctest/doctest.h>

#include <cmath>
#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include "telemetry/promql/text.h"

namespace dlog::promql {
namespace {

std::string error_of(const std::string& text) {
    const auto checked = parse(text);
    return checked ? "" : checked.error();
}

std::string repeated(const std::string& text, std::size_t count) {
    std::string all;
    while (count-- > 0) all += text;
    return all;
}

TEST_CASE("errors have Prometheus' words and positions") {
    const std::pair<std::string, std::string> cases[] = {
        {"sum(up", "1:7: parse error: unclosed left parenthesis"},
        {"up +\n  ", "2:3: parse error: unexpected end of input"},
        {"up down", "1:4: parse error: unexpected identifier \"down\""},
        {"up{a=b}",
         "1:6: parse error: unexpected identifier \"b\" in label matching, expected string"},
        {"up{a=\"\\.\"}", "1:6: parse error: unknown escape sequence U+002E '.'"},
        {"up{a=~\"a)|(b\"}", "1:4: parse error: error parsing regexp: unexpected ): a)|(b"},
        {"{a=~\".*\"}",
         "1:1: parse error: vector selector must contain at least one non-empty matcher"},
        {"up[5mm]", "1:4: parse error: unknown unit \"mm\" in duration \"5mm\""},
        {"up[0s]", "1:4: parse error: duration must be greater than 0"},
        {"(up)[5m]", "1:5: parse error: ranges only allowed for vector selectors"},
        {"up offset 1m[5m]", "1:13: parse error: no offset modifiers allowed before range"},
        {"up @ Inf", "1:1: parse error: timestamp out of bounds for @ modifier: +Inf"},
        {"rate(up)",
         "1:6: parse error: expected type range vector in call to function \"rate\", got instant "
         "vector"},
        {"round()",
         "1:1: parse error: expected at least 1 argument(s) in call to \"round\", got 0"},
        {"1 > 2", "1:3: parse error: comparisons between scalars must use BOOL modifier"},
        {"up and 1",
         "1:1: parse error: set operator \"and\" not allowed in binary scalar expression"},
        {"speed(up)", "1:1: parse error: unknown function with name \"speed\""},
        {"info(up)", "1:1: parse error: function \"info\" is not enabled"},
        {"", "unknown position: parse error: no expression found in input"},
    };
    for (const auto& [text, error] : cases) CHECK(error_of(text) == error);
}

TEST_CASE("the size and the depth of an expression are bounded") {
    const std::string deep[] = {
        repeated("(", 5000) + "1" + repeated(")", 5000),
        repeated("-", 5000) + "1",
        repeated("1+", 5000) + "1",
        repeated("1^", 5000) + "1",
        repeated("abs(", 5000) + "up" + repeated(")", 5000),
        "up" + repeated("[1:1]", 3000),
        "up[" + repeated("1+", 5000) + "1]",
        "up offset " + repeated("-", 5000) + "1",
    };
    for (const std::string& text : deep) CHECK(error_of(text).contains("250 levels deep"));
    CHECK(error_of(repeated("up or ", 200) + "up").empty());
    CHECK(error_of("up{" + repeated("a='b',", 6000) + "}").contains("20000 tokens"));
    CHECK(error_of(std::string(kQueryBytesMax + 1, 'a')).contains("262144 bytes"));
    CHECK(error_of("up{" + repeated("a=~'b.',", 21) + "}").contains("too many regular"));
    CHECK(error_of("up{" + repeated("a=~`\\pL{1,100}`,", 9) + "}").contains("are too large"));
    CHECK(error_of("up{" + repeated("a=~'b|c',", 21) + "}").empty());
}

TEST_CASE("the names of metrics are found in all forms of selectors") {
    const Expr expr =
        parse(R"(sum by (c) (rate(b[5m])) / {"a.b"} + {__name__="b"} + {__name__=~"x"})").value();
    std::set<std::string> names;
    for (const Matchers& matchers : selectors_of(expr)) {
        for (const Matcher& matcher : matchers) {
            if (matcher.name == kNameLabel && matcher.kind == Matcher::Kind::kEqual)
                names.insert(matcher.value);
        }
    }
    CHECK(names == std::set<std::string>{"a.b", "b"});
}

TEST_CASE("durations are read") {
    constexpr std::int64_t kDayMs = 86'400'000;
    const std::pair<std::string, std::int64_t> cases[] = {
        {"0s", 0},           {"1ms", 1},           {"1h30m", 5'400'000},    {"90d", 90 * kDayMs},
        {"2w", 14 * kDayMs}, {"1y", 365 * kDayMs}, {"1d1s", kDayMs + 1'000}};
    for (const auto& [text, ms] : cases) CHECK(parse_duration(text).value() == ms);
    CHECK(*parse_duration("1m1ms") == 60'001);
    for (const std::string text : {"", "5", "m", "1s1m", "1m1m", "1.5h", "-1s", "293y"})
        CHECK(!parse_duration(text));
}

TEST_CASE("values are written as Go writes them") {
    CHECK(value_text(0.25) == "0.25");
    CHECK(value_text(1e-7) == "1e-07");
    CHECK(value_text(1e21) == "1e+21");
    CHECK(value_text(-std::pow(2.0, 64)) == "-18446744073709552000");
    CHECK(value_text(HUGE_VAL) == "+Inf");
    CHECK(plain_text(1e23) == "100000000000000000000000");
    CHECK(short_text(1e6) == "1e+06");
}

TEST_CASE("labels are read from JSON") {
    const auto labels =
        Labels::from_json("up", R"({ "z" : "\u00e9\ud83d\ude00\n", "a.b":"1","e":""})");
    CHECK(labels->text() == R"({__name__="up", "a.b"="1", z="é😀\n"})");
    for (const char* json :
         {"", "[]", R"({"a":1})", R"({"a":"b")", R"({"a":"\ud83d"})", R"({"a":"\)"})
        CHECK(!Labels::from_json("up", json));
}

}  // namespace
}  // namespace dlog::promql
