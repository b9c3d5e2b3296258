#include "statements/parser/parser.h"

#include <doctest/doctest.h>

#include <fstream>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/sql_lexer.h"
#include "statements/parser/fragments.h"

namespace dlog::parser {
namespace {

/// One statement of each form. The fuzzer starts from the same file.
std::vector<std::string> sample_statements() {
    std::ifstream file("src/sql/frontend/statements/parser/testdata/fuzz/parser/statements");
    std::vector<std::string> statements;
    for (std::string line; std::getline(file, line);) statements.push_back(line);
    REQUIRE(statements.size() > 50);
    return statements;
}

std::vector<std::string_view> tokens_of(std::string_view text) {
    std::vector<std::string_view> tokens;
    SqlLexer lexer(text);
    for (SqlToken token = lexer.next(); token.kind != SqlToken::Kind::kEnd; token = lexer.next())
        tokens.push_back(token.text);
    return tokens;
}

template <class T>
T definition_in(std::string_view text) {
    return std::get<T>(std::get<Definition>(parse(text).value()->body));
}

TEST_CASE("each sample is one of DLog's own statements, also with a comment and a semicolon") {
    for (const std::string& text : sample_statements()) {
        CAPTURE(text);
        const auto statement = parse(text);
        REQUIRE_MESSAGE(statement.has_value(), statement.error().message);
        REQUIRE(*statement != nullptr);
        CHECK(parse("/* a */ " + text + "; -- b").value()->tag == (*statement)->tag);
    }
}

TEST_CASE("other statements are left to DuckDB") {
    for (const char* const text :
         {"", "SELECT 1", "WITH a AS (SELECT 1) DELETE FROM t", "CREATE TABLE t (a) AS SELECT 1",
          "CREATE OR REPLACE TEMP VIEW v AS SELECT 1", "COPY t TO 'file'", "DROP MACRO m"}) {
        CAPTURE(text);
        CHECK(parse(text).value() == nullptr);
    }
}

TEST_CASE("after any mutation, a syntax error points at the token that it quotes") {
    const std::vector<std::string> samples = sample_statements();
    Random random(1);
    int located = 0;
    for (int round = 0; round < 20'000; ++round) {
        auto tokens = tokens_of(samples[random.below(samples.size())]);
        const auto others = tokens_of(samples[random.below(samples.size())]);
        const auto place =
            tokens.begin() + static_cast<std::ptrdiff_t>(random.below(tokens.size()));
        if (round % 3 == 0) tokens.erase(place, tokens.end());
        if (round % 3 == 1) tokens.erase(place);
        if (round % 3 == 2) tokens.insert(place, others[random.below(others.size())]);
        std::string text;
        for (const std::string_view token : tokens) text.append(token).append(" ");
        const auto statement = parse(text);
        if (statement || statement.error().position == 0 ||
            !statement.error().message.starts_with("syntax error at"))
            continue;
        CAPTURE(text);
        ++located;
        const auto rest = tokens_of(std::string_view(text).substr(statement.error().position - 1));
        REQUIRE(statement.error().message ==
                (rest.empty() ? "syntax error at end of input"
                              : "syntax error at or near \"" + std::string(rest[0]) + '"'));
    }
    CHECK(located > 5000);
}

TEST_CASE("the actions of ALTER TABLE keep their order, and their expressions stay text") {
    const auto alter = definition_in<Alter>(
        R"(ALTER TABLE IF EXISTS ONLY public."T" ADD N numeric(9, 2) DEFAULT f(1, 2) NOT NULL,
           ALTER a TYPE text USING a || ',', DROP CONSTRAINT IF EXISTS c CASCADE)");
    CHECK(alter.name == "T");
    CHECK(alter.is_optional);
    REQUIRE(alter.actions.size() == 3);
    const Column& added = alter.first<AddColumn>()->column;
    CHECK(added.name + '|' + added.type + '|' + added.default_value == "n|numeric(9, 2)|f(1, 2)");
    CHECK(added.is_required);
    CHECK(std::get<SetType>(alter.actions[1]).value == "a || ','");
    CHECK(std::get<DropConstraint>(alter.actions[2]).cascades);
}

TEST_CASE("deep nesting does not make the parser recurse") {
    const std::string open(1'000'000, '(');
    for (const char* const start : {"CREATE TABLE t (a int DEFAULT ", "WITH a AS ", "SUBSCRIBE ",
                                    "COPY ", "CREATE INDEX ON t ", "ALTER TABLE t SET "})
        (void)parse(start + open);
    CHECK(!parse("CREATE TABLE t " + open).has_value());
}

TEST_CASE("a type name has qualifiers, words, modifiers and dimensions") {
    const TypeName type =
        parse_type_name("pg_catalog.TIMESTAMP(3) with time zone ARRAY[2]").value();
    CHECK(type.schema + '|' + type.name + type.brackets() ==
          "pg_catalog|timestamp with time zone[]");
    CHECK(type.modifiers == std::vector<std::int64_t>{3});
    CHECK(parse_type_name(R"(public."a b"[][])").value().may_be_stored());
    CHECK(!parse_type_name("a b").value().may_be_stored());
    for (const char* const text : {"", "STRUCT(a int)", "int[", "a.", R"("a" b)"})
        CHECK(!parse_type_name(text));
}

TEST_CASE("an index key has an expression, operators and an order") {
    const IndexKey call = parse_index_key("s.lower(a) COLLATE \"C\" text_pattern_ops DESC");
    CHECK(call.expression == "s.lower(a)");
    CHECK(call.operators == "COLLATE \"C\" text_pattern_ops");
    CHECK(call.function == "lower");
    CHECK(call.column == schema::IndexColumn{"", true, true});
    CHECK(parse_index_key("City NULLS FIRST").column == schema::IndexColumn{"City", false, true});
}

}  // namespace
}  // namespace dlog::parser
