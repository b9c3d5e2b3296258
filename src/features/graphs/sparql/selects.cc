// Translates SELECT: grouping, aggregates and solution modifiers (SPARQL §18.2.4, §18.2.5).
#include <algorithm>
#include <utility>

#include "graphs/sparql/syntax.h"
#include "graphs/sparql/term.h"
#include "graphs/sparql/translation.h"

namespace dlog::sparql {

namespace {

std::string integer_sql(const std::string& number) {
    return "'\"' || " + number + " || " +
           quoted(xsd_term("", "integer").substr(1));  // "5"^^<...integer>
}

/// A select list over the rows `l`, with NULL for variables that have no column.
struct Selection {
    std::string list;
    std::string by;  ///< without those NULLs, for GROUP BY
    std::vector<Column> columns;
};

Selection selection_of(const Relation& rows, const std::vector<int>& variables) {
    Selection selection;
    for (const int variable : variables) {
        const Column* const column = rows.find(variable);
        const std::string name = column_name(variable);
        selection.list += (selection.list.empty() ? "" : ", ") +
                          (column == nullptr ? "NULL::VARCHAR AS " + name : "l." + name);
        if (column != nullptr) selection.by += (selection.by.empty() ? "l." : ", l.") + name;
        selection.columns.push_back({variable, column == nullptr || column->may_be_unbound});
    }
    return selection;
}

}  // namespace

Expression Translator::lift(Expression expression, Aggregates& aggregates) {
    if (expression.op == Operator::kAggregate) {
        const int variable = new_variable();
        aggregates.emplace_back(variable, std::move(expression));
        return {.op = Operator::kVariable, .variable = variable};
    }
    for (Expression& argument : expression.arguments)
        argument = lift(std::move(argument), aggregates);
    return expression;
}

Relation Translator::select(const Select& select, const Scope& scope) {
    Relation all = group(*select.where, scope);
    Aggregates aggregates;
    std::vector<Expression> having;
    for (const Expression& each : select.having) having.push_back(lift(each, aggregates));
    std::vector<Projection> projections = select.projections;
    for (Projection& each : projections) {
        if (each.expression) each.expression = lift(*std::move(each.expression), aggregates);
    }
    std::vector<OrderKey> order = select.order;
    for (OrderKey& key : order) key.expression = lift(std::move(key.expression), aggregates);
    if (select.is_grouped) all = grouped(std::move(all), select, aggregates, scope);
    all = filter(std::move(all), having, scope);
    if (select.values) all = add(std::move(all), *select.values, scope);
    for (const Projection& each : projections) {
        if (each.expression) all = extend(std::move(all), each.variable, *each.expression, scope);
    }
    return arrange(std::move(all), select, order, scope);
}

Relation Translator::grouped(Relation all, const Select& select, const Aggregates& aggregates,
                             const Scope& scope) {
    std::vector<int> keys;
    for (const GroupKey& key : select.keys) {
        int variable = key.variable;
        // `GROUP BY (?x)` reuses the variable ?x.
        if (variable == kNoVariable) variable = key.expression.variable;
        if (variable == kNoVariable) variable = new_variable();
        if (variable != key.expression.variable)
            all = extend(std::move(all), variable, key.expression, scope);
        keys.push_back(variable);
    }
    std::string filter;
    if (scope.graph.is_variable()) {
        // Without grouping keys, a named graph with no solutions still forms one empty group.
        if (keys.empty()) {
            const int mark = new_variable();
            all =
                extend(std::move(all), mark, {.op = Operator::kTerm, .term = text_term("")}, scope);
            const Relation names = graph_names(scope.graph.variable);
            const std::string graph = column_name(scope.graph.variable);
            all.sql = "SELECT r.* EXCLUDE (" + graph + "), l." + graph + " FROM (" + names.sql +
                      ") l LEFT JOIN (" + all.sql + ") r ON l." + graph + " = r." + graph;
            filter = " FILTER (WHERE l." + column_name(mark) + " IS NOT NULL)";
        }
        keys.push_back(scope.graph.variable);
    }
    Rows rows(std::move(all), new_variable());
    auto [list, by, columns] = selection_of(rows.relation(), keys);
    for (const auto& [variable, expression] : aggregates) {
        list += (list.empty() ? "" : ", ") + aggregate(expression, rows, scope, filter) + " AS " +
                column_name(variable);
        columns.push_back({variable, true});
    }
    std::string rest = by.empty() ? "" : " GROUP BY " + by;
    // Keys that are never bound form a single group, but only if there is a solution.
    if (by.empty() && !keys.empty()) rest = " HAVING count(*) > 0";
    return {.sql = rows.select(list.empty() ? "1 AS one" : list, rest),
            .columns = std::move(columns)};
}

std::string Translator::aggregate(const Expression& expression, Rows& rows, const Scope& scope,
                                  const std::string& filter) {
    const std::string distinct = expression.is_distinct ? "DISTINCT " : "";
    if (expression.arguments.empty()) {
        std::string row;
        for (const Column& column : rows.relation().columns) {
            if (is_shown(column.variable, scope))
                row += (row.empty() ? "" : ", l.") + column_name(column.variable);
        }
        const bool counts_all = distinct.empty() || row.empty();
        return integer_sql((counts_all ? "count(*)" : "count(DISTINCT row(l." + row + "))") +
                           filter);
    }
    const std::string argument = value(expression.arguments[0], rows, scope);
    const std::string list = "list(" + distinct + argument + ")" + filter;
    switch (expression.aggregate) {
        case Aggregate::kCount:
            return integer_sql("count(" + distinct + argument + ")" + filter);
        case Aggregate::kSum:
            return "sparql_sum(" + list + ")";
        case Aggregate::kAvg:
            return "sparql_average(" + list + ")";
        case Aggregate::kGroupConcat:
            return "sparql_join(" + list + ", " + quoted(expression.term) + ")";
        case Aggregate::kSample:
            return "any_value(" + argument + ")" + filter;
        default:
            break;
    }
    // An error in any value makes the whole aggregate an error.
    const std::string function = expression.aggregate == Aggregate::kMin ? "arg_min(" : "arg_max(";
    return "CASE WHEN count(*)" + filter + " = count(" + argument + ")" + filter + " THEN " +
           function + argument + ", sparql_order(" + argument + "))" + filter + " END";
}

Relation Translator::arrange(Relation all, const Select& select, const std::vector<OrderKey>& order,
                             const Scope& scope) {
    std::vector<int> wanted;
    for (const Projection& each : select.projections) {
        if (std::ranges::count(wanted, each.variable) == 0) wanted.push_back(each.variable);
    }
    const int graph = scope.graph.variable;
    if (graph != kNoVariable && std::ranges::count(wanted, graph) == 0) wanted.push_back(graph);
    Rows rows(std::move(all), new_variable());
    auto [list, by, columns] = selection_of(rows.relation(), wanted);
    const bool is_grouped = select.is_distinct && !order.empty() && !by.empty();
    std::string rest = is_grouped ? " GROUP BY " + by : "";
    for (const OrderKey& key : order) {
        std::string sql = "sparql_order(" + value(key.expression, rows, scope) + ")";
        // Duplicate solutions take the position of their first occurrence.
        if (is_grouped) sql = (key.is_descending ? "max(" : "min(") + sql + ")";
        rest += &key == order.data() ? " ORDER BY " : ", ";
        rest += sql + (key.is_descending ? " DESC NULLS LAST" : " ASC NULLS FIRST");
    }
    if (select.limit) rest += " LIMIT " + std::to_string(*select.limit);
    if (select.offset > 0) rest += " OFFSET " + std::to_string(select.offset);
    if (list.empty()) list = "1 AS one";
    if (select.is_distinct && !is_grouped) list.insert(0, "DISTINCT ");
    return {.sql = rows.select(list, rest), .columns = std::move(columns)};
}

}  // namespace dlog::sparql
