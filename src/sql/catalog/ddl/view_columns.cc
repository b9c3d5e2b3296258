#include "ddl/view_columns.h"

#include <optional>
#include <utility>

#include "base/ascii.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "ddl/errors.h"
#include "schema/names.h"
#include "statements/parser/fragments.h"
#include "statements/parser/stars.h"

namespace dlog::ddl {

namespace {

/// Returns the column list that replaces the star, or nothing if no list is equivalent.
std::optional<std::string> columns_of_star(Database& database, const parser::Star& star) {
    const auto names_of = [&](std::string_view list) {
        std::string query = "SELECT " + std::string(list) + " FROM " + std::string(star.from);
        for (const std::string_view with : star.with_clauses)
            query = std::string(with) + " SELECT * FROM (" + query + ") AS starred";
        return database.column_names(query);
    };
    const auto names = names_of(star.text);
    const auto sources = star.unrenamed.empty() ? names : names_of(star.unrenamed);
    if (!names || !sources || names->size() != sources->size()) return std::nullopt;
    std::string list;
    for (std::size_t i = 0; i < names->size(); ++i) {
        const std::string& name = (*names)[i];
        const std::string& source = (*sources)[i];
        const auto replacement = star.replacements.find(lower_ascii(source));
        const bool is_replaced = replacement != star.replacements.end();
        if (!list.empty()) list += ", ";
        list += is_replaced ? std::string(replacement->second)
                            : std::string(star.qualifier) + schema::quoted_name(source);
        if (is_replaced || name != source) list += " AS " + schema::quoted_name(name);
    }
    const auto named = names_of(list);
    return named && *named == *names ? std::optional(list) : std::nullopt;
}

Done report_unlisted_star(Database& database, const parser::Star& star) {
    const std::string problem = "the columns of " + std::string(star.text) + " cannot be listed";
    if (star.changes_columns)
        return reject(problem + ", so a view cannot have it with REPLACE or RENAME",
                      "Name the columns instead.");
    database.notice(problem + ", so they change when its tables are altered");
    return {};
}

Result<std::string> with_stars_expanded(Database& database, std::string_view query) {
    std::string expanded;
    std::size_t copied = 0;
    bool is_bound = false;
    bool has_replacements = false;
    const Done visited = parser::for_each_star(query, [&](const parser::Star& star) -> Done {
        if (!std::exchange(is_bound, true)) DLOG_TRY(database.column_names(std::string(query)));
        if (star.begin < copied) return {};
        const auto list = star.is_item ? columns_of_star(database, star) : std::nullopt;
        if (!list) return report_unlisted_star(database, star);
        has_replacements |= !star.replacements.empty();
        // The spaces separate the list from keywords, as in `SELECT*FROM`.
        expanded.append(query.substr(copied, star.begin - copied));
        if (!expanded.empty() && !expanded.ends_with(' ')) expanded += ' ';
        expanded += star.is_implied ? "SELECT " + *list + " FROM" : *list;
        copied = star.end;
        if (copied < query.size() && query[copied] != ' ' && query[copied] != ',') expanded += ' ';
        return {};
    });
    // The caller can explain a missing table better. Another error may have aborted the
    // transaction.
    if (!visited && visited.error().sqlstate == sqlstate::kUndefinedTable)
        return std::string(query);
    DLOG_TRY(visited);
    expanded.append(query.substr(copied));
    // The expressions of REPLACE can have stars too.
    return has_replacements ? with_stars_expanded(database, expanded) : expanded;
}

}  // namespace

Result<std::string> with_names_fixed(Database& database, std::string_view query) {
    DLOG_TRY_ASSIGN(const std::string expanded, with_stars_expanded(database, query));
    return database.resolved_query(expanded);
}

Result<std::string> with_fixed_output(Database& database, std::string_view query) {
    if (const auto all = parser::parse_select_all(query)) {
        const contract::TopicPtr topic = database.find(all->table).value_or(nullptr);
        if (topic != nullptr && topic->fields.empty() && topic->view.empty()) {
            DLOG_TRY_ASSIGN(const auto columns, database.column_names(std::string(query)));
            // A join has more than the six columns of one such topic.
            if (columns.size() == 6)
                return "SELECT _key, _value, _timestamp, _headers FROM " + std::string(all->from);
        }
    }
    return with_names_fixed(database, query);
}

}  // namespace dlog::ddl
