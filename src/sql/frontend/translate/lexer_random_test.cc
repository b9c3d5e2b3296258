/// Differential fuzzing of `SqlLexer` against DuckDB's lexer. DuckDB is called through its C API,
/// so none of the engine's own rewriting can hide a difference.
#include <doctest/doctest.h>
#include <duckdb.h>

#include <array>
#include <memory>
#include <optional>
#include <string>

#include "base/random.h"
#include "base/sql_normal_form.h"
#include "base/sql_reader.h"
#include "contract/testing_log.h"
#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

class ReferenceLexer {
  public:
    ReferenceLexer() {
        REQUIRE(duckdb_open(nullptr, &database_) == DuckDBSuccess);
        REQUIRE(duckdb_connect(database_, &connection_) == DuckDBSuccess);
    }
    ~ReferenceLexer() {
        duckdb_disconnect(&connection_);
        duckdb_close(&database_);
    }

    /// Returns 0 for a syntax error.
    std::size_t count_statements(const std::string& sql) {
        duckdb_extracted_statements statements = nullptr;
        const idx_t count = duckdb_extract_statements(connection_, sql.c_str(), &statements);
        duckdb_destroy_extracted(&statements);
        return count;
    }

    std::optional<std::string> value_of(const std::string& literal) {
        duckdb_result result;
        std::optional<std::string> value;
        if (duckdb_query(connection_, ("SELECT " + literal).c_str(), &result) == DuckDBSuccess) {
            char* const text = duckdb_value_varchar(&result, 0, 0);
            value = text;
            duckdb_free(text);
        }
        duckdb_destroy_result(&result);
        return value;
    }

  private:
    duckdb_database database_ = nullptr;
    duckdb_connection connection_ = nullptr;
};

/// Random fragments between delimiters, which the fragments may close early or keep open.
std::string random_lexeme(Random& random) {
    constexpr std::array kOpeners = {"'", "E'", "U&'", "$$", "$a$", "\"", "/*", "--", ""};
    constexpr std::array kClosers = {"'", "'", "'", "$$", "$a$", "\"", "*/", "\n", ""};
    constexpr std::array kFragments = {
        "'",       "''",     "\\",     "\\'", "\"",       "$",         "$$",        "$1",
        "--",      "/*",     "*/",     "\n",  "\r",       "\f",        " ",         "'\n'",
        "e",       "n",      "x",      "1",   "41",       ".",         "_",         "é",
        "\\u0041", "\u00a0", "\u3000", ";",   ";SELECT ", ";SELECT 1", ";SELECT 1 "};
    const std::size_t kind = random.below(kOpeners.size());
    std::string text = kOpeners.at(kind);
    for (auto count = random.below(5); count > 0; --count)
        text += kFragments.at(random.below(kFragments.size()));
    return text + kClosers.at(kind);
}

TEST_CASE("the lexer finds the same statement boundaries as DuckDB's in random text") {
    ReferenceLexer reference;
    Random random(1);
    int compared = 0;
    for (int round = 0; round < 20'000; ++round) {
        std::string sql = "SELECT ";
        for (auto count = random.between(1, 3); count > 0; --count) sql += random_lexeme(random);
        const auto normal = normalize_sql(sql);
        if (!normal) continue;
        CAPTURE(sql);
        REQUIRE(normalize_sql(*normal) == normal);
        const std::size_t count = reference.count_statements(*normal);
        if (count == 0) continue;
        REQUIRE(split_statements(sql).size() == count);
        ++compared;
    }
    CHECK(compared > 2000);
}

TEST_CASE("the lexer decodes random literals as DuckDB's does") {
    ReferenceLexer reference;
    Random random(2);
    int compared = 0;
    for (int round = 0; round < 3000; ++round) {
        const std::string literal = random_lexeme(random);
        const SqlToken token = SqlLexer(literal).next();
        const auto normal = normalize_sql(literal);
        if (!normal || token.kind != SqlToken::Kind::kString || token.text != literal) continue;
        CAPTURE(literal);
        REQUIRE(reference.value_of(*normal) == token.value());
        // Without normalization DuckDB changes some whitespace, and rejects some escapes.
        if (literal.contains("\u00a0") || literal.contains("\u3000")) continue;
        const auto direct = reference.value_of(literal);
        if (!direct) continue;
        REQUIRE(*direct == token.value());
        ++compared;
    }
    CHECK(compared > 500);
}

TEST_CASE("literals reach the engine unchanged") {
    TestingSession sql(std::make_shared<TestingLog>());
    CHECK(sql(R"(SELECT $$x '\x4142'::bytea$$)") == "x '\\x4142'::bytea\n");
    CHECK(sql(R"(SELECT E'\u00e9\303\251', U&'\00e9')") == "éé|é\n");
    CHECK(sql("SELECT /* it's */ 'a\u00a0b',\u00a0E'\\'\u00a0.'") == "a\u00a0b|'\u00a0.\n");
    CHECK(sql("SELECT 1 ORDER BY 1 DESCé").contains("42601"));
    CHECK(sql("SELECT 1 AS café ORDER BY café") == "1\n");
    CHECK(sql(R"(SELECT E'\xff')").contains("42601"));
    CHECK(sql(R"(CREATE TABLE t (id INT, note TEXT DEFAULT E'it\'s,\x41'))") == "");
    CHECK(sql("INSERT INTO t (id) VALUES (1)") == "");
    CHECK(sql("SELECT note FROM t") == "it's,A\n");
}

}  // namespace
}  // namespace dlog::contract
