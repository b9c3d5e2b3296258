#include <algorithm>
#include <utility>

#include "base/result.h"
#include "graphs/cypher/binder/binder_state.h"

namespace dlog::cypher {

namespace {

ExpressionPtr variable(std::string name, std::uint32_t at) {
    return make_expression({.form = Form::kVariable, .at = at, .name = std::move(name)});
}

/// Whether the expression is a variable or a property of one. Other items may refer to such a
/// grouping key.
bool is_simple(const Expression& expression) {
    if (expression.form == Form::kProperty) return is_simple(*expression.parts[0]);
    return expression.form == Form::kVariable;
}

bool contains(const Expression& expression, const Expression& wanted) {
    return is_same(expression, wanted) ||
           std::ranges::any_of(expression.parts, [&](const ExpressionPtr& part) {
               return part != nullptr && contains(*part, wanted);
           });
}

/// Returns the expression with `change` applied to each non-null subexpression.
template <class Change>
Result<ExpressionPtr> with_parts(const ExpressionPtr& expression, const Change& change) {
    Expression changed = *expression;
    bool is_changed = false;
    for (ExpressionPtr& part : changed.parts) {
        if (!part) continue;
        DLOG_TRY_ASSIGN(ExpressionPtr other, change(part));
        is_changed = is_changed || other != part;
        part = std::move(other);
    }
    if (!is_changed) return expression;
    return make_expression(std::move(changed));
}

}  // namespace

Result<void> Binder::name_items(Projection& projection, std::uint32_t at,
                                const Variables& variables) {
    std::vector<Item> items;
    if (projection.has_all)
        for (const auto& [name, type] : variables)
            if (is_named(name))
                items.push_back(
                    {.at = at, .value = variable(name, at), .name = name, .has_alias = true});
    std::ranges::move(projection.items, std::back_inserter(items));
    projection.items = std::move(items);
    if (projection.items.empty() && projection.is_return)
        return fail(Reason::kNoVariablesInScope, at, "RETURN * has no variables to return");
    if (projection.items.size() > kColumnsMax)
        return fail(Reason::kLimitExceeded, at,
                    "WITH and RETURN allow at most " + std::to_string(kColumnsMax) + " columns");
    Named names;
    for (const Item& item : projection.items) {
        if (!names.insert(item.name).second)
            return fail(Reason::kColumnNameConflict, item.at, "duplicate column name " + item.name);
    }
    return {};
}

Result<void> Binder::bind_projection(Projection& projection, std::uint32_t at,
                                     Variables& variables) {
    DLOG_TRY(name_items(projection, at, variables));
    Variables after;
    for (Item& item : projection.items) {
        DLOG_TRY_ASSIGN(item.type,
                        bind(item.value, {.variables = variables, .takes_aggregates = true}));
        after.emplace(item.name, item.type);
        projection.is_grouped = projection.is_grouped || has_aggregate(*item.value);
    }
    const std::vector<Item> written = projection.items;
    if (projection.is_grouped) DLOG_TRY(group(projection));
    projection.sorts_by_input = !projection.is_grouped && !projection.is_distinct;
    DLOG_TRY(bind_order(projection, written, variables, after));
    DLOG_TRY(check_count(projection.skip));
    DLOG_TRY(check_count(projection.limit));
    if (projection.where) {
        Variables seen = after;
        if (projection.sorts_by_input) seen.insert(variables.begin(), variables.end());
        DLOG_TRY_ASSIGN(projection.where, over_items(projection.where, written, false));
        DLOG_TRY(bind_condition(projection.where, seen));
    }
    for (const Item& item : projection.items)
        if (!item.has_alias && !projection.is_return)
            return fail(Reason::kNoExpressionAlias, item.at,
                        "an expression in WITH needs an alias: " + item.name + " AS name");
    variables = std::move(after);
    return {};
}

/// Items without aggregates become the grouping keys. The other items are rewritten in terms of
/// those keys and the aggregates.
Result<void> Binder::group(Projection& projection) {
    for (Item& item : projection.items) {
        if (has_aggregate(*item.value)) continue;
        std::string name = " g" + std::to_string(projection.groups.size());
        projection.groups.push_back(
            {.at = item.at, .value = item.value, .name = name, .type = item.type});
        item.value = variable(std::move(name), item.at);
    }
    for (Item& item : projection.items) {
        if (!has_aggregate(*item.value)) continue;
        Named local;
        DLOG_TRY_ASSIGN(item.value, over_groups(item.value, projection, local));
    }
    return {};
}

Result<ExpressionPtr> Binder::over_groups(const ExpressionPtr& expression, Projection& projection,
                                          Named& local) {
    const Expression& old = *expression;
    if (is_simple(old))
        for (const Item& key : projection.groups)
            if (is_same(*key.value, old)) return variable(key.name, old.at);
    const bool is_call =
        old.form == Form::kCountAll || (old.form == Form::kCall && is_aggregate(old.name));
    if (is_call) {
        for (const Item& known : projection.aggregates)
            if (is_same(*known.value, old)) return variable(known.name, old.at);
        if (projection.aggregates.size() == kColumnsMax)
            return fail(Reason::kLimitExceeded, old.at,
                        "WITH and RETURN allow at most " + std::to_string(kColumnsMax) +
                            " distinct aggregates");
        std::string name = " a" + std::to_string(projection.aggregates.size());
        projection.aggregates.push_back({.at = old.at, .value = expression, .name = name});
        return variable(std::move(name), old.at);
    }
    if (old.form == Form::kVariable && !local.contains(old.name))
        return fail(
            Reason::kAmbiguousAggregationExpression, old.at,
            "variable " + old.name +
                " is not a grouping key; return it as a separate column, or compute it in WITH");
    if (old.subquery)
        return fail(Reason::kAmbiguousAggregationExpression, old.at,
                    "a pattern cannot be combined with an aggregate; compute it in WITH");
    std::vector<std::string> own;
    if (first_scoped_part(old) < old.parts.size())
        for (const std::string& name : old.names)
            if (local.insert(name).second) own.push_back(name);
    auto changed = with_parts(expression, [&](const ExpressionPtr& part) {
        return over_groups(part, projection, local);
    });
    for (const std::string& name : own) local.erase(name);
    return changed;
}

/// Replaces each subexpression that equals a projection item with that item's name.
Result<ExpressionPtr> Binder::over_items(const ExpressionPtr& expression,
                                         const std::vector<Item>& written, bool only_simple) const {
    for (const Item& item : written) {
        if (item.value->form == Form::kLiteral || !is_same(*item.value, *expression)) continue;
        if (!only_simple || is_simple(*item.value) || has_aggregate(*item.value))
            return variable(item.name, expression->at);
    }
    return with_parts(expression, [&](const ExpressionPtr& part) {
        return over_items(part, written, only_simple);
    });
}

Result<void> Binder::bind_order(Projection& projection, const std::vector<Item>& written,
                                const Variables& before, const Variables& after) {
    Variables seen = after;
    if (projection.sorts_by_input) seen.insert(before.begin(), before.end());
    for (SortKey& key : projection.order) {
        const bool has_aggregates = has_aggregate(*key.value);
        if (has_aggregates && !projection.is_grouped)
            return fail(Reason::kInvalidAggregation, key.value->at,
                        "ORDER BY can use an aggregate only if the projection does");
        DLOG_TRY_ASSIGN(key.value, over_items(key.value, written, has_aggregates));
        const auto type = bind(key.value, {.variables = seen, .takes_aggregates = has_aggregates});
        if (!type && has_aggregates && type.error().reason == Reason::kUndefinedVariable)
            // The sort key repeats a column's expression where only the column's name is allowed.
            for (const Item& item : written)
                if (!has_aggregate(*item.value) && contains(*key.value, *item.value))
                    return fail(Reason::kAmbiguousAggregationExpression, key.value->at,
                                "ORDER BY with an aggregate must refer to columns by name");
        if (!type) return std::unexpected(type.error());
        if (has_aggregate(*key.value))
            return fail(Reason::kInvalidAggregation, key.value->at,
                        "an aggregate in ORDER BY must also appear in WITH or RETURN");
    }
    return {};
}

Result<void> Binder::check_count(const ExpressionPtr& expression) const {
    if (!expression) return {};
    Binder alone(environment_);
    ExpressionPtr copy = expression;
    const Variables none;
    const auto type = alone.bind(copy, {.variables = none});
    if (!type && type.error().reason == Reason::kUndefinedVariable)
        return fail(Reason::kNonConstantExpression, expression->at,
                    "SKIP and LIMIT cannot refer to variables");
    if (!type) return std::unexpected(type.error());
    if (alone.is_constant_) DLOG_TRY(row_count(*expression, environment_));
    return {};
}

}  // namespace dlog::cypher
