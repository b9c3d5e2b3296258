#include "dlog/actor/json.h"

#include <doctest/doctest.h>

#include <chrono>
#include <cmath>
#include <map>

#include "dlog/actor/context.h"

namespace dlog {

namespace {

using Microseconds = std::chrono::sys_time<std::chrono::microseconds>;

template <class T>
struct Box {
    T value;
};

/// Returns the JSON after a conversion to `T` and back, or "error".
template <class T>
std::string through(std::string_view text) {
    const Result<T> value = Json::parse(text).value().as<T>();
    return value ? Json::from(*value).value().text() : "error";
}

}  // namespace

TEST_CASE("a JSON value that does not fit its type is an error") {
    CHECK(through<std::int64_t>("-9223372036854775808") == "-9223372036854775808");
    for (const char* text : {"9223372036854775808", "1.0", "1e3", "true", "\"1\"", "null"})
        CHECK(through<std::int64_t>(text) == "error");
    CHECK(through<std::uint8_t>("256") == "error");
    CHECK(through<std::uint64_t>("-1") == "error");
    CHECK(through<std::vector<double>>("[1, 0.1, 1e300]") == "[1.0,0.1,1e+300]");
    CHECK(through<bool>("1") == "error");
    CHECK(through<Box<int>>("{}") == "error");
    CHECK(through<Box<int>>(R"({"value":1,"other":2,"value":3})") == R"({"value":3})");
    CHECK(through<Box<std::optional<int>>>("{}") == R"({"value":null})");
    CHECK(through<std::map<std::string, Json>>(R"({"é": [1.50, "\""]})") == R"({"é":[1.50,"\""]})");
    CHECK_FALSE(Json::from(std::nan("")));
    CHECK_FALSE(Json::from("\xff"));
    CHECK_FALSE(Json::from(UINT64_MAX));
    CHECK_FALSE(Json::parse(std::string(201, '[') + std::string(201, ']')));
}

TEST_CASE("a std::array is a JSON array of its size") {
    CHECK(through<Box<std::array<int, 2>>>(R"({"value":[1,2]})") == R"({"value":[1,2]})");
    for (const char* text : {"[1]", "[1,2,3]", "[1,null]", "{}"})
        CHECK(through<std::array<int, 2>>(text) == "error");
}

TEST_CASE("an error names the field that cannot be written") {
    const std::vector<Box<Box<double>>> boxes = {{{std::nan("")}}, {{1}}};
    CHECK(Json::from(boxes).error().text.view().starts_with("value: value: JSON has no"));
}

TEST_CASE("a timestamp needs an offset, and keeps its precision") {
    CHECK(through<TimePoint>(R"("2030-01-01 01:00:00.25+01")") == R"("2030-01-01T00:00:00.250Z")");
    CHECK(through<Microseconds>(R"("1969-12-31T23:59:59.000001+00:00")") ==
          R"("1969-12-31T23:59:59.000001Z")");
    CHECK(through<Microseconds>(R"("2030-01-01T00:00:00.123456789Z")") ==
          R"("2030-01-01T00:00:00.123456Z")");
    for (const char* text :
         {R"("2030-01-01T00:00:00.0001Z")", R"("2030-01-01T00:00:00")", R"("2030-01-01")", "0"}) {
        CHECK(through<TimePoint>(text) == "error");
    }
    CHECK_FALSE(Json::from(TimePoint(INT64_MAX)));
}

TEST_CASE("a message's type is its struct's name without namespaces and template arguments") {
    CHECK(sdk::encode_message(Box<std::vector<int>>{{1}}).text == R"({"Box":{"value":[1]}})");
    CHECK(sdk::unqualified_name("f() [with T = {anonymous}::A<b::C>::Pay; x = y<char>]") == "Pay");
}

}  // namespace dlog
