#include "translate/parsing.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "base/sql_lexer.h"
#include "base/sqlstate.h"
#include "base/utf8.h"
#include "duck/errors.h"
#include "pgcatalog/facts.h"
#include "schema/foreign_sql.h"
#include "statements/parser/placeholders.h"
#include "translate/expansion_limit.h"

#include <duckdb/parser/keyword_helper.hpp>

namespace dlog::duck {
namespace {

/// Retries are limited, because each one parses the statement again up to its next error.
constexpr std::size_t kTriesMax = 400;
constexpr std::size_t kTriedBytesMax = std::size_t{16} << 20;

struct SyntaxError {
    duckdb::ErrorData error;
    std::size_t place = 0;
};

std::optional<SyntaxError> try_to_parse(duckdb::Parser& parser, const std::string& text) {
    parser.statements.clear();
    try {
        parser.ParseQuery(text);
        return std::nullopt;
    } catch (const duckdb::ParserException& thrown) {
        SyntaxError failure{.error = duckdb::ErrorData(thrown), .place = text.size()};
        const auto& details = failure.error.ExtraInfo();
        if (failure.error.RawMessage().starts_with("SELECT locking clause"))
            reject("rows cannot be locked in stored SQL, or by TABLE",
                   "Lock them with a separate SELECT ... FOR UPDATE.");
        if (!failure.error.RawMessage().starts_with("syntax error")) throw;
        if (const auto place = details.find("position"); place != details.end()) {
            // The grammar counts characters, whereas all other errors count bytes.
            failure.place = character_position(text, std::stoul(place->second));
            failure.error.AddQueryLocation(failure.place);
        }
        return failure;
    }
}

bool is_free_word(const SqlToken& token) {
    if (token.kind != SqlToken::Kind::kWord) return false;
    const std::string word = token.value();
    if (!duckdb::KeywordHelper::IsKeyword(word)) return false;
    const auto fact = pgcatalog::find_fact("keywords", "word", word);
    return !fact || (*fact)["catcode"].text() == "U" || (*fact)["catcode"].text() == "C";
}

/// Returns the token at byte `place` and the previous one, which DuckDB may read as a function
/// name.
std::array<SqlToken, 2> tokens_at(std::string_view text, std::size_t place) {
    SqlLexer lexer(text);
    std::array<SqlToken, 2> tokens = {lexer.next(), SqlToken()};
    while (tokens[0].kind != SqlToken::Kind::kEnd &&
           tokens[0].text.data() < text.data() + std::min(place, text.size()))
        tokens = {lexer.next(), tokens[0]};
    return tokens;
}

}  // namespace

void parse_with_keyword_retry(duckdb::Parser& parser, const std::string& text) {
    check_parser_copies(text);
    std::optional<std::string> quoted = parser::with_at_quoted(text);
    auto failure = try_to_parse(parser, quoted ? *quoted : text);
    if (!failure) return;
    std::string repaired = std::move(quoted).value_or(text);
    const std::size_t tries_max = std::min(kTriesMax, 1 + kTriedBytesMax / (text.size() + 1));
    for (std::size_t tries = 0; failure && tries < tries_max; ++tries) {
        bool has_moved_on = false;
        for (const SqlToken& token : tokens_at(repaired, failure->place)) {
            if (!is_free_word(token)) continue;
            std::string tried = repaired;
            tried.replace(token.text.data() - repaired.data(), token.text.size(),
                          '"' + token.value() + '"');
            auto next = try_to_parse(parser, tried);
            // The added quotes shift later positions by two bytes.
            has_moved_on = !next || next->place > failure->place + 2;
            if (!has_moved_on) continue;
            repaired = std::move(tried);
            failure = std::move(next);
            break;
        }
        if (!has_moved_on) break;
    }
    if (failure) raise_without_quotes(failure->error, repaired, text);
}

std::string with_quotes_of(std::string_view parsed, std::string_view text) {
    if (parsed.size() <= text.size()) return std::string(text);
    std::string quoted;
    bool is_in_added_quotes = false;
    for (const char c : parsed) {
        const bool is_added = text.empty() || (c == '"' && (is_in_added_quotes || text[0] != '"'));
        is_in_added_quotes ^= is_added && c == '"';
        // The keyword is in lower case now.
        quoted += is_added || is_in_added_quotes ? c : text[0];
        if (!is_added) text.remove_prefix(1);
    }
    return quoted;
}

void raise_without_quotes(duckdb::ErrorData error, std::string_view parsed, std::string_view text) {
    if (const auto place = error.ExtraInfo().find("position"); place != error.ExtraInfo().end()) {
        std::size_t at = 0;
        for (const char c : parsed.substr(0, std::stoul(place->second)))
            at += at < text.size() && (c != '"' || text[at] == '"');
        error.AddQueryLocation(at);
    }
    error.Throw();
}

void check_parse_cost(std::string_view sql) {
    if (!schema::is_quick_to_parse(sql))
        raise(sqlstate::kStatementTooComplex, "the expression is nested too deeply");
}

}  // namespace dlog::duck
