#include "ddl/view_columns.h"

#include <algorithm>
#include <array>
#include <optional>
#include <ranges>
#include <vector>

#include "base/sql_reader.h"
#include "schema/names.h"

namespace dlog::ddl {

namespace {

/// The state of the query at one level of parentheses.
struct QueryScope {
    bool is_exists = false;  ///< The columns of EXISTS are never read.
    bool is_in_select_list = false;
    bool is_in_with = false;
    const char* with_begin = nullptr;
    /// The complete part of the WITH clause so far.
    std::string_view with = {};

    void advance(const SqlToken& previous, const SqlToken& token) {
        const bool is_first = previous.kind == SqlToken::Kind::kEnd || previous.is_sign('(');
        if (is_first && token.is("with")) {
            is_in_with = true;
            with_begin = token.text.data();
        }
        if (is_in_with && (token.is_sign(',') || token.is("select")))
            with = {with_begin, token.text.data()};
        if (token.is("select")) {
            is_in_with = false;
            is_in_select_list = true;
        }
        if (token.is("from") && !previous.is("distinct")) is_in_select_list = false;
    }
};

bool ends_from_clause(const SqlToken& token) {
    constexpr std::array kWords = {"where", "group",  "having",   "window", "qualify",
                                   "order", "limit",  "offset",   "fetch",  "for",
                                   "union", "except", "intersect"};
    return token.is_sign(')') || token.is_sign(';') ||
           std::ranges::any_of(kWords, [&](const char* word) { return token.is(word); });
}

/// Returns the FROM clause that follows the select list in which the reader is.
std::string_view next_from_clause(SqlReader reader) {
    const char* begin = nullptr;
    SqlToken previous;
    for (int depth = 0; !reader.is_at_end(); previous = reader.peek(), reader.skip()) {
        const SqlToken& token = reader.peek();
        if (depth == 0 && (begin != nullptr ? ends_from_clause(token) : token.is_sign(')'))) break;
        if (depth == 0 && begin == nullptr && token.is("from") && !previous.is("distinct"))
            begin = token.text.data();
        if (token.is_sign('(')) ++depth;
        if (token.is_sign(')')) --depth;
    }
    if (begin == nullptr) return {};
    return {begin, previous.text.data() + previous.text.size()};
}

/// Returns the column list that replaces `qualifier*`, or nothing if no list is equivalent.
std::optional<std::string> columns_of_star(Database& database,
                                           const std::vector<QueryScope>& scopes,
                                           const std::string& qualifier, std::string_view from) {
    const auto names_of = [&](const std::string& list) {
        std::string query = "SELECT " + list + ' ' + std::string(from);
        for (const QueryScope& scope : std::views::reverse(scopes))
            if (!scope.with.empty())
                query = std::string(scope.with) + " SELECT * FROM (" + query + ") AS starred";
        return database.column_names(query);
    };
    const auto names = names_of(qualifier + '*');
    if (!names) return std::nullopt;
    std::string list;
    for (const std::string& name : *names)
        list += (list.empty() ? "" : ", ") + qualifier + schema::quoted_name(name);
    const auto named = names_of(list);
    return named && *named == *names ? std::optional(list) : std::nullopt;
}

}  // namespace

std::string with_stars_expanded(Database& database, std::string_view query) {
    if (!query.contains('*') || !database.column_names(std::string(query)))
        return std::string(query);
    std::string expanded;
    const char* copied = query.data();
    const char* item = copied;  // the start of the current name with its qualifiers
    std::vector<QueryScope> scopes(1);
    SqlToken previous;
    for (SqlReader reader(query); !reader.is_at_end();) {
        const SqlToken token = reader.peek();
        reader.skip();
        if (!previous.is_sign('.') && !token.is_sign('.')) item = token.text.data();
        scopes.back().advance(previous, token);
        if (token.is_sign('(')) scopes.push_back({.is_exists = previous.is("exists")});
        if (token.is_sign(')') && scopes.size() > 1) scopes.pop_back();
        previous = token;
        const bool is_star =
            token.is_sign('*') && (reader.peek().is_sign(',') || reader.peek().is("from"));
        if (!is_star || !scopes.back().is_in_select_list || scopes.back().is_exists) continue;
        const std::string qualifier(item, token.text.data());
        const auto list = columns_of_star(database, scopes, qualifier, next_from_clause(reader));
        if (!list) {
            database.notice("the columns of " + qualifier +
                            "* cannot be listed, so they change when its tables are altered");
            continue;
        }
        // The spaces separate the list from keywords, as in `SELECT*FROM`.
        expanded.append(copied, item);
        if (!expanded.ends_with(' ')) expanded += ' ';
        expanded += *list;
        copied = token.text.data() + 1;
        if (*copied != ' ' && *copied != ',') expanded += ' ';
    }
    return expanded.append(copied, query.data() + query.size());
}

}  // namespace dlog::ddl
