#include "ddl/view_columns.h"

#include <algorithm>
#include <initializer_list>
#include <map>
#include <optional>
#include <ranges>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/result.h"
#include "base/sql_reader.h"
#include "base/sqlstate.h"
#include "ddl/syntax.h"
#include "ddl/views.h"
#include "schema/names.h"
#include "schema/sql_parts.h"

namespace dlog::ddl {

namespace {

bool is_any_of(const SqlToken& token, std::initializer_list<const char*> words) {
    return std::ranges::any_of(words, [&](const char* word) { return token.is(word); });
}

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

/// A `*` or `COLUMNS(...)` in a select list.
struct StarItem {
    /// The end of its last token. Null unless it is a whole item of the list.
    const char* end = nullptr;
    const char* rename = nullptr;  ///< the start of its RENAME clause
    bool changes_columns = false;  ///< whether it has REPLACE or RENAME
    /// The expressions of REPLACE, by the lowercase name of their column.
    std::map<std::string, std::string_view> replacements = {};
};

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
bool read_replacements(SqlReader reader, StarItem& star) {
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

/// Consumes the rest of the star that begins with `token`.
StarItem take_star(const SqlToken& token, bool begins_item, SqlReader& reader) {
    StarItem star;
    const char* end = token.text.data() + token.text.size();
    bool is_understood = true;
    if (token.is("columns")) {
        const char* const begin = end;
        end = take_star_operand(reader);
        bool has_star = false;
        for (SqlReader inner({begin, end}); !inner.is_at_end(); inner.skip()) {
            has_star |= inner.peek().is_sign('*');
            star.changes_columns |= has_star && is_any_of(inner.peek(), {"replace", "rename"});
        }
        is_understood = begins_item && !star.changes_columns;
    }
    if (reader.take({"exclude"})) end = take_star_operand(reader);
    if (reader.take({"replace"})) {
        star.changes_columns = true;
        is_understood &= read_replacements(reader, star);
        end = take_star_operand(reader);
    }
    if (const char* const begin = reader.peek().text.data(); reader.take({"rename"})) {
        star.changes_columns = true;
        star.rename = begin;
        end = take_star_operand(reader);
    }
    const SqlToken& next = reader.peek();
    if (is_understood && (next.is_sign(',') || next.is("from") || ends_from_clause(next)))
        star.end = end;
    return star;
}

/// Whether the token, which `next` follows, stands for several columns.
bool begins_star(const SqlToken& token, bool begins_item, const SqlToken& next) {
    if (token.is("columns")) return next.is_sign('(');
    return token.is_sign('*') &&
           (begins_item || next.is_sign(',') || is_any_of(next, {"from", "exclude", "rename"}));
}

/// Returns the column list that replaces `text`, or nothing if no list is equivalent.
std::optional<std::string> columns_of_star(Database& database,
                                           const std::vector<QueryScope>& scopes,
                                           const std::string& qualifier, std::string_view text,
                                           const StarItem& star, std::string_view from) {
    const auto names_of = [&](const std::string& list) {
        std::string query = "SELECT " + list + " FROM " + std::string(from);
        for (const QueryScope& scope : std::views::reverse(scopes))
            if (!scope.with.empty())
                query = std::string(scope.with) + " SELECT * FROM (" + query + ") AS starred";
        return database.column_names(query);
    };
    const auto names = names_of(std::string(text));
    const auto sources = star.rename ? names_of({text.data(), star.rename}) : names;
    if (!names || !sources || names->size() != sources->size()) return std::nullopt;
    std::string list;
    for (std::size_t i = 0; i < names->size(); ++i) {
        const std::string& name = (*names)[i];
        const std::string& source = (*sources)[i];
        const auto replacement = star.replacements.find(lower_ascii(source));
        const bool is_replaced = replacement != star.replacements.end();
        if (!list.empty()) list += ", ";
        list += is_replaced ? std::string(replacement->second)
                            : qualifier + schema::quoted_name(source);
        if (is_replaced || name != source) list += " AS " + schema::quoted_name(name);
    }
    const auto named = names_of(list);
    return named && *named == *names ? std::optional(list) : std::nullopt;
}

Done report_unlisted_star(Database& database, std::string_view text, const StarItem& star) {
    const std::string problem = "the columns of " + std::string(text) + " cannot be listed";
    if (star.changes_columns)
        return reject(problem + ", so a view cannot have it with REPLACE or RENAME",
                      "Name the columns instead.");
    database.notice(problem + ", so they change when its tables are altered");
    return {};
}

/// Returns false if a table is missing, which the caller can explain better. Any other error is
/// returned, because it may have aborted the transaction.
Result<bool> binds_with_stars(Database& database, std::string_view query) {
    const auto names = database.column_names(std::string(query));
    if (!names && names.error().sqlstate != sqlstate::kUndefinedTable)
        return Failure(names.error());
    return names.has_value();
}

Result<std::string> with_stars_expanded(Database& database, std::string_view query) {
    std::string expanded;
    const char* copied = query.data();
    const char* item = copied;  // the start of the current name with its qualifiers
    std::vector<QueryScope> scopes(1);
    SqlToken last;
    bool is_item_next = false;
    bool is_bound = false;
    bool has_replacements = false;
    for (SqlReader reader(query); !reader.is_at_end();) {
        const SqlToken token = reader.peek();
        const SqlToken previous = std::exchange(last, token);
        reader.skip();
        const bool begins_item = std::exchange(
            is_item_next, token.is_sign(',') || is_any_of(token, {"select", "distinct", "all"}) ||
                              (token.is_sign(')') && scopes.back().is_distinct_on));
        if (!previous.is_sign('.') && !token.is_sign('.')) item = token.text.data();
        const bool has_no_list = scopes.back().advance(previous, token);
        if (token.is_sign('('))
            scopes.push_back({.is_ignored = is_any_of(previous, {"exists", "trim"}),
                              .is_distinct_on = previous.is("on")});
        if (token.is_sign(')') && scopes.size() > 1) scopes.pop_back();
        QueryScope& scope = scopes.back();
        if (scope.is_ignored || item < copied) continue;
        SqlReader ahead = reader;
        const char* const token_end = token.text.data() + token.text.size();
        StarItem star;
        if (has_no_list) {
            scope.first_from = take_from_items(ahead);
            if (ahead.peek().is("select")) continue;
            star.end = token_end;
        } else if (!begins_star(token, begins_item || previous.is_sign('.'), reader.peek()) ||
                   (token.is_sign('*') && !scope.is_in_select_list)) {
            continue;
        } else {
            star = take_star(token, begins_item && scope.is_in_select_list, ahead);
        }
        if (!std::exchange(is_bound, true)) {
            DLOG_TRY_ASSIGN(const bool binds, binds_with_stars(database, query));
            if (!binds) return std::string(query);
        }
        const std::string qualifier(item, token.text.data());
        const auto text =
            has_no_list ? "*" : std::string_view(item, star.end ? star.end : token_end);
        const auto from = scope.first_from.empty() ? next_from_items(ahead) : scope.first_from;
        const auto list = star.end ? columns_of_star(database, scopes, qualifier, text, star, from)
                                   : std::nullopt;
        if (!list) {
            DLOG_TRY(report_unlisted_star(database, text, star));
            continue;
        }
        has_replacements |= !star.replacements.empty();
        // The spaces separate the list from keywords, as in `SELECT*FROM`.
        expanded.append(copied, item);
        if (!expanded.empty() && !expanded.ends_with(' ')) expanded += ' ';
        expanded += has_no_list ? "SELECT " + *list + " FROM" : *list;
        copied = star.end;
        if (copied < query.data() + query.size() && *copied != ' ' && *copied != ',')
            expanded += ' ';
    }
    expanded.append(copied, query.data() + query.size());
    // The expressions of REPLACE can have stars too.
    return has_replacements ? with_stars_expanded(database, expanded) : expanded;
}

}  // namespace

Result<std::string> with_names_fixed(Database& database, std::string_view query) {
    DLOG_TRY_ASSIGN(const std::string expanded, with_stars_expanded(database, query));
    return database.resolved_query(expanded);
}

Result<std::string> with_fixed_output(Database& database, std::string_view query) {
    SqlReader reader(query);
    if (reader.take({"select"}) && reader.take_sign('*') && reader.take({"from"})) {
        const std::string from(rest_of(reader));
        const auto name = schema::take_relation(reader);
        const contract::TopicPtr topic = name ? database.find(*name).value_or(nullptr) : nullptr;
        if (topic != nullptr && topic->fields.empty() && topic->view.empty()) {
            DLOG_TRY_ASSIGN(const auto columns, database.column_names(std::string(query)));
            // A join has more than the six columns of one such topic.
            if (columns.size() == 6)
                return "SELECT _key, _value, _timestamp, _headers FROM " + from;
        }
    }
    return with_names_fixed(database, query);
}

}  // namespace dlog::ddl
