/// Tests this module's limits. tests/sql/postgres/functions_test.py
/// compares the results with PostgreSQL's.
#include <doctest/doctest.h>

#include <string>

#include "base/random.h"
#include "builtins/containment.h"
#include "builtins/jsonb.h"
#include "builtins/number_template.h"
#include "builtins/regexp.h"
#include "builtins/texts.h"
#include "builtins/time_template.h"

namespace dlog::builtins {
namespace {

TEST_CASE("a jsonb has bounded levels and digits") {
    const auto nested = [](std::size_t levels) {
        return to_jsonb(std::string(levels, '[') + std::string(levels, ']'));
    };
    CHECK(nested(kJsonbLevelsMax + 1).error().sqlstate == "54001");
    const std::string deepest = nested(kJsonbLevelsMax).value();
    CHECK(contains(deepest, deepest));
    CHECK(edited("{}", std::vector<Step>{"a"}, Edit::kReplaceOrAdd, deepest).error().sqlstate ==
          "54001");
    CHECK(pretty(deepest, [](std::size_t bytes) { return bytes < 100'000; }).error().sqlstate ==
          "53200");
    CHECK(to_jsonb("1e131071").value().size() == 131'072);
    CHECK(to_jsonb("1e131072").error().sqlstate == "22003");
}

TEST_CASE("any text is an argument, and a jsonb is read as itself") {
    constexpr std::string_view kPieces[] = {
        "{",   "}",  "[",     "]",  ",",   ":", "\"", "\\",   "\"a\"", "null",      "1",
        "0",   "9",  ".",     "e",  "-",   " ", "%",  "$",    "*",     "(",         ")",
        "?",   "s",  "FM",    "S",  "PR",  "V", "RN", "EEEE", "th",    "MM",        "J",
        "TZH", "IW", "Y,YYY", "CC", "DDD", "é", "u",  "#",    "^",     "2147483647"};
    const FitsMemory has_room = [](std::size_t bytes) { return bytes < 1000; };
    Random random(1);
    const auto some_text = [&] {
        std::string text;
        for (auto count = random.below(6); count > 0; --count)
            text += kPieces[random.below(std::size(kPieces))];
        return text;
    };
    for (int round = 0; round < 20'000; ++round) {
        const std::string text = some_text();
        const std::string pattern = some_text();
        if (const auto jsonb = to_jsonb(text)) REQUIRE(to_jsonb(*jsonb).value() == *jsonb);
        REQUIRE(without_nulls(text).size() <= text.size());
        for (const JsonChild& child : children_of(text)) REQUIRE(text.contains(child.value));
        (void)parse_moment(text, pattern);
        (void)format_interval({.months = INT32_MIN, .days = -1, .micros = INT64_MIN}, pattern);
        (void)format_number("-12.5", pattern);
        (void)parse_number(text, pattern);
        (void)format(pattern, std::vector<OptionalText>{text, std::nullopt}, has_room);
        if (round % 10 != 0) continue;
        if (const auto regexp = Regexp::make(pattern, "x"))
            REQUIRE(regexp->replace(text, "\\&", 0, 0, has_room).value() == text);
    }
}

}  // namespace
}  // namespace dlog::builtins
