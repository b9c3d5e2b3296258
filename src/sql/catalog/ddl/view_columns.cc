#include "ddl/view_columns.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "ddl/errors.h"
#include "schema/names.h"
#include "schema/sql_parts.h"
#include "statements/names/binding.h"
#include "statements/parser/fragments.h"
#include "statements/parser/stars.h"

namespace dlog::ddl {

namespace {

using Form = names::Reference::Form;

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

Failure reject_star(std::string_view star) {
    return reject("the columns of " + std::string(star) + " cannot be fixed for a view",
                  "Name the columns instead.");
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
        if (!list) return star.changes_columns ? reject_star(star.text) : Done();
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

/// Replaces each table that a remaining star may read with a subquery of its present columns.
Result<std::string> with_starred_tables_fixed(Database& database, const std::string& query) {
    std::vector<std::string_view> scopes;
    std::string_view last_star;
    const auto note = [&](const parser::Star& star) -> Done {
        scopes.push_back(star.from);
        last_star = star.text;
        return {};
    };
    DLOG_TRY(parser::for_each_star(query, note));
    if (scopes.empty() || !database.column_names(query)) return query;
    const names::ReferencingSql sql = database.references(query);
    scopes.clear();
    DLOG_TRY(parser::for_each_star(sql.text, note));
    const auto subquery = [&](const names::Reference& table) -> std::optional<std::string> {
        if (table.kind != names::Kind::kRelation || table.form > Form::kUnaliased) return {};
        const auto name = std::string_view(sql.text).substr(table.begin, table.end - table.begin);
        const auto has_table = [&](std::string_view scope) {
            return !scope.empty() && scope.begin() <= name.begin() && name.end() <= scope.end();
        };
        if (std::ranges::none_of(scopes, has_table)) return {};
        const auto columns = database.column_names("TABLE " + std::string(name));
        return "(SELECT " + schema::identifiers_text(columns.value_or({})) + " FROM " +
               std::string(name) + ')' +
               (table.form == Form::kUnaliased ? " AS " + schema::quoted_name(table.parts.back())
                                               : "");
    };
    std::string fixed = with_references_replaced(sql, subquery);
    if (!database.column_names(fixed)) return reject_star(last_star);
    return fixed;
}

}  // namespace

Result<std::string> with_names_fixed(Database& database, std::string_view query) {
    DLOG_TRY_ASSIGN(const std::string expanded, with_stars_expanded(database, query));
    DLOG_TRY_ASSIGN(const std::string fixed, with_starred_tables_fixed(database, expanded));
    return database.resolved_query(fixed);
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
