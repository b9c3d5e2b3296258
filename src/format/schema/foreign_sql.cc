#include "schema/foreign_sql.h"

#include <algorithm>
#include <cstdint>

#include "base/ascii.h"
#include "base/sql_lexer.h"
#include "schema/text_cast.h"

namespace dlog::schema {

namespace {

using Kind = SqlToken::Kind;

/// Key words and types that a bracket may follow, and functions whose work is bounded by their
/// arguments. They stand between blanks.
constexpr std::string_view kPlainCalls =
    " all and any as between by case cast char decimal distinct else exists filter from having in "
    "join not numeric on or over select then timestamp union using values varchar when where "
    "abs array_agg avg bool_and bool_or ceil coalesce concat count date_part date_trunc dense_rank "
    "extract floor greatest lag lead least length lower max min now rank round row_number "
    "string_agg substr substring sum trim upper ";

bool is_in_word(char c) {
    return (lower_ascii(c) >= 'a' && lower_ascii(c) <= 'z') || is_digit(c) || c == '_';
}

/// Whether PostgreSQL's lexer and ours may end the token at different places.
bool is_ambiguous(const SqlToken& token) {
    if (token.kind == Kind::kString) return token.text.contains("\\'");
    return token.kind == Kind::kWord && is_digit(token.text[0]) && token.text.contains('$');
}

}  // namespace

std::optional<std::string> self_contained(std::string_view sql) {
    std::string text(sql.size(), ' ');
    SqlLexer lexer(sql);
    int depth = 0;
    bool has_ended = false;
    for (SqlToken token = lexer.next(); token.kind != Kind::kEnd; token = lexer.next()) {
        if (token.is_sign(';')) {
            has_ended = true;
            continue;
        }
        depth += token.is_sign('(') ? 1 : token.is_sign(')') ? -1 : 0;
        if (has_ended || depth < 0 || token.is_sign('\\') || is_ambiguous(token) ||
            lexer.open() != 0)
            return std::nullopt;
        const auto at = static_cast<std::size_t>(token.text.data() - sql.data());
        text.replace(at, token.text.size(), token.text);
    }
    if (depth != 0 || lexer.open() != 0) return std::nullopt;
    return text;
}

std::set<std::string> called_names(std::string_view sql) {
    const std::string text = lower_ascii(sql);
    std::set<std::string> names;
    if (text.contains("u&")) names.emplace("u&");
    // DuckDB takes some characters beyond ASCII for blanks.
    const auto is_between = [](char c) {
        return c == '"' || c <= ' ' || static_cast<std::uint8_t>(c) >= 128;
    };
    for (auto at = text.begin(); at != text.end();) {
        const auto word = std::find_if(at, text.end(), is_in_word);
        at = std::find_if_not(word, text.end(), is_in_word);
        const std::string_view rest(std::find_if_not(at, text.end(), is_between), text.end());
        if (rest.starts_with('(') || rest.starts_with("/*") || rest.starts_with("--"))
            names.emplace(word, at);
    }
    return names;
}

bool is_plain_query(std::string_view sql) {
    constexpr std::size_t kBytesMost = 8192;
    constexpr int kDepthMost = 8;
    // `CASE x WHEN` copies x for each WHEN.
    constexpr int kChoicesMost = 16;
    const auto text = sql.size() <= kBytesMost ? self_contained(sql) : std::nullopt;
    if (!text) return false;
    int depth = 0;
    int choices = 0;
    SqlLexer lexer(*text);
    for (SqlToken token = lexer.next(); token.kind != Kind::kEnd; token = lexer.next()) {
        depth += token.is_sign('(') ? 1 : token.is_sign(')') ? -1 : 0;
        choices += token.is("when") ? 1 : 0;
        if (depth > kDepthMost || choices > kChoicesMost || token.is("pivot") || token.is("for") ||
            token.is("with"))
            return false;
    }
    return std::ranges::all_of(called_names(*text), [](const std::string& name) {
        return kPlainCalls.contains(' ' + name + ' ');
    });
}

}  // namespace dlog::schema
