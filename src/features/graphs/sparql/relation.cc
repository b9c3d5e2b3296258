#include "graphs/sparql/relation.h"

#include <algorithm>

#include "base/assert.h"
#include "base/quotes.h"

namespace dlog::sparql {

std::string quoted(std::string_view text) {
    return in_quotes(text, '\'');
}

std::string column_name(int variable) {
    DLOG_ASSERT(variable != kNoVariable);
    return "v" + std::to_string(variable);
}

const Column* Relation::find(int variable) const {
    const auto found = std::ranges::find(columns, variable, &Column::variable);
    return found == columns.end() ? nullptr : &*found;
}

Relation unit_relation() {
    return {.sql = "SELECT 1 AS one", .columns = {}, .is_unit = true};
}

const Relation& Rows::numbered() {
    if (!numbered_.columns.empty()) return numbered_;
    numbered_.columns = relation_.columns;
    numbered_.columns.push_back({.variable = number_});
    numbered_.sql = "SELECT * FROM rows" + std::to_string(number_);
    return numbered_;
}

std::string Rows::columns() const {
    std::string list;
    for (const Column& column : relation_.columns) {
        list += (list.empty() ? "l." : ", l.") + column_name(column.variable);
    }
    return list.empty() ? "1 AS one" : list;
}

std::string Rows::with(std::string_view select) const {
    // This CTE is needed only if `numbered` was called.
    DLOG_ASSERT(!numbered_.columns.empty());
    const std::string number = std::to_string(number_);
    std::string sql = "WITH rows" + number + " AS MATERIALIZED (SELECT *, row_number() OVER () AS ";
    sql += column_name(number_) + " FROM (" + relation_.sql + ")) ";
    return sql.append(select);
}

std::string Rows::select(std::string_view list, std::string_view rest) const {
    const bool is_numbered = !numbered_.columns.empty();
    std::string sql = "SELECT ";
    sql.append(list).append(" FROM ");
    sql += is_numbered ? "rows" + std::to_string(number_) : "(" + relation_.sql + ")";
    sql.append(" l").append(rest);
    return is_numbered ? with(sql) : sql;
}

std::string compatibility(const Relation& l, const Relation& r) {
    std::string sql;
    for (const Column& column : l.columns) {
        const Column* const other = r.find(column.variable);
        if (other == nullptr) continue;
        const std::string name = column_name(column.variable);
        const std::string equal = "l." + name + " = r." + name;
        if (!sql.empty()) sql += " AND ";
        if (!column.may_be_unbound && !other->may_be_unbound) {
            sql += equal;
            continue;
        }
        sql += "(" + equal;
        if (column.may_be_unbound) sql += " OR l." + name + " IS NULL";
        if (other->may_be_unbound) sql += " OR r." + name + " IS NULL";
        sql += ")";
    }
    return sql.empty() ? "true" : sql;
}

}  // namespace dlog::sparql
