#include "schema/value_rules.h"

#include <doctest/doctest.h>

#include <string>
#include <string_view>

namespace dlog::schema {
namespace {

ValueRules rules_of(std::string_view columns) {
    return ValueRules(parse_schema(columns).value());
}

/// Returns the validation error, or an empty string if the value is valid.
std::string misfit(std::string_view value) {
    static const ValueRules rules =
        rules_of("id BIGINT DEFAULT 0, price DECIMAL(6,2), sold BOOLEAN, name VARCHAR, day DATE");
    return rules.find_value_error(value).value_or("");
}

TEST_CASE("a value fits if each column is absent, null or of its type") {
    for (const char* const value :
         {"{}", R"({"id":7,"price":12.5,"sold":true,"name":"x","day":"2024-01-05"})",
          R"({"id":null,"other":["id"],"name":{"id":"x"}})", R"({"id":"7","price":"12.340"})",
          R"({"id":7.0,"sold":1,"name":[1]})", R"({"id":7,"id":"x"})", R"({"other":{"id":"x"}})",
          R"({"ID":"x","id":1})", " {} "}) {
        CAPTURE(value);
        CHECK(misfit(value) == "");
    }
}

TEST_CASE("the first column that does not fit is told, with its value and type") {
    CHECK(misfit(R"({"id":"seven"})") == "id: \"seven\" is not a valid BIGINT");
    CHECK(misfit(R"({"day":"x","id":7.5})") == "id: 7.5 is not a valid BIGINT");
    CHECK(misfit(R"({"id":1e30})") == "id: 1e30 is not a valid BIGINT");
    CHECK(misfit(R"({"price":99999})") == "price: 99999 is not a valid DECIMAL(6,2)");
    CHECK(misfit(R"({"sold":2})") == "sold: 2 is not a valid BOOLEAN");
    CHECK(misfit(R"({"id":[1]})") == "id: a list is not a valid BIGINT");
    CHECK(misfit(R"({"id":{"id":1}})") == "id: an object is not a valid BIGINT");
    CHECK(misfit(R"({"id":"x","id":7})") == "id: \"x\" is not a valid BIGINT");
    CHECK(misfit("{\"id\":\"" + std::string(5000, 'x') + "\"}").size() < 300);
}

TEST_CASE("a NOT NULL column needs a member, unless the key has its value") {
    const ValueRules rules =
        rules_of("id INT NOT NULL, n INT DEFAULT 1 NOT NULL, j JSON NOT NULL, PRIMARY KEY (id)");
    CHECK(rules.find_value_error(R"({"n":1,"j":null})").value_or("") == "");
    CHECK(rules.find_value_error(R"({"n":null,"j":1})").value_or("") ==
          "n: null is not a valid INTEGER NOT NULL");
    CHECK(rules.find_value_error(R"({"j":{"n":1}})")
              .value_or("")
              .starts_with("n: the column is NOT"));
}

TEST_CASE("a value that is not a JSON object is rejected") {
    for (const char* const value :
         {"", "{", "{} {}", "{\"id\":01}", "{\"name\":\"\xff\"}", "\xEF\xBB\xBF{}", "{'id':1}"}) {
        CAPTURE(value);
        CHECK(misfit(value).starts_with("the value is not valid JSON: "));
    }
    CHECK(misfit(std::string_view("{}\0", 3)).starts_with("the value is not valid JSON: "));
    for (const char* const value : {"[]", "1", "null", "\"x\""}) {
        CHECK(misfit(value) == "the value is not a JSON object");
    }
    // Deep nesting must not overflow the stack.
    CHECK(misfit(std::string(1'000'000, '[')).starts_with("the value is not valid JSON: "));
}

TEST_CASE("the records' keys are checked by the columns of a PRIMARY KEY") {
    const auto judge = [](std::string_view columns, std::string_view key) {
        return rules_of(columns).find_key_error(key).value_or("");
    };
    CHECK(judge("id BIGINT, name VARCHAR", "x") == "");
    CHECK(judge("id BIGINT PRIMARY KEY, name VARCHAR", "7") == "");
    CHECK(judge("id BIGINT PRIMARY KEY", "x") == "id: the key \"x\" is not a valid BIGINT");
    for (const char* const key : {"01", "+1", " 1", "-0"}) {
        CAPTURE(key);
        CHECK(judge("id BIGINT PRIMARY KEY", key)
                  .ends_with("\" is not a valid BIGINT in canonical form"));
    }
    CHECK(judge("id BIGINT PRIMARY KEY", "1.0") == "id: the key \"1.0\" is not a valid BIGINT");
    CHECK(judge("id VARCHAR PRIMARY KEY", "\xFF") == "the key is not valid UTF-8");
    CHECK(judge("id DECIMAL(3,3) PRIMARY KEY", "-.500") == "");
    CHECK(judge("id DECIMAL(3,3) PRIMARY KEY", "-0.500") != "");
    CHECK(judge("a DECIMAL(3,3), b INTEGER, PRIMARY KEY (a, b)", "[\".500\",1]") == "");
    CHECK(judge("id CHAR(2) PRIMARY KEY", "a") == "");
    CHECK(judge("id CHAR(2) PRIMARY KEY", "a ") ==
          "id: the key \"a \" is not a valid CHAR in canonical form");
    CHECK(judge("id VARCHAR(2) PRIMARY KEY", "a ") == "");
    CHECK(judge("a bpchar, b INTEGER, PRIMARY KEY (a, b)", "[\"a \",1]") != "");
    constexpr std::string_view kTwo = "a BIGINT, b VARCHAR, c DATE, PRIMARY KEY (a, b)";
    CHECK(judge(kTwo, "[7,\"x\"]") == "");
    for (const char* const key : {"[7, \"x\"]", "[\"7\",\"x\"]", "[7,8]", "[7,null]", "[7,[]]"}) {
        CAPTURE(key);
        CHECK(judge(kTwo, key) == "the key is not a canonical JSON array");
    }
    CHECK(judge(kTwo, "[\"x\",7]") == "a: \"x\" is not a valid BIGINT");
    for (const char* const key : {"7", "[7]", "[7,\"x\",1]", "{\"a\":7}", "[[7],", "x"}) {
        CAPTURE(key);
        CHECK(judge(kTwo, key) == "the key is not a JSON array of length 2");
    }
}

TEST_CASE("a string is limited to the length of its column") {
    const ValueRules rules = rules_of("k VARCHAR(1) PRIMARY KEY, v VARCHAR(2), c CHAR(1)");
    CHECK(!rules.find_value_error(R"({"v":"éé","c":"a  "})"));
    CHECK(rules.find_value_error(R"({"v":"ab "})") == "v: the value is too long for VARCHAR(2)");
    CHECK(rules.find_value_error(R"({"c":10})").value_or("").contains("too long"));
    CHECK(rules.find_key_error("kk").value_or("").contains("too long"));
}

TEST_CASE("a table rejects a member that SQL would not show, and says what to do") {
    const ValueRules rules = rules_of(
        "id INT PRIMARY KEY, amount INT MEMBER 'amt', DROPPED MEMBER 'note', s STRUCT(a INT), "
        "twice INT GENERATED ALWAYS AS (amount * 2) STORED");
    const auto error = [&](std::string_view value, ValueRules::Undeclared undeclared) {
        return rules.find_value_error(value, undeclared, "7").value_or("");
    };
    using enum ValueRules::Undeclared;
    CHECK(error(R"({"id":7,"amt":1,"s":{"a":1},"twice":2})", kReject) == "");
    CHECK(error(R"({"id":"7","note":1})", kReject) == "");
    for (const char* const value : {R"({"other":1})", R"({"s":{"b":1}})"}) {
        CAPTURE(value);
        CHECK(error(value, kReject).ends_with("set schema.undeclared.members=keep"));
        CHECK(error(value, kKeep) == "");
    }
    CHECK(error(R"({"amt":1,"amt":2})", kReject) == "amt: the value has this member twice");
    CHECK(error(R"({"Amount":1})", kKeep) ==
          R"(amt: the value has the member "Amount", but the column amount is stored as "amt")");
    CHECK(error(R"({"id":8})", kKeep) == R"(id: the value has 8, but the record key is "7")");
}

TEST_CASE("a type that only SQL can check takes no value from a producer") {
    const ValueRules rules =
        rules_of("n INT DOMAIN ('positive' 'INTEGER' CHECK 'c' 'VALUE > 0'), u UNION(a INT)");
    CHECK(rules.find_value_error(R"({"n":null})") == std::nullopt);
    CHECK(rules.find_value_error(R"({"n":1})") ==
          "n: only SQL can check a value of type positive: use INSERT, or set "
          "schema.validation=false");
    CHECK(rules.find_value_error(R"({"u":{"a":1}})").has_value());
}

}  // namespace
}  // namespace dlog::schema
