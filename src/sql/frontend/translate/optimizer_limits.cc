#include "translate/optimizer_limits.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include <duckdb/optimizer/optimizer_extension.hpp>
#include <duckdb/parser/parsed_data/create_scalar_function_info.hpp>
#include <duckdb/planner/column_binding_map.hpp>
#include <duckdb/planner/expression/bound_function_expression.hpp>
#include <duckdb/planner/expression/bound_window_expression.hpp>
#include <duckdb/planner/operator/logical_aggregate.hpp>
#include <duckdb/planner/operator/logical_cteref.hpp>
#include <duckdb/planner/operator/logical_materialized_cte.hpp>
#include <duckdb/planner/operator/logical_projection.hpp>

#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/plan_expressions.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalOperator;

/// The copies of copies of CTEs may enlarge a plan by this factor, and by so many operators.
constexpr double kInliningFactorMax = 4;
constexpr double kExtraOperatorsMax = 128;
/// Filter pushdown takes about a second to visit so many operators.
constexpr double kPushdownVisitsMax = 4e6;
/// Substituting the columns of an expression may add so many nodes to it.
constexpr std::size_t kSubstitutedNodesMax = 256;
constexpr const char* kBarrierName = "dlog_pushdown_barrier";

/// Whether DuckDB's filter pushdown visits the operator's input twice.
bool revisits_input(const LogicalOperator& plan) {
    if (plan.type != Operator::LOGICAL_WINDOW)
        return plan.type == Operator::LOGICAL_AGGREGATE_AND_GROUP_BY;
    return std::ranges::all_of(plan.expressions, [](const BoundPtr& window) {
        return window->GetExpressionClass() == duckdb::ExpressionClass::BOUND_WINDOW &&
               !window->Cast<duckdb::BoundWindowExpression>().partitions.empty();
    });
}

/// Estimates a plan as if DuckDB copied every CTE to its references. It does that if a CTE has one
/// reference, if it is NOT MATERIALIZED, or if the query has a LIMIT. The counts are floating-point
/// numbers, which cannot wrap around.
class InlinedPlan {
  public:
    explicit InlinedPlan(LogicalOperator& plan) { count(plan, {1, 1, 1}); }

    [[nodiscard]] bool is_too_large() const {
        return total_.copies > kExtraOperatorsMax + kInliningFactorMax * total_.references;
    }
    [[nodiscard]] bool is_too_deep() const { return total_.visits > kPushdownVisitsMax; }

    void materialize_ctes(double references_min) const {
        for (duckdb::LogicalMaterializedCTE* const cte : ctes_)
            if (by_cte_.at(cte->table_index).references >= references_min)
                cte->materialize = duckdb::CTEMaterialize::CTE_MATERIALIZE_ALWAYS;
    }

  private:
    struct Counts {
        /// The instances of an operator if the copies of nested CTEs did not multiply.
        double references = 0;
        double copies = 0;
        double visits = 0;

        void add(const Counts& other) {
            references += other.references;
            copies += other.copies;
            visits += other.visits;
        }
    };

    void count(LogicalOperator& plan, Counts counts) {
        total_.add(counts);
        if (plan.type == Operator::LOGICAL_CTE_REF)
            by_cte_[plan.Cast<duckdb::LogicalCTERef>().cte_index].add(
                {.references = 1, .copies = counts.copies, .visits = counts.visits});
        if (plan.type != Operator::LOGICAL_MATERIALIZED_CTE) {
            if (revisits_input(plan)) counts.visits *= 2;
            for (const auto& child : plan.children) count(*child, counts);
            return;
        }
        auto& cte = plan.Cast<duckdb::LogicalMaterializedCTE>();
        count(*cte.children.at(1), counts);
        if (cte.materialize == duckdb::CTEMaterialize::CTE_MATERIALIZE_ALWAYS)
            return count(*cte.children[0], counts);
        ctes_.push_back(&cte);
        Counts inlined = by_cte_[cte.table_index];
        inlined.references = std::max(inlined.references, counts.references);
        count(*cte.children[0], inlined);
    }

    Counts total_;
    /// The sums over each CTE's references.
    std::map<duckdb::idx_t, Counts> by_cte_;
    std::vector<duckdb::LogicalMaterializedCTE*> ctes_;
};

/// First materializes the CTEs with several references, as PostgreSQL does by default.
void limit_inlining(LogicalOperator& plan) {
    for (const double references_min : {2, 1}) {
        const InlinedPlan inlined(plan);
        if (!inlined.is_too_large() && !inlined.is_too_deep()) return;
        inlined.materialize_ctes(references_min);
    }
    if (InlinedPlan(plan).is_too_deep())
        raise(sqlstate::kStatementTooComplex,
              "aggregates or window functions are nested too deeply",
              "Compute intermediate results in a WITH query, a table or a materialized view.");
}

/// To push a filter below a projection, DuckDB replaces each column in it by the column's
/// expression. So a filter doubles at each subquery that uses a column twice. DuckDB does not push
/// down a filter that may fail, so such a column is wrapped in a function that claims it may.
class PushdownLimit {
  public:
    explicit PushdownLimit(duckdb::ClientContext& context) : context_(context) {}

    void apply(LogicalOperator& plan) {
        for (const auto& child : plan.children) {
            apply(*child);
            if (plan.type == Operator::LOGICAL_MATERIALIZED_CTE && child == plan.children[0])
                ctes_[plan.Cast<duckdb::LogicalMaterializedCTE>().table_index] = child.get();
        }
        if (plan.type == Operator::LOGICAL_PROJECTION) {
            add_columns(plan.Cast<duckdb::LogicalProjection>().table_index, plan.expressions);
        } else if (plan.type == Operator::LOGICAL_AGGREGATE_AND_GROUP_BY) {
            auto& aggregate = plan.Cast<duckdb::LogicalAggregate>();
            add_columns(aggregate.group_index, aggregate.groups);
        } else if (plan.type == Operator::LOGICAL_CTE_REF) {
            const auto cte = ctes_.find(plan.Cast<duckdb::LogicalCTERef>().cte_index);
            if (cte != ctes_.end()) pass_columns(*cte->second, plan);
        } else if (plan.type == Operator::LOGICAL_UNION || plan.type == Operator::LOGICAL_EXCEPT ||
                   plan.type == Operator::LOGICAL_INTERSECT) {
            for (const auto& child : plan.children) pass_columns(*child, plan);
        }
    }

  private:
    struct Size {
        std::size_t written = 0;
        std::size_t substituted = 0;
    };

    void measure(const duckdb::Expression& expression, Size& size) const {
        ++size.written;
        if (expression.GetExpressionClass() == duckdb::ExpressionClass::BOUND_COLUMN_REF)
            size.substituted +=
                added_nodes(expression.Cast<duckdb::BoundColumnRefExpression>().binding);
        duckdb::ExpressionIterator::EnumerateChildren(
            expression, [&](const duckdb::Expression& child) { measure(child, size); });
    }

    void add_columns(duckdb::idx_t table_index, duckdb::vector<BoundPtr>& expressions) {
        for (std::size_t i = 0; i < expressions.size(); ++i) {
            Size size;
            measure(*expressions[i], size);
            if (size.written > 1 && size.substituted > kSubstitutedNodesMax) {
                BoundArguments arguments;
                arguments.push_back(std::move(expressions[i]));
                expressions[i] = bind_function(context_, kBarrierName, std::move(arguments));
                size.substituted = 0;
            }
            if (const std::size_t added = size.written - 1 + size.substituted)
                added_nodes_[{table_index, i}] = added;
        }
    }

    void pass_columns(LogicalOperator& from, LogicalOperator& to) {
        if (added_nodes_.empty()) return;
        const auto inputs = from.GetColumnBindings();
        const auto outputs = to.GetColumnBindings();
        for (std::size_t i = 0; i < std::min(inputs.size(), outputs.size()); ++i)
            if (const std::size_t added = added_nodes(inputs[i]); added > added_nodes(outputs[i]))
                added_nodes_[outputs[i]] = added;
    }

    [[nodiscard]] std::size_t added_nodes(duckdb::ColumnBinding column) const {
        const auto found = added_nodes_.find(column);
        return found == added_nodes_.end() ? 0 : found->second;
    }

    duckdb::ClientContext& context_;
    /// The number of nodes by which a filter grows for each reference to the column.
    duckdb::column_binding_map_t<std::size_t> added_nodes_;
    std::map<duckdb::idx_t, LogicalOperator*> ctes_;
};

}  // namespace

void register_optimizer_limits(duckdb::DBConfig& config) {
    // A pass of a new DuckDB version is off until tests/sql/differential has passed with it. These
    // are left out:
    // - common_subplan merges subplans that differ (duckdb #25819).
    // - deliminator changes the result of a subquery with two correlated inequalities (#22267).
    // - join_elimination ignores an UNNEST above a DISTINCT (#25213).
    // - sum_rewriter assumes that every sum of integers is a HUGEINT.
    // - top_n_window_elimination loses and invents rows (#23588, #23675, #24363).
    // - window_self_join evaluates a window's input twice, including volatile calls (#24302).
    static const std::set<std::string_view> allowed = {"build_side_probe_side",
                                                       "column_lifetime",
                                                       "common_aggregate",
                                                       "common_subexpressions",
                                                       "compressed_materialization",
                                                       "cte_filter_pusher",
                                                       "cte_inlining",
                                                       "duplicate_groups",
                                                       "empty_result_pullup",
                                                       "expression_rewriter",
                                                       "extension",
                                                       "filter_pullup",
                                                       "filter_pushdown",
                                                       "in_clause",
                                                       "join_filter_pushdown",
                                                       "join_order",
                                                       "late_materialization",
                                                       "limit_pushdown",
                                                       "materialized_cte",
                                                       "regex_range",
                                                       "reorder_filter",
                                                       "row_group_pruner",
                                                       "sampling_pushdown",
                                                       "statistics_propagation",
                                                       "top_n",
                                                       "unnest_rewriter",
                                                       "unused_columns"};
    for (const std::string& pass : duckdb::ListAllOptimizers())
        if (!allowed.contains(pass))
            config.options.disabled_optimizers.insert(duckdb::OptimizerTypeFromString(pass));
    duckdb::OptimizerExtension extension;
    extension.pre_optimize_function = [](duckdb::OptimizerExtensionInput& input,
                                         duckdb::unique_ptr<LogicalOperator>& plan) {
        limit_inlining(*plan);
        PushdownLimit(input.context).apply(*plan);
    };
    duckdb::OptimizerExtension::Register(config, std::move(extension));
}

void add_pushdown_barrier(duckdb::ClientContext& context) {
    duckdb::ScalarFunction function(
        kBarrierName, {duckdb::LogicalType::ANY}, duckdb::LogicalType::ANY,
        duckdb::ScalarFunction::NopFunction,
        [](duckdb::ClientContext&, duckdb::ScalarFunction& bound,
           BoundArguments& arguments) -> duckdb::unique_ptr<duckdb::FunctionData> {
            bound.return_type = arguments.at(0)->return_type;
            return nullptr;
        });
    function.SetNullHandling(duckdb::FunctionNullHandling::SPECIAL_HANDLING);
    function.SetFallible();
    duckdb::CreateScalarFunctionInfo info(std::move(function));
    info.internal = true;
    duckdb::Catalog::GetSystemCatalog(context).CreateFunction(context, info);
}

}  // namespace dlog::duck
