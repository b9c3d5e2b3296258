#include "statements/parser/stars.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/ascii.h"
#include "base/result.h"
#include "statements/parser/tokens.h"

namespace dlog::parser {
namespace {

/// The state of the query at one level of parentheses.
struct QueryScope {
    bool is_ignored =
        false;  ///< The columns of EXISTS are never read, and `trim(FROM` is no query.
    bool is_distinct_on = false;
    bool may_begin = true;  ///< whether a query can begin with the next token
    bool is_in_select_list = false;
    bool is_in_with = false;
    const char* with_begin = nullptr;
    /// The complete part of the WITH clause so far.
    std::string_view with = {};
    /// The FROM clause, if it precedes SELECT.
    std::string_view first_from = {};

    /// Returns whether the token begins a query with FROM or TABLE.
    bool advance(const SqlToken& previous, const SqlToken& token) {
        const bool is_first = may_begin || (is_in_with && previous.is_sign(')'));
        const bool has_no_list = is_first && is_any(token, {"from", "table"});
        if (may_begin && token.is("with")) {
            is_in_with = true;
            with_begin = token.text.data();
        }
        if (is_in_with && (token.is_sign(',') || token.is("select") || has_no_list)) {
            with = {with_begin, token.text.data()};
            is_in_with = token.is_sign(',');
        }
        if (token.is("select")) is_in_select_list = true;
        if (token.is("from") && !previous.is("distinct")) is_in_select_list = false;
        may_begin = is_any(token, {"union", "except", "intersect"}) ||
                    (may_begin && is_any(token, {"all", "distinct", "by", "name"}));
        if (may_begin) first_from = {};
        return has_no_list;
    }
};

bool ends_from_clause(const SqlToken& token) {
    return token.kind == SqlToken::Kind::kEnd || token.is_sign(')') || token.is_sign(';') ||
           is_any(token, {"select", "where", "group", "having", "window", "qualify", "order",
                          "limit", "offset", "fetch", "for", "union", "except", "intersect"});
}

/// Consumes the rest of a FROM clause, and returns it without the keyword.
std::string_view take_from_items(SqlReader& reader) {
    const char* const begin = reader.peek().text.data();
    const char* end = begin;
    for (int depth = 0; !reader.is_at_end() && (depth > 0 || !ends_from_clause(reader.peek()));
         reader.skip()) {
        const SqlToken& token = reader.peek();
        depth += token.is_sign('(') ? 1 : token.is_sign(')') ? -1 : 0;
        end = token.text.data() + token.text.size();
    }
    return {begin, end};
}

/// Returns the items of the FROM clause that follows the select list in which the reader is.
std::string_view next_from_items(SqlReader reader) {
    for (int depth = 0; !reader.is_at_end() && depth >= 0; reader.skip()) {
        while (reader.take({"distinct", "from"})) {
        }
        if (depth == 0 && reader.take({"from"})) return take_from_items(reader);
        depth += reader.peek().is_sign('(') ? 1 : reader.peek().is_sign(')') ? -1 : 0;
    }
    return {};
}

/// Consumes one token, or a list in brackets. Returns its end.
const char* take_star_operand(SqlReader& reader) {
    for (int depth = 0;;) {
        const SqlToken part = reader.peek();
        reader.skip();
        depth += part.is_sign('(') || part.is_sign('[') || part.is_sign('{') ? 1 : 0;
        depth -= part.is_sign(')') || part.is_sign(']') || part.is_sign('}') ? 1 : 0;
        if (depth <= 0 || reader.is_at_end()) return part.text.data() + part.text.size();
    }
}

/// Reads `(expression AS name, ...)`. Returns false for any other form.
bool read_replacements(SqlReader reader, Star& star) {
    if (!reader.take_sign('(')) return false;
    do {
        const char* const begin = reader.peek().text.data();
        const char* end = begin;
        while (!reader.is_at_end() && !reader.take({"as"})) end = take_star_operand(reader);
        const auto name = reader.take_name();
        if (!name) return false;
        star.replacements[lower_ascii(*name)] = {begin, end};
    } while (reader.take_sign(','));
    return reader.take_sign(')');
}

/// Consumes the rest of the star that begins at `item`, and whose own first token is `token`.
Star take_star(const char* item, const SqlToken& token, bool begins_item, SqlReader& reader) {
    Star star{.qualifier = {item, token.text.data()}};
    const char* end = token.text.end();
    bool is_understood = true;
    if (token.is("columns")) {
        end = take_star_operand(reader);
        bool has_star = false;
        for (SqlReader inner({token.text.end(), end}); !inner.is_at_end(); inner.skip()) {
            has_star |= inner.peek().is_sign('*');
            star.changes_columns |= has_star && is_any(inner.peek(), {"replace", "rename"});
        }
        is_understood = begins_item && !star.changes_columns;
    }
    if (reader.take({"exclude"})) end = take_star_operand(reader);
    if (reader.take({"replace"})) {
        star.changes_columns = true;
        is_understood &= read_replacements(reader, star);
        end = take_star_operand(reader);
    }
    if (const char* const rename = reader.peek().text.data(); reader.take({"rename"})) {
        star.changes_columns = true;
        star.unrenamed = {item, rename};
        end = take_star_operand(reader);
    }
    const SqlToken& next = reader.peek();
    star.is_item =
        is_understood && (next.is_sign(',') || next.is("from") || ends_from_clause(next));
    star.text = {item, star.is_item ? end : token.text.end()};
    return star;
}

/// Whether the token, which `next` follows, stands for several columns.
bool begins_star(const SqlToken& token, bool begins_item, const SqlToken& next) {
    if (token.is("columns")) return next.is_sign('(');
    return token.is_sign('*') &&
           (begins_item || next.is_sign(',') || is_any(next, {"from", "exclude", "rename"}));
}

}  // namespace

contract::Result<void> for_each_star(
    std::string_view query, const std::function<contract::Result<void>(const Star&)>& visit) {
    const char* item = query.data();  // the start of the current name with its qualifiers
    std::vector<QueryScope> scopes(1);
    SqlToken last;
    bool is_item_next = false;
    for (SqlReader reader(query); !reader.is_at_end();) {
        const SqlToken token = reader.peek();
        const SqlToken previous = std::exchange(last, token);
        reader.skip();
        const bool begins_item = std::exchange(
            is_item_next, token.is_sign(',') || is_any(token, {"select", "distinct", "all"}) ||
                              (token.is_sign(')') && scopes.back().is_distinct_on));
        if (!previous.is_sign('.') && !token.is_sign('.')) item = token.text.data();
        const bool is_implied = scopes.back().advance(previous, token);
        if (token.is_sign('('))
            scopes.push_back({.is_ignored = is_any(previous, {"exists", "trim"}),
                              .is_distinct_on = previous.is("on")});
        if (token.is_sign(')') && scopes.size() > 1) scopes.pop_back();
        QueryScope& scope = scopes.back();
        if (scope.is_ignored) continue;
        SqlReader ahead = reader;
        Star star{.is_implied = true, .is_item = true, .text = "*"};
        if (is_implied) {
            scope.first_from = take_from_items(ahead);
            if (ahead.peek().is("select")) continue;
        } else if (!begins_star(token, begins_item || previous.is_sign('.'), reader.peek()) ||
                   (token.is_sign('*') && !scope.is_in_select_list)) {
            continue;
        } else {
            star = take_star(item, token, begins_item && scope.is_in_select_list, ahead);
        }
        const std::string_view written = is_implied ? token.text : star.text;
        star.begin = static_cast<std::size_t>(written.data() - query.data());
        star.end = star.begin + written.size();
        star.from = scope.first_from.empty() ? next_from_items(ahead) : scope.first_from;
        for (const QueryScope& outer : std::views::reverse(scopes))
            if (!outer.with.empty()) star.with_clauses.push_back(outer.with);
        DLOG_TRY(visit(star));
    }
    return {};
}

}  // namespace dlog::parser
