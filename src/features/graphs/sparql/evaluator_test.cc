#include "graphs/sparql/evaluator.h"

#include <doctest/doctest.h>

#include <string>

#include "graphs/sparql/parser.h"
#include "graphs/sparql/term.h"

namespace dlog::sparql {
namespace {

/// A stub that treats regular expressions as plain strings and returns a fixed random number.
class PlainEnvironment final : public Environment {
    std::uint64_t random() override { return std::uint64_t{1} << 63U; }
    std::optional<bool> matches(std::string_view text, std::string_view pattern,
                                std::string_view /*flags*/) override {
        return text.contains(pattern);
    }
    std::optional<std::string> replace(std::string_view text, std::string_view pattern,
                                       std::string_view replacement,
                                       std::string_view /*flags*/) override {
        std::string result(text);
        return result.replace(result.find(pattern), pattern.size(), replacement);
    }
};

/// Evaluates an expression. `xsd:` abbreviates the XML Schema namespace.
std::string value_of(std::string_view text, std::span<const Argument> arguments = {}) {
    const auto expression = parse_expression(text);
    if (!expression) return expression.error().message;
    PlainEnvironment environment;
    const Value value = evaluate(*expression, arguments, environment);
    if (value.is_error()) return "error";
    std::string term = term_of(value);
    if (const auto at = term.find(kXsd); at != std::string::npos)
        term.replace(at, kXsd.size(), "xsd:");
    return term;
}

TEST_CASE("numbers are computed in the kind that holds both") {
    CHECK(value_of("1 + 2") == "\"3\"^^<xsd:integer>");
    CHECK(value_of("1 / 4") == "\"0.25\"^^<xsd:decimal>");
    CHECK(value_of("1.10 + 0.2") == "\"1.3\"^^<xsd:decimal>");
    CHECK(value_of("2 * 1.5e0") == "\"3\"^^<xsd:double>");
    CHECK(value_of("1 / 0") == "error");
    CHECK(value_of("1.0e0 / 0") == "\"INF\"^^<xsd:double>");
    CHECK(value_of("9223372036854775807 + 1") == "error");
    CHECK(value_of("100000000000.5 * 100000000.5") == "\"10000000050050000000.25\"^^<xsd:decimal>");
    CHECK(value_of("ROUND(-2.5)") == "\"-2\"^^<xsd:decimal>");
    CHECK(value_of("CEIL(-1.5)") == "\"-1\"^^<xsd:decimal>");
    CHECK(value_of("FLOOR(-99999999999999999999.5)") ==
          "\"-100000000000000000000\"^^<xsd:decimal>");
    CHECK(value_of("99999999999999999999.5 + 1") == "error");
    CHECK(value_of("1.0e10 * 1") == "\"1.0E10\"^^<xsd:double>");
}

TEST_CASE("an error counts only where the rest does not decide (SPARQL §17.2)") {
    CHECK(value_of("?9 || true") == "\"true\"^^<xsd:boolean>");
    CHECK(value_of("?9 || false") == "error");
    CHECK(value_of("?9 && false") == "\"false\"^^<xsd:boolean>");
    CHECK(value_of("COALESCE(?9, 1/0, \"x\")") == "\"x\"");
    CHECK(value_of("1 IN (?9, 1)") == "\"true\"^^<xsd:boolean>");
    CHECK(value_of("1 NOT IN (?9, 2)") == "error");
    CHECK(value_of("BOUND(?9)") == "\"false\"^^<xsd:boolean>");
}

TEST_CASE("values are compared, not their texts") {
    CHECK(value_of("01 = 1.0") == "\"true\"^^<xsd:boolean>");
    CHECK(value_of("\"a\" = \"a\"@en") == "\"false\"^^<xsd:boolean>");
    CHECK(value_of("\"a\" < \"b\"") == "\"true\"^^<xsd:boolean>");
    CHECK(value_of("<a> < <b>") == "error");
    CHECK(value_of("\"1\"^^<e:x> = \"2\"^^<e:x>") == "error");
    const std::string time = "^^<http://www.w3.org/2001/XMLSchema#dateTime>";
    CHECK(value_of("\"2024-05-01T10:00:00+02:00\"" + time + " = \"2024-05-01T08:00:00Z\"" + time) ==
          "\"true\"^^<xsd:boolean>");
    CHECK(value_of("HOURS(\"2024-05-01T10:00:00+02:00\"" + time + ")") == "\"10\"^^<xsd:integer>");
}

TEST_CASE("a cast takes any spelling of a time") {
    const auto cast = [](const char* to, const char* text, const char* from) {
        const std::string xsd(kXsd);
        return value_of("<" + xsd + to + ">(\"" + text + "\"^^<" + xsd + from + ">)");
    };
    CHECK(cast("date", " 2024-05-01T10:00:00Z ", "dateTime") == "\"2024-05-01Z\"^^<xsd:date>");
    CHECK(cast("dateTime", "2024-05-01+00:00", "date") ==
          "\"2024-05-01T00:00:00Z\"^^<xsd:dateTime>");
}

TEST_CASE("texts keep their language") {
    CHECK(value_of("UCASE(\"straße é ж\"@DE)") == "\"STRASSE É Ж\"@de");
    CHECK(value_of("SUBSTR(\"aé漢z\", 2, 2)") == "\"é漢\"");
    CHECK(value_of("CONCAT(\"a\"@en, \"b\"@en)") == "\"ab\"@en");
    CHECK(value_of("CONCAT(\"a\"@en, \"b\")") == "\"ab\"");
    CHECK(value_of("STRAFTER(\"abc\"@en, \"b\")") == "\"c\"@en");
    CHECK(value_of("STRBEFORE(\"abc\", \"b\"@en)") == "error");
    CHECK(value_of("LANGMATCHES(\"en-GB\", \"en\")") == "\"true\"^^<xsd:boolean>");
    CHECK(value_of("ENCODE_FOR_URI(\"a b/é\")") == "\"a%20b%2F%C3%A9\"");
    const Argument broken[] = {R"("\uD800\UFFFFFFFF")"};
    CHECK(value_of("CONCAT(?0, \"\")", broken) == "\"\uFFFD\uFFFD\"");
    CHECK(value_of("STR(\"a\\n\\\"b\")") == "\"a\\n\\\"b\"");
}

TEST_CASE("hashes are those of their standards") {
    CHECK(value_of("MD5(\"abc\")") == "\"900150983cd24fb0d6963f7d28e17f72\"");
    CHECK(value_of("SHA1(\"abc\")") == "\"a9993e364706816aba3e25717850c26c9cd0d89d\"");
    CHECK(value_of("SHA256(\"abc\")") ==
          "\"ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad\"");
    CHECK(
        value_of("SHA384(\"\")") ==
        "\"38b060a751ac96384cd9327eb1b1e36a21fdb71114be07434c0cc7bf63f6e1da274edebfe76f65fbd51ad2f1"
        "4898b95b\"");
    CHECK(value_of("SHA512(\"abc\")").starts_with("\"ddaf35a193617abacc417349ae204131"));
}

TEST_CASE("keys sort like ORDER BY") {
    const std::string integer = "^^<http://www.w3.org/2001/XMLSchema#integer>";
    const std::string ordered[] = {
        "_:b",   "<http://e/>", "\"-5\"" + integer, "\"7\"" + integer, "\"10\"" + integer,
        "\"a\"", "\"b\""};
    for (std::size_t i = 1; i < std::size(ordered); ++i)
        CHECK(order_key(ordered[i - 1]) < order_key(ordered[i]));
    CHECK(equality_key("\"1\"" + integer) ==
          equality_key("\"1.0\"^^<http://www.w3.org/2001/XMLSchema#decimal>"));
}

TEST_CASE("what is no term is an error") {
    const Argument arguments[] = {"plain", "\"", "<", "\"x\"^^<", "_:"};
    for (int i = 0; i < 5; ++i)
        CHECK(value_of("STR(?" + std::to_string(i) + ")", arguments) == "error");
}

}  // namespace
}  // namespace dlog::sparql
