#include "session/group_by.h"

#include <algorithm>
#include <utility>

#include <duckdb/parser/expression/columnref_expression.hpp>
#include <duckdb/parser/expression/function_expression.hpp>

#include "pgcatalog/engine/session_catalog.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::ExpressionClass;
using duckdb::ParsedExpression;

bool has_class(const ParsedExpression& expression, ExpressionClass wanted) {
    return has_part(expression,
                    [&](const auto& part) { return part.GetExpressionClass() == wanted; });
}

bool has_aggregate(ClientContext& context, const ParsedExpression& expression) {
    return has_part(expression, [&](const auto& part) { return is_aggregate(context, part); });
}

/// Returns the output column that a GROUP BY name refers to by alias, or null. A FROM column takes
/// precedence over an alias. If FROM had such a column, the output would use only grouped columns.
const ParsedExpression* find_by_alias(ClientContext& context, const duckdb::SelectNode& select,
                                      const duckdb::ColumnRefExpression& name) {
    if (name.IsQualified()) return nullptr;
    const auto is_ungrouped = [&](const ParsedExpression& part) {
        return part.GetExpressionClass() == ExpressionClass::COLUMN_REF &&
               std::ranges::none_of(select.groups.group_expressions,
                                    [&](const auto& group) { return is_same_value(*group, part); });
    };
    for (const ExpressionTree& output : select.select_list)
        if (duckdb::StringUtil::CIEquals(output->GetAlias(), name.GetColumnName()) &&
            !has_aggregate(context, *output) && has_part(*output, is_ungrouped))
            return output.get();
    return nullptr;
}

ExpressionTree spelt_out(ClientContext& context, const duckdb::SelectNode& select,
                         const ParsedExpression& group) {
    const ParsedExpression* output = nullptr;
    if (group.GetExpressionClass() == ExpressionClass::COLUMN_REF)
        output = find_by_alias(context, select, group.Cast<duckdb::ColumnRefExpression>());
    if (group.GetExpressionClass() == ExpressionClass::CONSTANT) {
        const duckdb::Value& number = group.Cast<duckdb::ConstantExpression>().value;
        const bool is_place = number.type() == duckdb::LogicalType::INTEGER && !number.IsNull();
        const auto place = is_place ? number.GetValue<std::int64_t>() : 0;
        if (place >= 1 && place <= std::ssize(select.select_list))
            output = select.select_list[static_cast<std::size_t>(place - 1)].get();
    }
    if (output == nullptr) return copy_of(group);
    // A bare number would be read as an ordinal again.
    const bool is_constant = output->GetExpressionClass() == ExpressionClass::CONSTANT;
    return is_constant ? expression_of("coalesce($1)", {output}) : copy_of(*output);
}

}  // namespace

bool is_aggregate(ClientContext& context, const ParsedExpression& expression) {
    if (expression.GetExpressionClass() != ExpressionClass::FUNCTION) return false;
    const duckdb::EntryLookupInfo lookup(
        duckdb::CatalogType::SCALAR_FUNCTION_ENTRY,
        expression.Cast<duckdb::FunctionExpression>().function_name);
    bool is_one = false;
    in_transaction(context, [&] {
        const auto entry = duckdb::Catalog::GetSystemCatalog(context).GetEntry(
            context, DEFAULT_SCHEMA, lookup, duckdb::OnEntryNotFound::RETURN_NULL);
        is_one = entry && entry->type == duckdb::CatalogType::AGGREGATE_FUNCTION_ENTRY;
    });
    return is_one;
}

bool expand_groups(ClientContext& context, duckdb::SelectNode& select) {
    const bool is_all = select.aggregate_handling == duckdb::AggregateHandling::FORCE_AGGREGATES;
    if (!is_all && select.groups.grouping_sets.empty()) return true;
    const auto has_star = [](const ExpressionTree& output) {
        return has_class(*output, ExpressionClass::STAR);
    };
    if (select.groups.grouping_sets.size() > 1 || std::ranges::any_of(select.select_list, has_star))
        return false;
    ExpressionTrees groups;
    for (const ExpressionTree& group : select.groups.group_expressions)
        groups.push_back(spelt_out(context, select, *group));
    for (const ExpressionTree& output : select.select_list)
        if (is_all && has_class(*output, ExpressionClass::COLUMN_REF) &&
            !has_aggregate(context, *output))
            groups.push_back(copy_of(*output));
    if (!groups.empty()) set_groups(select, std::move(groups));
    return true;
}

std::optional<std::size_t> place_of_group(std::span<const ExpressionTree> groups,
                                          const ParsedExpression& part) {
    for (std::size_t i = 0; i < groups.size(); ++i)
        if (groups[i]->Equals(part)) return i;
    if (part.GetExpressionClass() != ExpressionClass::COLUMN_REF) return std::nullopt;
    const auto& path = part.Cast<duckdb::ColumnRefExpression>().column_names;
    const duckdb::case_insensitive_set_t names(path.begin(), path.end());
    std::optional<std::size_t> found;
    for (std::size_t i = 0; i < groups.size(); ++i) {
        if (groups[i]->GetExpressionClass() != ExpressionClass::COLUMN_REF ||
            !names.contains(groups[i]->Cast<duckdb::ColumnRefExpression>().GetColumnName()))
            continue;
        if (found || !is_same_value(*groups[i], part)) return std::nullopt;
        found = i;
    }
    return found;
}

void set_groups(duckdb::SelectNode& select, ExpressionTrees groups) {
    select.aggregate_handling = duckdb::AggregateHandling::STANDARD_HANDLING;
    select.groups.grouping_sets.assign(groups.empty() ? 0 : 1, {});
    for (duckdb::idx_t i = 0; i < groups.size(); ++i) select.groups.grouping_sets[0].insert(i);
    select.groups.group_expressions = std::move(groups);
}

}  // namespace dlog::duck
