#include "schema/foreign_sql.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/sql_lexer.h"

namespace dlog::schema {

namespace {

using TokenKind = SqlToken::Kind;

/// A space-delimited list of keywords and types that may precede a parenthesis, and of functions
/// whose cost is bounded by their arguments.
constexpr std::string_view kPlainCalls =
    " all and any as between by case cast char decimal distinct else exists filter from having in "
    "join not numeric on or over select then timestamp union using values varchar when where "
    "abs array_agg avg bool_and bool_or ceil coalesce concat count date_part date_trunc dense_rank "
    "extract floor greatest lag lead least length lower max min now rank round row_number "
    "string_agg substr substring sum trim upper ";

/// Returns true if PostgreSQL's lexer and ours may disagree on where the token ends.
bool is_ambiguous(const SqlToken& token) {
    if (token.kind == TokenKind::kString) return token.text.contains("\\'");
    return token.kind == TokenKind::kWord && is_digit(token.text[0]) && token.text.contains('$');
}

/// The parser expands these clauses: a short CUBE becomes 32,768 grouping sets.
bool is_expanded(const SqlToken& token) {
    return token.is("pivot") || token.is("pivot_wider") || token.is("for") || token.is("cube") ||
           token.is("rollup") || token.is("sets");
}

/// After one of these keywords, a comma no longer separates tables.
constexpr std::string_view kOtherClauses[] = {"select", "group", "order", "window", "values"};

/// Returns the last part of the next name, or an empty string if a function or a subquery follows.
std::string peek_relation(SqlLexer lexer) {
    for (;;) {
        const SqlToken name = lexer.next();
        if (name.kind != SqlToken::Kind::kWord && name.kind != SqlToken::Kind::kName) return {};
        const SqlToken next = lexer.next();
        if (next.is_sign('(') || name.is("select")) return {};
        if (!next.is_sign('.')) return name.value();
    }
}

}  // namespace

std::optional<std::string> self_contained(std::string_view sql) {
    std::string text(sql.size(), ' ');
    SqlLexer lexer(sql);
    int depth = 0;
    bool has_ended = false;
    for (SqlToken token = lexer.next(); token.kind != TokenKind::kEnd; token = lexer.next()) {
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

bool is_quick_to_parse(std::string_view sql) {
    constexpr std::size_t kTokensMax = 1'000'000;
    std::size_t count = 0;
    struct OpenCase {
        std::size_t start = 0;
        std::optional<std::size_t> operand_size = {};
    };
    // CASE, WHEN and END are also valid as labels, but only after a dot or AS.
    bool is_label = false;
    std::vector<OpenCase> open;
    SqlLexer lexer(sql);
    for (SqlToken token = lexer.next(); token.kind != TokenKind::kEnd; token = lexer.next()) {
        if (++count > kTokensMax) return false;
        if (std::exchange(is_label, !is_label && (token.is_sign('.') || token.is("as")))) continue;
        if (token.is("case")) open.push_back({.start = count});
        if (open.empty()) continue;
        // DuckDB reads `1when` as two tokens.
        if (is_digit(token.text[0]) && token.text.find_first_not_of("0123456789._eE") != sql.npos)
            return false;
        auto& [start, operand_size] = open.back();
        if (token.is("when") && operand_size) count += *operand_size;
        if (token.is("when") && !operand_size) operand_size = count - start;
        if (token.is("end") && operand_size) open.pop_back();
    }
    return true;
}

bool is_small_query(std::string_view sql) {
    constexpr std::size_t kBytesMax = 8192;
    constexpr int kDepthMax = 8;
    // `CASE x WHEN` copies x for each WHEN.
    constexpr int kChoicesMax = 16;
    constexpr int kWithsMax = 2;
    const auto text = sql.size() <= kBytesMax ? self_contained(sql) : std::nullopt;
    if (!text || !is_quick_to_parse(*text)) return false;
    int depth = 0;
    int choices = 0;
    int withs = 0;
    SqlLexer lexer(*text);
    for (SqlToken token = lexer.next(); token.kind != TokenKind::kEnd; token = lexer.next()) {
        withs += token.is("with") ? 1 : 0;
        depth += token.is_sign('(') ? 1 : token.is_sign(')') ? -1 : 0;
        choices += token.is("when") ? 1 : 0;
        if (depth > kDepthMax || choices > kChoicesMax || withs > kWithsMax || is_expanded(token))
            return false;
    }
    return true;
}

bool is_plain_query(std::string_view sql) {
    if (!is_small_query(sql)) return false;
    const std::string text = self_contained(sql).value();
    SqlLexer lexer(text);
    SqlToken previous;
    for (SqlToken token = lexer.next(); token.kind != TokenKind::kEnd; token = lexer.next()) {
        const bool is_call = token.is_sign('(') && (previous.kind == TokenKind::kWord ||
                                                    previous.kind == TokenKind::kName);
        if (is_call && !kPlainCalls.contains(' ' + lower_ascii(previous.value()) + ' '))
            return false;
        if (token.is("with")) return false;
        previous = token;
    }
    return true;
}

std::vector<std::string> relations_in(std::string_view query) {
    std::vector<std::string> names;
    // One entry for each open parenthesis.
    std::vector<bool> is_in_from = {false};
    bool is_table_next = false;
    SqlLexer lexer(query);
    for (SqlToken token = lexer.next(); token.kind != SqlToken::Kind::kEnd; token = lexer.next()) {
        if (token.is_sign('(')) is_in_from.push_back(is_table_next);
        if (token.is_sign(')') && is_in_from.size() > 1) is_in_from.pop_back();
        if (token.is("from")) is_in_from.back() = true;
        if (std::ranges::any_of(kOtherClauses, [&](auto word) { return token.is(word); })) {
            is_in_from.back() = false;
        }
        is_table_next = token.is("from") || token.is("join") ||
                        (is_in_from.back() && (token.is_sign(',') || token.is_sign('(')));
        if (is_table_next) names.push_back(peek_relation(lexer));
    }
    std::erase(names, "");
    return names;
}

}  // namespace dlog::schema
