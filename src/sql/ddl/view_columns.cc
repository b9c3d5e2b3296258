#include "ddl/view_columns.h"

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <ranges>
#include <utility>
#include <vector>

#include "base/sql_reader.h"
#include "schema/names.h"

namespace dlog::ddl {

namespace {

bool is_any_of(const SqlToken& token, std::initializer_list<const char*> words) {
    return std::ranges::any_of(words, [&](const char* word) { return token.is(word); });
}

/// The state of the query at one level of parentheses.
struct QueryScope {
    bool is_ignored =
        false;              ///< The columns of EXISTS are never read, and `trim(FROM` is no query.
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
        const bool has_no_list = is_first && is_any_of(token, {"from", "table"});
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
        may_begin = is_any_of(token, {"union", "except", "intersect"}) ||
                    (may_begin && is_any_of(token, {"all", "distinct", "by", "name"}));
        if (may_begin) first_from = {};
        return has_no_list;
    }
};

bool ends_from_clause(const SqlToken& token) {
    return token.kind == SqlToken::Kind::kEnd || token.is_sign(')') || token.is_sign(';') ||
           is_any_of(token, {"select", "where", "group", "having", "window", "qualify", "order",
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

/// Consumes the rest of a `*`, `* EXCLUDE ...` or `COLUMNS(...)` that begins with `token`. Returns
/// its end if it is a whole item of a select list, and otherwise null.
const char* take_star(const SqlToken& previous, const SqlToken& token, SqlReader& reader) {
    const char* end = token.text.data() + token.text.size();
    if (token.is("columns") && !previous.is_sign(',') &&
        !is_any_of(previous, {"select", "distinct"}))
        return nullptr;
    if (token.is("columns") || reader.take({"exclude"})) {
        for (int depth = 0; !reader.is_at_end();) {
            const SqlToken part = reader.peek();
            reader.skip();
            depth += part.is_sign('(') ? 1 : part.is_sign(')') ? -1 : 0;
            end = part.text.data() + part.text.size();
            if (depth <= 0) break;
        }
    }
    const SqlToken& next = reader.peek();
    return next.is_sign(',') || next.is("from") || ends_from_clause(next) ? end : nullptr;
}

/// Whether the token, which `next` follows, stands for several columns.
bool begins_star(const SqlToken& previous, const SqlToken& token, const SqlToken& next) {
    if (token.is("columns")) return next.is_sign('(');
    const bool begins_item = previous.is_sign(',') || previous.is_sign('.') ||
                             is_any_of(previous, {"select", "distinct", "all"});
    return token.is_sign('*') &&
           (begins_item || next.is_sign(',') || is_any_of(next, {"from", "exclude", "rename"}));
}

/// Returns the column list that replaces `star`, or nothing if no list is equivalent.
std::optional<std::string> columns_of_star(Database& database,
                                           const std::vector<QueryScope>& scopes,
                                           const std::string& qualifier, const std::string& star,
                                           std::string_view from) {
    const auto names_of = [&](const std::string& list) {
        std::string query = "SELECT " + list + " FROM " + std::string(from);
        for (const QueryScope& scope : std::views::reverse(scopes))
            if (!scope.with.empty())
                query = std::string(scope.with) + " SELECT * FROM (" + query + ") AS starred";
        return database.column_names(query);
    };
    const auto names = names_of(star);
    if (!names) return std::nullopt;
    std::string list;
    for (const std::string& name : *names)
        list += (list.empty() ? "" : ", ") + qualifier + schema::quoted_name(name);
    const auto named = names_of(list);
    return named && *named == *names ? std::optional(list) : std::nullopt;
}

}  // namespace

std::string with_stars_expanded(Database& database, std::string_view query) {
    std::string expanded;
    const char* copied = query.data();
    const char* item = copied;  // the start of the current name with its qualifiers
    std::vector<QueryScope> scopes(1);
    SqlToken last;
    for (SqlReader reader(query); !reader.is_at_end();) {
        const SqlToken token = reader.peek();
        const SqlToken previous = std::exchange(last, token);
        reader.skip();
        if (!previous.is_sign('.') && !token.is_sign('.')) item = token.text.data();
        const bool has_no_list = scopes.back().advance(previous, token);
        if (token.is_sign('('))
            scopes.push_back({.is_ignored = is_any_of(previous, {"exists", "trim"})});
        if (token.is_sign(')') && scopes.size() > 1) scopes.pop_back();
        QueryScope& scope = scopes.back();
        if (scope.is_ignored || item < copied) continue;
        SqlReader ahead = reader;
        const char* end = nullptr;
        if (has_no_list) {
            scope.first_from = take_from_items(ahead);
            if (ahead.peek().is("select")) continue;
            end = token.text.data() + token.text.size();
        } else if (!begins_star(previous, token, reader.peek()) ||
                   (token.is_sign('*') && !scope.is_in_select_list)) {
            continue;
        } else if (scope.is_in_select_list) {
            end = take_star(previous, token, ahead);
        }
        const std::string qualifier(item, token.text.data());
        const std::string star =
            has_no_list ? "*"
                        : std::string(item, end ? end : token.text.data() + token.text.size());
        const auto from = scope.first_from.empty() ? next_from_items(ahead) : scope.first_from;
        const auto list =
            end ? columns_of_star(database, scopes, qualifier, star, from) : std::nullopt;
        if (!list && !database.column_names(std::string(query))) return std::string(query);
        if (!list) {
            database.notice("the columns of " + star +
                            " cannot be listed, so they change when its tables are altered");
            continue;
        }
        // The spaces separate the list from keywords, as in `SELECT*FROM`.
        expanded.append(copied, item);
        if (!expanded.empty() && !expanded.ends_with(' ')) expanded += ' ';
        expanded += has_no_list ? "SELECT " + *list + " FROM" : *list;
        copied = end;
        if (copied < query.data() + query.size() && *copied != ' ' && *copied != ',')
            expanded += ' ';
    }
    return expanded.append(copied, query.data() + query.size());
}

}  // namespace dlog::ddl
