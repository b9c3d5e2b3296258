#include "operators/assigned_values.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include <duckdb/planner/expression/bound_cast_expression.hpp>
#include <duckdb/planner/operator/logical_create_index.hpp>
#include <duckdb/planner/operator/logical_merge_into.hpp>
#include <duckdb/planner/operator/logical_projection.hpp>
#include <duckdb/planner/operator/logical_update.hpp>

#include "builtins/engine/builtin.h"
#include "ddl/column_types.h"
#include "duck/errors.h"
#include "duck/types/jsonb_type.h"
#include "tables/char_padding.h"
#include "tables/column_origins.h"

namespace dlog::duck {
namespace {

using duckdb::ColumnDefinition;
using duckdb::idx_t;
using ColumnPlaces = duckdb::physical_index_vector_t<idx_t>;

std::optional<duckdb::ColumnBinding> binding_in(const duckdb::Expression& expression) {
    if (expression.GetExpressionClass() != duckdb::ExpressionClass::BOUND_COLUMN_REF) return {};
    return expression.Cast<duckdb::BoundColumnRefExpression>().binding;
}

/// Returns nothing if the INSERT omits the column.
std::optional<idx_t> inserted_place(const ColumnPlaces& places, const ColumnDefinition& column) {
    const idx_t place = places.empty() ? column.Physical().index : places[column.Physical()];
    return place == duckdb::DConstants::INVALID_INDEX ? std::nullopt : std::optional(place);
}

class AssignmentFitter {
  public:
    AssignmentFitter(duckdb::Binder& binder, duckdb::LogicalOperator& write)
        : binder_(binder), table_(*write_target(write)), origins_(write) {}

    void fit_insert(duckdb::LogicalInsert& insert) {
        fit_defaults(insert.bound_defaults);
        if (insert.children.empty()) return;
        auto& rows = insert.children[0];
        rows->ResolveOperatorTypes();
        duckdb::vector<BoundPtr> values;
        for (const duckdb::ColumnBinding binding : rows->GetColumnBindings())
            values.push_back(duckdb::make_uniq<duckdb::BoundColumnRefExpression>(
                rows->types.at(values.size()), binding));
        for (const auto& column : table_.GetColumns().Physical())
            if (const auto place = inserted_place(insert.column_index_map, column))
                fit(values.at(*place), column);
        auto fitted = duckdb::make_uniq<duckdb::LogicalProjection>(binder_.GenerateTableIndex(),
                                                                   std::move(values));
        fitted->AddChild(std::move(rows));
        rows = std::move(fitted);
    }

    void fit_update(const duckdb::vector<duckdb::PhysicalIndex>& columns,
                    const duckdb::vector<BoundPtr>& values) {
        for (idx_t i = 0; i < columns.size(); ++i) {
            const ColumnDefinition& column = table_.GetColumns().GetColumn(columns[i]);
            const std::string type = declared_type_of(table_, column.Name());
            BoundPtr* const value = source_of(*values[i]);
            if (value == nullptr) continue;
            // An UPDATE of a topic also lists the columns that it does not assign.
            if (table_.IsDuckTable() ||
                (ddl::precision_of(type) && origins_.type_of(**value) != type))
                fit(*value, column);
        }
    }

    void fit_merge(duckdb::LogicalMergeInto& merge, bool is_upsert) {
        fit_defaults(merge.bound_defaults);
        for (auto& [match, actions] : merge.actions)
            for (const auto& action : actions) {
                if (action->action_type == duckdb::MergeActionType::MERGE_UPDATE)
                    fit_update(action->columns, action->expressions);
                if (action->action_type != duckdb::MergeActionType::MERGE_INSERT) continue;
                for (const auto& column : table_.GetColumns().Physical()) {
                    const auto place = inserted_place(action->column_index_map, column);
                    BoundPtr* const value =
                        place ? source_of(*action->expressions.at(*place)) : nullptr;
                    if (value != nullptr && is_upsert)
                        fit_proposed(*value, column, *merge.children[0]->children[0]);
                    else if (value != nullptr && table_.IsDuckTable())
                        fit(*value, column);
                }
            }
    }

    void fit_defaults(duckdb::vector<BoundPtr>& defaults) {
        if (!table_.IsDuckTable()) return;
        for (const auto& column : table_.GetColumns().Physical())
            fit(defaults.at(column.Physical().index), column);
    }

  private:
    void fit(BoundPtr& value, const ColumnDefinition& column) {
        const std::string type = declared_type_of(table_, column.Name());
        if (ddl::has_modifier(type)) fit_expression(binder_.context, value, type);
        if (!is_temporary_jsonb_key(column)) return;
        BoundArguments arguments;
        arguments.push_back(std::move(value));
        value = bind_function(binder_.context, builtin_name("jsonb_key"), std::move(arguments));
    }

    /// Whether this is a JSONB key column of a temporary table. Its values must be normalized,
    /// because DuckDB's indexes compare JSONB as strings.
    bool is_temporary_jsonb_key(const ColumnDefinition& column) const {
        if (!table_.IsDuckTable() || !is_jsonb(column.Type())) return false;
        const auto storage =
            const_cast<duckdb::TableCatalogEntry&>(table_).GetStorageInfo(binder_.context);
        return std::ranges::any_of(storage.index_info, [&](const duckdb::IndexInfo& index) {
            return index.is_unique && index.column_set.contains(column.Physical().index);
        });
    }

    BoundPtr* source_of(const duckdb::Expression& value) const {
        const auto binding = binding_in(value);
        return binding ? origins_.source_of(*binding) : nullptr;
    }

    /// `value` is a column of `excluded`, possibly inside a cast. The `join` that detects conflicts
    /// must compare the value as it would be stored, even if only the cast rounds it, as for
    /// NUMERIC(5,1).
    void fit_proposed(BoundPtr& value, const ColumnDefinition& column,
                      duckdb::LogicalOperator& join) {
        if (BoundPtr* const proposed = source_of(*value)) return fit(*proposed, column);
        const auto binding = binding_in(without_casts(*value));
        fit(value, column);
        if (!binding) return;
        const std::function<void(BoundPtr&)> replace = [&](BoundPtr& part) {
            if (binding_in(without_casts(*part)) != binding)
                return duckdb::ExpressionIterator::EnumerateChildren(*part, replace);
            const duckdb::LogicalType compared = part->return_type;
            part = duckdb::BoundCastExpression::AddCastToType(binder_.context, value->Copy(),
                                                              compared);
        };
        duckdb::LogicalOperatorVisitor::EnumerateExpressions(
            join, [&](BoundPtr* condition) { replace(*condition); });
    }

    duckdb::Binder& binder_;
    const duckdb::TableCatalogEntry& table_;
    ColumnOrigins origins_;
};

/// Values inserted into a temporary table before CREATE INDEX were not normalized by `jsonb_key`.
void check_new_index(const duckdb::LogicalCreateIndex& index) {
    if (index.info->constraint_type == duckdb::IndexConstraintType::NONE) return;
    for (const BoundPtr& key : index.unbound_expressions)
        if (contains_jsonb(key->return_type))
            reject("a unique index on a jsonb column cannot be added to a temporary table",
                   "Declare the column UNIQUE in CREATE TEMP TABLE.");
}

}  // namespace

void fit_assigned_values(duckdb::Binder& binder, duckdb::LogicalOperator& plan,
                         const ConflictClause& clause) {
    if (plan.type == Operator::LOGICAL_INSERT && write_target(plan)->IsDuckTable()) {
        AssignmentFitter(binder, plan).fit_insert(plan.Cast<duckdb::LogicalInsert>());
    } else if (plan.type == Operator::LOGICAL_UPDATE) {
        auto& update = plan.Cast<duckdb::LogicalUpdate>();
        AssignmentFitter fitter(binder, plan);
        fitter.fit_defaults(update.bound_defaults);
        fitter.fit_update(update.columns, update.expressions);
    } else if (plan.type == Operator::LOGICAL_MERGE_INTO) {
        AssignmentFitter(binder, plan)
            .fit_merge(plan.Cast<duckdb::LogicalMergeInto>(),
                       clause.action != duckdb::OnConflictAction::THROW);
    } else if (plan.type == Operator::LOGICAL_CREATE_INDEX) {
        check_new_index(plan.Cast<duckdb::LogicalCreateIndex>());
    } else {
        for (const auto& child : plan.children) fit_assigned_values(binder, *child, clause);
    }
}

}  // namespace dlog::duck
