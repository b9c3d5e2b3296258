// Translates group graph patterns to SQL (SPARQL §18.5).
#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/joined.h"
#include "graphs/sparql/syntax.h"
#include "graphs/sparql/translation.h"

namespace dlog::sparql {

namespace {

std::string list_of(const std::vector<std::string>& terms) {
    return "(" + joined(terms, ", ", quoted) + ")";
}

/// The output columns of a join of `l` and `r`, where a variable may be bound on only one side.
struct Joined {
    std::string list;
    std::vector<Column> columns;
};

/// `is_left` stands for a LEFT JOIN, where all columns of `r` may be NULL.
Joined joined_columns(const Relation& l, const Relation& r, bool is_left) {
    Joined joined;
    const auto add = [&](const std::string& sql, Column column) {
        joined.list += (joined.list.empty() ? "" : ", ") + sql;
        joined.columns.push_back(column);
    };
    for (Column column : l.columns) {
        const std::string name = column_name(column.variable);
        const Column* const other = r.find(column.variable);
        if (other == nullptr || !column.may_be_unbound) {
            add("l." + name, column);
            continue;
        }
        column.may_be_unbound = is_left || other->may_be_unbound;
        add("coalesce(l." + name + ", r." + name + ") AS " + name, column);
    }
    for (Column column : r.columns) {
        if (l.find(column.variable) != nullptr) continue;
        column.may_be_unbound = column.may_be_unbound || is_left;
        add("r." + column_name(column.variable), column);
    }
    if (joined.list.empty()) joined.list = "1 AS one";
    return joined;
}

bool are_certain(const Relation& relation, const Expression& expression) {
    return !any_expression(expression, [&](const Expression& each) {
        const bool is_exists = each.op == Operator::kExists || each.op == Operator::kNotExists;
        const bool is_loose = each.op == Operator::kVariable && !relation.is_certain(each.variable);
        return is_exists || is_loose;
    });
}

}  // namespace

// ---- Datasets

std::string Translator::dataset_condition(const Scope& scope) const {
    const Node& graph = scope.graph;
    const auto& named = dataset_.named_graphs;
    if (graph.is_variable()) {
        return dataset_.is_given() ? (named.empty() ? "false" : "graph IN " + list_of(named))
                                   : "graph <> ''";
    }
    if (!graph.term.empty()) {
        const bool is_there = !dataset_.is_given() || std::ranges::count(named, graph.term) > 0;
        return is_there ? "graph = " + quoted(graph.term) : "false";
    }
    if (!dataset_.is_given()) return "graph = ''";
    const auto& merged = dataset_.default_graphs;
    return merged.empty() ? "false" : "graph IN " + list_of(merged);
}

std::string Translator::triples_where(const Scope& scope, const std::string& condition) const {
    const bool is_default = !scope.graph.is_variable() && scope.graph.term.empty();
    // A triple that is in several graphs appears only once in their RDF merge.
    const bool is_merged = is_default && dataset_.default_graphs.size() > 1;
    std::string sql = is_merged ? "SELECT DISTINCT " : "SELECT ";
    sql += "subject, predicate, object";
    if (scope.graph.is_variable()) sql += ", graph";
    sql += " FROM " + source_.quads + " WHERE " + dataset_condition(scope);
    return condition.empty() ? sql : sql + " AND " + condition;
}

Relation Translator::graph_names(int variable) const {
    const Scope scope{.graph = {.variable = variable}};
    return {.sql = "SELECT DISTINCT graph AS " + column_name(variable) + " FROM " + source_.quads +
                   " WHERE " + dataset_condition(scope),
            .columns = {{.variable = variable}}};
}

// ---- Groups

Relation Translator::group(const Group& group, const Scope& scope, bool has_filters) {
    if (++groups_ > kGroupsMax) return unit_relation();
    Relation all = scope.start != nullptr ? *scope.start : unit_relation();
    const bool begins_with_triples =
        !group.parts.empty() && std::holds_alternative<Triples>(group.parts.front());
    if (scope.graph.is_variable() && !begins_with_triples) {
        all = join(std::move(all), graph_names(scope.graph.variable));
    }
    for (const Part& part : group.parts) {
        all = std::visit([&](const auto& each) { return add(std::move(all), each, scope); }, part);
    }
    return has_filters ? filter(std::move(all), group.filters, scope) : all;
}

Relation Translator::add(Relation all, const Subgroup& part, const Scope& scope) {
    return join(std::move(all), group(*part.group, scope));
}

Relation Translator::add(Relation all, const Subselect& part, const Scope& scope) {
    return join(std::move(all), select(*part.select, {.graph = scope.graph}));
}

Relation Translator::add(Relation all, const Bind& part, const Scope& scope) {
    return extend(std::move(all), part.variable, part.expression, scope);
}

Relation Translator::add(Relation all, const Values& part, const Scope& /*scope*/) {
    Relation values;
    DLOG_ASSERT(std::ranges::all_of(
        part.rows, [&](const auto& row) { return row.size() == part.variables.size(); }));
    for (std::size_t i = 0; i < part.variables.size(); ++i) {
        const bool may_be_unbound =
            std::ranges::any_of(part.rows, [&](const auto& row) { return !row[i]; });
        values.columns.push_back({part.variables[i], may_be_unbound});
    }
    if (part.variables.empty()) {
        values.sql = "SELECT 1 AS one FROM range(" + std::to_string(part.rows.size()) + ")";
        return join(std::move(all), std::move(values));
    }
    using Row = std::vector<std::optional<std::string>>;
    const auto row_sql = [](const Row& row) {
        const auto term_sql = [](const std::optional<std::string>& term) {
            return term ? quoted(*term) : "NULL::VARCHAR";
        };
        return "(" + joined(row, ", ", term_sql) + ")";
    };
    // SQL's VALUES needs at least one row.
    const bool is_empty = part.rows.empty();
    values.sql =
        "SELECT * FROM (VALUES " +
        (is_empty ? row_sql(Row(part.variables.size())) : joined(part.rows, ", ", row_sql)) +
        ") t(" + joined(part.variables, ", ", column_name) + ")";
    if (is_empty) values.sql += " WHERE false";
    return join(std::move(all), std::move(values));
}

Relation Translator::add(Relation all, const Union& part, const Scope& scope) {
    std::vector<Relation> branches;
    std::vector<Column> columns;
    for (const auto& each : part.groups) {
        branches.push_back(group(*each, scope));
        for (const Column& column : branches.back().columns) {
            const bool is_known =
                std::ranges::count(columns, column.variable, &Column::variable) > 0;
            if (!is_known && is_shown(column.variable, scope)) columns.push_back(column);
        }
    }
    Relation result{.sql = {}, .columns = columns};
    for (const Relation& branch : branches) {
        std::string list;
        for (Column& column : result.columns) {
            const std::string name = column_name(column.variable);
            const Column* const own = branch.find(column.variable);
            column.may_be_unbound = column.may_be_unbound || own == nullptr || own->may_be_unbound;
            list +=
                (list.empty() ? "" : ", ") + (own == nullptr ? "NULL::VARCHAR AS " + name : name);
        }
        result.sql += result.sql.empty() ? "SELECT " : " UNION ALL SELECT ";
        result.sql += (list.empty() ? "1 AS one" : list) + " FROM (" + branch.sql + ")";
    }
    return join(std::move(all), std::move(result));
}

bool Translator::is_shown(int variable, const Scope& scope) const {
    const auto index = static_cast<std::size_t>(variable);
    return (index < names_.size() && !names_[index].empty()) || variable == scope.graph.variable ||
           (scope.start != nullptr && scope.start->find(variable) != nullptr);
}

Relation Translator::add(Relation all, const GraphPart& part, const Scope& scope) {
    if (!part.graph.is_variable()) {
        const Scope inside{.graph = part.graph, .start = scope.start};
        Relation inner = group(*part.group, inside);
        // An empty pattern has a solution only if the graph exists.
        if (inner.is_unit) {
            inner.is_unit = false;
            inner.sql = "SELECT 1 AS one FROM (" + triples_where(inside, {}) + " LIMIT 1)";
        }
        return join(std::move(all), std::move(inner));
    }
    // The pattern may also use the graph variable elsewhere, so bind the graph name to a new
    // variable.
    const int graph = new_variable();
    Relation inner = group(*part.group, {.graph = {.variable = graph}, .start = scope.start});
    // Every solution inside GRAPH binds the graph name.
    DLOG_ASSERT(is_too_large() || inner.is_certain(graph), graph);
    const std::string name = column_name(part.graph.variable);
    const Column* const own = inner.find(part.graph.variable);
    Relation result;
    std::string list = column_name(graph) + " AS " + name;
    result.columns.push_back({.variable = part.graph.variable});
    for (const Column& column : inner.columns) {
        if (column.variable == graph || column.variable == part.graph.variable) continue;
        list += ", " + column_name(column.variable);
        result.columns.push_back(column);
    }
    result.sql = "SELECT " + list + " FROM (" + inner.sql + ")";
    if (own != nullptr) {
        result.sql += " r WHERE r." + name + " = r." + column_name(graph);
        if (own->may_be_unbound) result.sql += " OR r." + name + " IS NULL";
    }
    return join(std::move(all), std::move(result));
}

Relation Translator::add(Relation all, const OptionalPart& part, const Scope& scope) {
    is_open_ = true;
    Relation right = group(*part.group, scope, false);
    // The group's filters are the join condition, so the left side's variables are in scope
    // (§18.2.2.6).
    const auto& filters = part.group->filters;
    const bool is_plain = std::ranges::all_of(
        filters, [&](const Expression& each) { return are_certain(right, each); });
    const bool is_equal = std::ranges::all_of(all.columns, [&](const Column& column) {
        return right.find(column.variable) == nullptr ||
               (!column.may_be_unbound && right.is_certain(column.variable));
    });
    if (is_plain && is_equal) {
        right = filter(std::move(right), filters, scope);
        Joined joined = joined_columns(all, right, true);
        return {.sql = "SELECT " + joined.list + " FROM (" + all.sql + ") l LEFT JOIN (" +
                       right.sql + ") r ON " + compatibility(all, right),
                .columns = std::move(joined.columns)};
    }
    // Otherwise, compute the matching pairs first, then add the left rows that have no match.
    Rows rows(std::move(all), new_variable());
    const Relation matches = filter(join(rows.numbered(), std::move(right)), filters, scope);
    Joined joined = joined_columns(rows.relation(), matches, true);
    std::erase_if(joined.columns,
                  [&](const Column& column) { return column.variable == rows.number(); });
    const std::string number = column_name(rows.number());
    return {.sql = rows.select(joined.list, " LEFT JOIN (" + matches.sql + ") r ON l." + number +
                                                " = r." + number),
            .columns = std::move(joined.columns)};
}

Relation Translator::add(Relation all, const Minus& part, const Scope& scope) {
    is_open_ = true;
    const Relation right = group(*part.group, {.graph = scope.graph});
    std::string shared;
    bool is_certain = true;
    for (const Column& column : all.columns) {
        const Column* const other = right.find(column.variable);
        if (other == nullptr || column.variable == scope.graph.variable) continue;
        const std::string name = column_name(column.variable);
        shared += (shared.empty() ? "l." : " OR l.") + name + " = r." + name;
        is_certain = is_certain && !column.may_be_unbound && !other->may_be_unbound;
    }
    // MINUS removes nothing if the two sides share no variable (§8.3.3).
    if (shared.empty()) return all;
    const Rows rows(all, kNoVariable);
    const std::string condition = compatibility(all, right);
    all.sql = rows.select(rows.columns(),
                          is_certain ? " ANTI JOIN (" + right.sql + ") r ON " + condition
                                     : " WHERE NOT EXISTS (SELECT 1 FROM (" + right.sql +
                                           ") r WHERE " + condition + " AND (" + shared + "))");
    return all;
}

// ---- Operators

Relation Translator::join(Relation l, Relation r) {
    if (l.is_unit) return r;
    if (r.is_unit) return l;
    Joined columns = joined_columns(l, r, false);
    Relation joined{.sql = "SELECT " + columns.list + " FROM (" + l.sql + ") l JOIN (" + r.sql +
                           ") r ON " + compatibility(l, r),
                    .columns = std::move(columns.columns)};
    int loose = kNoVariable;
    for (const Column& column : l.columns) {
        const Column* const other = r.find(column.variable);
        if (other == nullptr) continue;
        if (!column.may_be_unbound && !other->may_be_unbound) return joined;
        loose = column.variable;
    }
    return loose == kNoVariable ? joined : join_loosely(l, r, loose, std::move(joined));
}

/// The condition `a = b OR a IS NULL` forces DuckDB into a nested loop join. Rows where the
/// variable is unbound are few, so they are joined separately.
Relation Translator::join_loosely(const Relation& l, const Relation& r, int variable,
                                  Relation joined) {
    const std::string left = "rows" + std::to_string(new_variable());
    const std::string right = "rows" + std::to_string(new_variable());
    const std::string name = column_name(variable);
    const std::string list = joined_columns(l, r, false).list;
    const auto others = [&](const Relation& from) {
        Relation rest = from;
        std::erase_if(rest.columns, [&](const Column& each) { return each.variable == variable; });
        return rest;
    };
    const std::string condition = compatibility(others(l), others(r));
    const auto part = [&](const std::string& on, const std::string& where) {
        return "SELECT " + list + " FROM " + left + " l JOIN " + right + " r ON " + on + condition +
               (where.empty() ? "" : " WHERE " + where);
    };
    joined.sql = "WITH " + left + " AS MATERIALIZED (" + l.sql + "), " + right +
                 " AS MATERIALIZED (" + r.sql + ") " +
                 part("l." + name + " = r." + name + " AND ", {});
    if (!l.is_certain(variable)) joined.sql += " UNION ALL " + part({}, "l." + name + " IS NULL");
    if (!r.is_certain(variable)) {
        joined.sql +=
            " UNION ALL " + part({}, "r." + name + " IS NULL AND l." + name + " IS NOT NULL");
    }
    return joined;
}

Relation Translator::filter(Relation from, const std::vector<Expression>& conditions,
                            const Scope& scope) {
    if (conditions.empty()) return from;
    Rows rows(std::move(from), new_variable());
    std::string where;
    for (const Expression& each : conditions) {
        where += (where.empty() ? " WHERE " : " AND ") + condition(each, rows, scope, true);
    }
    return {.sql = rows.select(rows.columns(), where), .columns = rows.relation().columns};
}

Relation Translator::extend(Relation from, int variable, const Expression& expression,
                            const Scope& scope) {
    const bool needs_solution = any_expression(expression, [](const Expression& each) {
        return each.op == Operator::kCall && each.function == Function::kBnode &&
               !each.arguments.empty();
    });
    if (needs_solution && (solution_ == kNoVariable || from.find(solution_) == nullptr)) {
        solution_ = new_variable();
        const Rows rows(from, kNoVariable);
        from.sql = rows.select(rows.columns() + ", '\"' || uuid()::VARCHAR || '\"' AS " +
                               column_name(solution_));
        from.columns.push_back({.variable = solution_});
        from.is_unit = false;
    }
    Rows rows(std::move(from), new_variable());
    const std::string sql = value(expression, rows, scope) + " AS " + column_name(variable);
    Relation result{.sql = rows.select(rows.columns() + ", " + sql),
                    .columns = rows.relation().columns};
    const bool is_certain =
        expression.op == Operator::kTerm ||
        (expression.op == Operator::kVariable && rows.relation().is_certain(expression.variable));
    result.columns.push_back({.variable = variable, .may_be_unbound = !is_certain});
    return result;
}

}  // namespace dlog::sparql
