#include "graphs/cypher/translator/translator.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/assert.h"
#include "base/joined.h"
#include "base/quotes.h"
#include "base/result.h"
#include "graphs/cypher/binder/binder.h"
#include "graphs/cypher/functions.h"
#include "graphs/cypher/json.h"
#include "graphs/cypher/translator/translator_state.h"

namespace dlog::cypher {

namespace {

bool uses_end_nodes(const Query& query);

/// Whether an expression calls startNode() or endNode().
bool uses_end_nodes(const Expression& expression) {
    if (expression.form == Form::kCall &&
        (expression.name == "startnode" || expression.name == "endnode"))
        return true;
    if (expression.subquery && uses_end_nodes(*expression.subquery)) return true;
    return std::ranges::any_of(expression.parts, [](const ExpressionPtr& part) {
        return part != nullptr && uses_end_nodes(*part);
    });
}

bool uses_end_nodes(const Query& query) {
    return std::ranges::any_of(expressions_of(query), [](const Expression* expression) {
        return uses_end_nodes(*expression);
    });
}

/// Converts a JSON-encoded value to a native SQL type, if its type is known.
std::string typed(const std::string& text, Type type) {
    const auto call = [&](const char* function) {
        return std::string(function) + '(' + text + ')';
    };
    switch (type) {
        case Type::kInteger:
            return "CAST(" + text + " AS BIGINT)";
        case Type::kBoolean:
            return "CAST(" + text + " AS BOOLEAN)";
        case Type::kFloat:
            return call(kNumberFunction);
        case Type::kDate:
            return "CAST(" + call(kTextFunction) + " AS DATE)";
        case Type::kString:
        case Type::kTemporal:
        case Type::kDuration:
            return call(kTextFunction);
        default:
            return call(kShowFunction);
    }
}

/// Removes duplicate rows by Cypher equality. SQL's UNION would keep both 1 and 1.0, since their
/// JSON differs.
std::string without_duplicates(const std::string& selects, std::size_t column_count) {
    std::string keys;
    for (std::size_t i = 1; i <= column_count; ++i)
        keys += (i == 1 ? "" : ", ") + std::string(kKeyFunction) + "(to_json(#" +
                std::to_string(i) + ")::VARCHAR)";
    return "SELECT DISTINCT ON (" + keys + ") * FROM (" + selects + ')';
}

}  // namespace

std::string property_text(const std::string& properties, std::string_view name) {
    return std::string(kPropertyFunction) + '(' + properties + ", " +
           sql_string(stored_name(name)) + ')';
}

Result<std::string> translate(const Query& query, const GraphSql& graph,
                              const Environment& environment) {
    Translator translator(graph, environment, uses_end_nodes(query));
    std::string selects;
    for (const Part& part : query.parts) {
        translator.begin_part();
        DLOG_TRY(translator.add(part, part.size()));
        if (!selects.empty()) selects += " UNION ALL ";
        selects +=
            '(' + translator.select(query.columns, std::get<Projection>(part.back().what)) + ')';
    }
    if (query.parts.size() > 1 && !query.keeps_duplicates)
        selects = without_duplicates(selects, query.columns.size());
    return translator.definitions() + selects;
}

Result<RowsBefore> translate_before(const Part& part, std::size_t end, const GraphSql& graph,
                                    const Environment& environment) {
    Translator translator(graph, environment, true);
    translator.begin_part();
    DLOG_TRY(translator.add(part, end));
    RowsBefore rows = translator.rows();
    rows.sql = translator.definitions() + rows.sql;
    return rows;
}

GraphSql stored_graph(const std::string& table) {
    // Nodes and relationships share one table. Only relationships have a "from" value.
    return {.nodes = "SELECT id, labels, props::VARCHAR AS props FROM " + table +
                     " WHERE \"from\" IS NULL",
            .edges = "SELECT id, type, \"from\" AS a, \"to\" AS b, props::VARCHAR AS props FROM " +
                     table + " WHERE \"from\" IS NOT NULL"};
}

Translator::Translator(GraphSql graph, const Environment& environment, bool needs_ends)
    : graph_(std::move(graph)), environment_(environment), needs_ends_(needs_ends) {}

void Translator::begin_part() {
    variables_.clear();
    order_.clear();
    is_narrow_ = false;
    step("SELECT 1 AS one");
}

std::string Translator::definitions() const {
    return definitions_ + ' ';
}

void Translator::define(const std::string& name, const std::string& sql, bool is_materialized) {
    definitions_ += (definitions_.empty() ? "WITH RECURSIVE " : ", ") + name +
                    (is_materialized ? " AS MATERIALIZED (" : " AS (") + sql + ')';
}

void Translator::step(const std::string& sql, bool is_materialized) {
    std::string name = next_name('s');
    define(name, sql, is_materialized);
    rows_ = std::move(name);
}

std::string Translator::number_rows() {
    std::string column = next_name('i');
    // Materialize the rows, since a second evaluation could number them differently.
    step("SELECT *, row_number() OVER () AS " + column + " FROM " + rows_, true);
    return column;
}

RowsBefore Translator::rows() const {
    RowsBefore rows;
    rows.sql = "SELECT 1";
    for (const auto& [name, variable] : variables_) {
        if (!is_named(name)) continue;
        rows.sql += ", " + text_of(variable);
        rows.names.push_back(name);
    }
    rows.sql += " FROM " + rows_ + (order_.empty() ? "" : " ORDER BY " + order_);
    return rows;
}

std::string Translator::select(const std::vector<Column>& columns, const Projection& last) const {
    DLOG_ASSERT(columns.size() == last.items.size(), columns.size(), last.items.size());
    std::string sql = "SELECT ";
    for (std::size_t i = 0; i < columns.size(); ++i) {
        const auto known = variables_.find(last.items[i].name);
        DLOG_ASSERT(known != variables_.end(), last.items[i].name);
        const Variable& variable = known->second;
        sql += (i == 0 ? "" : ", ") + typed(text_of(variable), columns[i].type) + " AS " +
               in_quotes(columns[i].name, '"');
    }
    return sql + " FROM " + rows_ + (order_.empty() ? "" : " ORDER BY " + order_);
}

Result<void> Translator::add(const Part& part, std::size_t end) {
    for (std::size_t i = 0; i < end; ++i) DLOG_TRY(add(part[i]));
    return {};
}

Result<void> Translator::add(const Clause& clause) {
    if (const auto* const match = std::get_if<Match>(&clause.what))
        return match->is_optional ? add_optional(*match) : add_match(*match);
    if (const auto* const unwind = std::get_if<Unwind>(&clause.what)) return add_unwind(*unwind);
    if (const auto* const projection = std::get_if<Projection>(&clause.what))
        return add_projection(*projection);
    if (!clause.is_writing())
        return fail(Reason::kUnsupported, clause.at,
                    "cypher() in FROM does not support CALL {}; use CALL cypher(...)");
    return fail(Reason::kUnsupported, clause.at,
                "a query that modifies the graph must be run with CALL cypher(...)");
}

Result<void> Translator::add_optional(const Match& match) {
    const std::string number = number_rows();
    const std::string before = rows_;
    const Variables known = variables_;
    const std::string order = order_;
    DLOG_TRY(add_match(match));
    // Rows without a match are kept, with null for the variables that the MATCH adds.
    std::string columns;
    for (const auto& [name, added] : variables_) {
        if (known.contains(name)) continue;
        Variable::each_part(added, [&](const std::string& column, const char* /*suffix*/) {
            columns += ", m." + column;
        });
    }
    step("SELECT c.*" + columns + " FROM " + before + " c LEFT JOIN " + rows_ + " m ON m." +
         number + " = c." + number);
    // For a node that came from a list, MATCH adds new columns, which are null in unmatched rows.
    // Restore the variable's original columns.
    for (const auto& [name, variable] : known) variables_[name] = variable;
    order_ = order;
    return {};
}

Result<void> Translator::add_unwind(const Unwind& unwind) {
    DLOG_TRY_ASSIGN(const ExpressionPtr list, lift(unwind.list));
    DLOG_TRY_ASSIGN(const std::string value, value_of(*list));
    const std::string column = next_name('v');
    step("SELECT *, unnest(" + std::string(kElementsFunction) + '(' + value + ")) AS " + column +
         " FROM " + rows_);
    variables_[unwind.variable] = {.value = column};
    return {};
}

Result<std::string> Translator::aggregate_of(const Expression& call) {
    if (call.form == Form::kCountAll) return "CAST(count(*) AS VARCHAR)";
    const Expression& of = *call.parts[0];
    const std::string distinct = call.is_distinct ? "DISTINCT " : "";
    const Variable* const known = variable_of(of);
    const bool is_element = known != nullptr && known->shape != Variable::Shape::kValue;
    if (call.name == "count" && is_element)
        return "CAST(count(" + distinct + known->value + ") AS VARCHAR)";
    DLOG_TRY_ASSIGN(const std::string value, value_of(of));
    if (call.name == "count" && !call.is_distinct) return "CAST(count(" + value + ") AS VARCHAR)";
    const std::string key = key_of({.value = value});
    if (call.name == "min" || call.name == "max")
        return "arg_" + call.name + '(' + value + ", " + key + ") FILTER (WHERE " + value +
               " IS NOT NULL)";
    std::string argument = "NULL";
    if (call.parts.size() > 1) {
        DLOG_TRY_ASSIGN(argument, value_of(*call.parts[1]));
        argument = "any_value(" + argument + ')';
    }
    return std::string(kAggregateFunction) + '(' + sql_string(call.name) + ", " +
           (call.is_distinct ? "true" : "false") + ", list(" + value +
           (order_.empty() ? "" : " ORDER BY " + order_) + "), " + argument + ')';
}

/// Produces one row per group. Nodes and relationships are grouped by id.
Result<void> Translator::add_groups(const Projection& projection) {
    // Compute the keys as columns first, since GROUP BY would read a bare constant as a column
    // position.
    std::vector<Variable> found;
    std::string computed;
    for (const Item& item : projection.groups) {
        if (const Variable* const known = variable_of(*item.value)) {
            found.push_back(*known);
            continue;
        }
        DLOG_TRY_ASSIGN(const std::string sql, value_of(*item.value));
        found.push_back({.value = next_name('v')});
        computed += ", " + sql + " AS " + found.back().value;
    }
    if (!computed.empty()) step("SELECT *" + computed + " FROM " + rows_);
    std::string columns;
    std::string keys;
    Variables grouped;
    for (std::size_t i = 0; i < found.size(); ++i) {
        Variable& key = found[i];
        keys += (keys.empty() ? " GROUP BY " : ", ") + key_of(key);
        const std::string column = next_name('v');
        Variable::each_part(key, [&](std::string& part, const char* suffix) {
            columns += ", any_value(" + part + ") AS " + column + suffix;
            part = column + suffix;
        });
        grouped[projection.groups[i].name] = std::move(key);
    }
    for (const Item& item : projection.aggregates) {
        DLOG_TRY_ASSIGN(const std::string sql, aggregate_of(*item.value));
        const std::string column = next_name('v');
        columns += ", " + sql + " AS " + column;
        grouped[item.name] = {.value = column};
    }
    step("SELECT 1 AS one" + columns + " FROM " + rows_ + keys);
    variables_ = std::move(grouped);
    order_.clear();
    return {};
}

Result<void> Translator::add_items(const Projection& projection) {
    Variables items;
    std::string columns;
    // The columns and keys for DISTINCT.
    std::set<std::string> own;
    std::string keys;
    for (const Item& item : projection.items) {
        if (const Variable* const known = variable_of(*item.value)) {
            items[item.name] = *known;
        } else {
            DLOG_TRY_ASSIGN(const std::string sql, value_of(*item.value));
            const std::string column = next_name('v');
            columns += ", " + sql + " AS " + column;
            items[item.name] = {.value = column};
        }
        keys += (keys.empty() ? "" : ", ") + key_of(items[item.name]);
        Variable::each_part(items[item.name], [&](const std::string& column,
                                                  const char* /*suffix*/) { own.insert(column); });
    }
    if (!columns.empty()) step("SELECT *" + columns + " FROM " + rows_);
    if (projection.is_distinct) {
        step("SELECT DISTINCT ON (" + keys + ") " + joined(own) + " FROM " + rows_);
        order_.clear();
    }
    // Without grouping, the input variables stay in scope for ORDER BY and WHERE.
    if (projection.sorts_by_input) items.insert(variables_.begin(), variables_.end());
    variables_ = std::move(items);
    return {};
}

/// Returns SQL for a SKIP or LIMIT count. A query without parameters is only being described, so a
/// missing one counts as 0.
Result<std::string> Translator::count_of(const Expression& expression) const {
    const auto count = row_count(expression, environment_);
    const bool is_unknown = !count && environment_.parameters == nullptr &&
                            count.error().reason == Reason::kMissingParameter;
    if (!count && !is_unknown) return std::unexpected(count.error());
    return std::to_string(count.value_or(0));
}

Result<void> Translator::add_order(const Projection& projection) {
    std::string keys;
    for (const SortKey& key : projection.order) {
        DLOG_TRY_ASSIGN(const std::string value, value_of(*key.value));
        keys += (keys.empty() ? "" : ", ") + key_of({.value = value}) +
                (key.is_descending ? " DESC" : " ASC");
    }
    if (keys.empty() && !projection.skip && !projection.limit) return {};
    if (keys.empty()) keys = order_;
    std::string range;
    if (projection.limit) {
        DLOG_TRY_ASSIGN(const std::string limit, count_of(*projection.limit));
        range += " LIMIT " + limit;
    }
    if (projection.skip) {
        DLOG_TRY_ASSIGN(const std::string skip, count_of(*projection.skip));
        range += " OFFSET " + skip;
    }
    const std::string sorted =
        "SELECT * FROM " + rows_ + (keys.empty() ? "" : " ORDER BY " + keys) + range;
    if (keys.empty()) {
        step(sorted);
        return {};
    }
    const std::string column = next_name('o');
    step("SELECT *, row_number() OVER () AS " + column + " FROM (" + sorted + ')');
    order_ = column + " ASC";
    return {};
}

Result<void> Translator::add_projection(Projection projection) {
    for (auto* const items :
         {projection.is_grouped ? &projection.groups : &projection.items, &projection.aggregates})
        for (Item& item : *items) {
            DLOG_TRY_ASSIGN(item.value, lift(item.value));
        }
    if (projection.is_grouped) DLOG_TRY(add_groups(projection));
    DLOG_TRY(add_items(projection));
    for (SortKey& key : projection.order) {
        DLOG_TRY_ASSIGN(key.value, lift(key.value));
    }
    DLOG_TRY(add_order(projection));
    if (projection.where) {
        DLOG_TRY_ASSIGN(const ExpressionPtr where, lift(projection.where));
        DLOG_TRY_ASSIGN(const std::string condition, condition_of(*where));
        step("SELECT * FROM " + rows_ + " WHERE " + condition);
    }
    std::erase_if(variables_, [&](const auto& known) {
        return std::ranges::none_of(projection.items,
                                    [&](const Item& item) { return item.name == known.first; });
    });
    return {};
}

}  // namespace dlog::cypher
