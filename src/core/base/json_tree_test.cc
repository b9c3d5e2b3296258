#include "base/json_tree.h"

#include <doctest/doctest.h>

namespace dlog {
namespace {

std::string reprinted_json(std::string_view text, const JsonOptions& options,
                           MemberOrder order = MemberOrder::kWritten) {
    const auto json = parse_json(text, options);
    if (!json) return json.error();
    std::string printed;
    append_json(printed, *json, order);
    return printed;
}

TEST_CASE("a JSON tree keeps all repeated members, keeps the last one, or rejects them") {
    using enum JsonOptions::Duplicates;
    const std::string text = R"({"b":1,"c":1.50,"b":2,"a":[3,null],"b":4})";
    CHECK(reprinted_json(text, {}) == text);
    CHECK(reprinted_json(text, {kKeepLast}) == R"({"c":1.50,"a":[3,null],"b":4})");
    CHECK(reprinted_json(text, {kKeepLast}, MemberOrder::kSorted) ==
          R"({"a":[3,null],"b":4,"c":1.50})");
    CHECK(reprinted_json(text, {kReject}) == R"(the member "b" occurs twice)");
    for (const auto duplicates : {kKeepAll, kKeepLast}) {
        const JsonValue json = parse_json(text, {duplicates}).value();
        CHECK(json.find("b")->text == "4");
        CHECK(json.find("bb") == nullptr);
    }
}

TEST_CASE("a JSON tree is limited in depth and in the number of values") {
    CHECK(reprinted_json("[[1]]", {.depth_max = 2, .values_max = 3}) == "[[1]]");
    CHECK(reprinted_json("[[[]]]", {.depth_max = 2}).contains("more than 2 levels deep"));
    CHECK(reprinted_json("[1,2,3]", {.values_max = 3}) == "it has more than 3 values");
}

TEST_CASE("a zero byte does not end a JSON text") {
    CHECK(!parse_json({"1\0x", 3}));
    CHECK(!is_json_text({"1\0x", 3}));
}

}  // namespace
}  // namespace dlog
