#include "graphs/engine/untyped_columns.h"

#include <algorithm>
#include <map>
#include <utility>

#include <duckdb/planner/column_binding_map.hpp>
#include <duckdb/planner/expression/list.hpp>
#include <duckdb/planner/operator/logical_cteref.hpp>
#include <duckdb/planner/operator/logical_dependent_join.hpp>
#include <duckdb/planner/operator/logical_materialized_cte.hpp>
#include <duckdb/planner/operator/logical_set_operation.hpp>
#include <duckdb/planner/planner_extension.hpp>

#include "base/quotes.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/plan_expressions.h"
#include "duck/types/jsonb_type.h"
#include "statements/parser/placeholders.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;

constexpr const char* kUntypedMarker = "graph_untyped";
/// Present once the session has bound an untyped column, so that others skip the check.
constexpr const char* kUntypedState = "dlog_untyped_columns";

/// Follows the untyped columns from the leaves of a plan to its root, and removes their markers.
class UntypedCheck {
  public:
    void visit(duckdb::LogicalOperator& plan) {
        for (const auto& child : plan.children) {
            visit(*child);
            if (plan.type == Operator::LOGICAL_MATERIALIZED_CTE && child == plan.children[0])
                ctes_[plan.Cast<duckdb::LogicalMaterializedCTE>().table_index] =
                    child->GetColumnBindings();
        }
        // Decorrelation will compare the column of a subquery after IN, ANY or ALL.
        if (plan.type == Operator::LOGICAL_DEPENDENT_JOIN &&
            plan.Cast<duckdb::LogicalDependentJoin>().subquery_type == duckdb::SubqueryType::ANY)
            pass_on(plan.children[1]->GetColumnBindings(), plan, false);
        switch (plan.type) {
            case Operator::LOGICAL_PROJECTION:
                return visit_projection(plan);
            case Operator::LOGICAL_CTE_REF:
                return pass_on(ctes_[plan.Cast<duckdb::LogicalCTERef>().cte_index], plan, true);
            case Operator::LOGICAL_UNION:
            case Operator::LOGICAL_EXCEPT:
            case Operator::LOGICAL_INTERSECT:
            case Operator::LOGICAL_RECURSIVE_CTE:
                for (const auto& child : plan.children)
                    pass_on(child->GetColumnBindings(), plan,
                            plan.type == Operator::LOGICAL_UNION &&
                                plan.Cast<duckdb::LogicalSetOperation>().setop_all);
                return;
            default:
                duckdb::LogicalOperatorVisitor::EnumerateExpressions(plan, [&](BoundPtr* each) {
                    // ORDER BY sorts JSON by value.
                    if (plan.type != Operator::LOGICAL_ORDER_BY || untyped(**each) == nullptr ||
                        !(*each)->return_type.IsJSONType())
                        check(**each);
                });
        }
    }

  private:
    [[noreturn]] static void reject_use(const std::string& name) {
        raise(sqlstate::kIndeterminateDatatype,
              "could not determine the data type of the column " + sql_identifier(name),
              "Its values can have any type in the graph. Declare the types of all columns, as in "
              "FROM cypher(...) AS t(name text, age int) or FROM sparql(...) AS t(name text).");
    }

    /// Returns the name in the graph query if the expression is an untyped column, else null.
    const std::string* untyped(const duckdb::Expression& expression) const {
        if (expression.GetExpressionClass() != ExpressionClass::BOUND_COLUMN_REF) return nullptr;
        const auto found = names_.find(expression.Cast<duckdb::BoundColumnRefExpression>().binding);
        return found == names_.end() ? nullptr : &found->second;
    }

    /// Whether the expression does not depend on how its operand compares as text.
    static bool takes_untyped(const duckdb::Expression& expression) {
        using enum duckdb::ExpressionType;
        if (expression.GetExpressionClass() == ExpressionClass::BOUND_CAST)
            return is_jsonb(expression.return_type) ||
                   (is_written_cast(expression) &&
                    expression.return_type.id() != duckdb::LogicalTypeId::VARCHAR);
        if (expression.GetExpressionClass() == ExpressionClass::BOUND_AGGREGATE) {
            const auto& call = expression.Cast<duckdb::BoundAggregateExpression>();
            return call.function.name == "count" && !call.IsDistinct();
        }
        const duckdb::ExpressionType type = expression.GetExpressionType();
        return type == OPERATOR_IS_NULL || type == OPERATOR_IS_NOT_NULL;
    }

    void check(const duckdb::Expression& expression) const {
        if (const std::string* const name = untyped(expression)) reject_use(*name);
        duckdb::ExpressionIterator::EnumerateChildren(
            expression, [&](const duckdb::Expression& operand) {
                if (untyped(operand) == nullptr || !takes_untyped(expression)) check(operand);
            });
    }

    void visit_projection(duckdb::LogicalOperator& plan) {
        const auto bindings = plan.GetColumnBindings();
        for (std::size_t i = 0; i < bindings.size(); ++i) {
            BoundPtr& output = plan.expressions[i];
            if (BoundArguments* const marked = call_arguments(*output, kUntypedMarker)) {
                const std::string name = names_[bindings[i]] = output->GetName();
                output = BoundPtr(std::move(marked->at(0)));
                output->SetAlias(name);
            } else if (const std::string* const name = untyped(*output)) {
                names_.emplace(bindings[i], *name);
            } else {
                check(*output);
            }
        }
    }

    /// The columns of `plan` have the values of `inputs`, which it compares unless `is_copy`.
    void pass_on(const duckdb::vector<duckdb::ColumnBinding>& inputs, duckdb::LogicalOperator& plan,
                 bool is_copy) {
        const auto outputs = plan.GetColumnBindings();
        for (std::size_t i = 0; i < inputs.size(); ++i) {
            const auto found = names_.find(inputs[i]);
            if (found == names_.end()) continue;
            if (!is_copy) reject_use(found->second);
            names_.emplace(outputs.at(i), found->second);
        }
    }

    duckdb::column_binding_map_t<std::string> names_;
    std::map<duckdb::idx_t, duckdb::vector<duckdb::ColumnBinding>> ctes_;
};

/// A JSON string loses its quotes, unless the type is JSON too.
ExpressionTree ready_for_cast(ExpressionTree json, const duckdb::LogicalType& type) {
    if (holds_json(type) || type.IsNested()) return json;
    return expression_of("json_extract_string($1, '$')", {json.get()});
}

}  // namespace

TableTree with_column_types(duckdb::ClientContext& context,
                            const duckdb::TableFunctionBindInput& input,
                            const std::vector<GraphColumn>& columns, TableTree rows) {
    const auto declared = input.named_parameters.find(parser::kDeclaredOption);
    const duckdb::LogicalType* const types =
        declared == input.named_parameters.end() ? nullptr : &declared->second.type();
    if (types != nullptr && (types->id() != duckdb::LogicalTypeId::STRUCT ||
                             duckdb::StructType::GetChildCount(*types) != columns.size()))
        raise(sqlstate::kDatatypeMismatch,
              "the column definition list must have one entry for each of the query's " +
                  std::to_string(columns.size()) + " columns");
    if (types == nullptr && std::ranges::none_of(columns, &GraphColumn::is_untyped)) return rows;
    if (types == nullptr)
        context.registered_state->GetOrCreate<duckdb::ClientContextState>(kUntypedState);
    const std::string& function = input.table_function.name;
    rows->alias = function;
    rows->column_name_alias = numbered_names("c", columns.size());
    auto select = duckdb::make_uniq<duckdb::SelectNode>();
    for (std::size_t i = 0; i < columns.size(); ++i) {
        ExpressionTree value = column_named(function, rows->column_name_alias[i]);
        if (types != nullptr && columns[i].is_json)
            value = ready_for_cast(std::move(value), duckdb::StructType::GetChildType(*types, i));
        if (types == nullptr && columns[i].is_untyped)
            value = call_of(kUntypedMarker, std::move(value));
        value->SetAlias(columns[i].name);
        select->select_list.push_back(std::move(value));
    }
    select->from_table = std::move(rows);
    return as_table(std::move(select), function);
}

duckdb::ScalarFunction untyped_marker() {
    const auto bind = [](duckdb::ClientContext& /*context*/, duckdb::ScalarFunction& function,
                         BoundArguments& arguments) -> duckdb::unique_ptr<duckdb::FunctionData> {
        function.SetReturnType(arguments[0]->return_type);
        return nullptr;
    };
    return {kUntypedMarker,
            {duckdb::LogicalType::ANY},
            duckdb::LogicalType::ANY,
            duckdb::ScalarFunction::NopFunction,
            bind};
}

void register_untyped_check(duckdb::DBConfig& config) {
    duckdb::PlannerExtension extension;
    extension.post_bind_function = [](duckdb::PlannerExtensionInput& input,
                                      duckdb::BoundStatement& statement) {
        // The plan below an EXECUTE has been checked already.
        if (statement.plan && statement.plan->type != Operator::LOGICAL_EXECUTE &&
            input.context.registered_state->Get<duckdb::ClientContextState>(kUntypedState))
            UntypedCheck().visit(*statement.plan);
    };
    duckdb::PlannerExtension::Register(config, std::move(extension));
}

}  // namespace dlog::duck
