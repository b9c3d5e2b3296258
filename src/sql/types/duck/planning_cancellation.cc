/// Makes planning cancellable. It can take exponential time, and DuckDB checks for an interrupt
/// only between optimizer passes. Without this, a cancel would have to terminate the engine.
///
/// 1. The binder, the optimizer and the physical planner record their context for the thread.
/// 2. Their recursions over queries, plans, expressions, types and names each call an interposed
/// function.
/// 3. That function throws if the context is interrupted, as it could for lack of memory or for an
///    invalid argument.
#include <cstdint>
#include <functional>
#include <utility>

#include <duckdb/execution/physical_plan_generator.hpp>
#include <duckdb/optimizer/filter_pushdown.hpp>
#include <duckdb/optimizer/optimizer.hpp>
#include <duckdb/parser/keyword_helper.hpp>
#include <duckdb/parser/parsed_expression_iterator.hpp>
#include <duckdb/planner/binder.hpp>
#include <duckdb/planner/expression_iterator.hpp>
#include <duckdb/planner/planner.hpp>

#include "base/quotes.h"
#include "duck/duckdb.h"
#include "duck/interposition.h"

namespace dlog::duck {
namespace {

class PlanningPhase {
  public:
    explicit PlanningPhase(duckdb::ClientContext& context)
        : context_(context), outer_(std::exchange(current_, this)) {
        if (outer_ == nullptr) step_count_ = 0;
    }
    PlanningPhase(const PlanningPhase&) = delete;
    PlanningPhase& operator=(const PlanningPhase&) = delete;
    ~PlanningPhase() { current_ = outer_; }

    static void step(std::uint64_t count = 1) {
        if (current_ == nullptr) return;
        step_count_ += count;
        if (step_count_ > kUncheckedSteps && current_->context_.IsInterrupted())
            throw duckdb::InterruptException();
    }

  private:
    /// The short statements that clean up after a cancel must still be planned.
    static constexpr std::uint64_t kUncheckedSteps = 20'000;
    static inline thread_local PlanningPhase* current_ = nullptr;
    static inline thread_local std::uint64_t step_count_ = 0;

    duckdb::ClientContext& context_;
    PlanningPhase* const outer_;
};

}  // namespace
}  // namespace dlog::duck

namespace duckdb {

[[gnu::visibility("default")]] void Planner::CreatePlan(SQLStatement& statement) {
    static auto* const original = dlog::duck::interposed<void(Planner*, SQLStatement&)>(
        "_ZN6duckdb7Planner10CreatePlanERNS_12SQLStatementE");
    const dlog::duck::PlanningPhase phase(context);
    original(this, statement);
}

/// DDL binds its expressions and function bodies without a planner.
[[gnu::visibility("default")]] BoundStatement Binder::Bind(QueryNode& query) {
    static auto* const original = dlog::duck::interposed<BoundStatement(Binder*, QueryNode&)>(
        "_ZN6duckdb6Binder4BindERNS_9QueryNodeE");
    const dlog::duck::PlanningPhase phase(context);
    return original(this, query);
}

[[gnu::visibility("default")]] unique_ptr<LogicalOperator> Optimizer::Optimize(
    unique_ptr<LogicalOperator> input) {
    static auto* const original =
        dlog::duck::interposed<decltype(input)(Optimizer*, decltype(input))>(
            "_ZN6duckdb9Optimizer8OptimizeENS_10unique_ptrINS_15LogicalOperatorESt14default_"
            "deleteIS2_ELb1EEE");
    const dlog::duck::PlanningPhase phase(context);
    return original(this, std::move(input));
}

[[gnu::visibility("default")]] unique_ptr<PhysicalPlan> PhysicalPlanGenerator::Plan(
    unique_ptr<LogicalOperator> logical) {
    static auto* const original =
        dlog::duck::interposed<unique_ptr<PhysicalPlan>(PhysicalPlanGenerator*, decltype(logical))>(
            "_ZN6duckdb21PhysicalPlanGenerator4PlanENS_10unique_ptrINS_"
            "15LogicalOperatorESt14default_deleteIS2_ELb1EEE");
    const dlog::duck::PlanningPhase phase(context);
    return original(this, std::move(logical));
}

[[gnu::visibility("default")]] unique_ptr<LogicalOperator> FilterPushdown::Rewrite(
    unique_ptr<LogicalOperator> plan) {
    static auto* const original =
        dlog::duck::interposed<decltype(plan)(FilterPushdown*, decltype(plan))>(
            "_ZN6duckdb14FilterPushdown7RewriteENS_10unique_ptrINS_15LogicalOperatorESt14default_"
            "deleteIS2_ELb1EEE");
    dlog::duck::PlanningPhase::step();
    return original(this, std::move(plan));
}

[[gnu::visibility("default")]] void ParsedExpressionIterator::EnumerateChildren(
    ParsedExpression& parent, const std::function<void(unique_ptr<ParsedExpression>&)>& visit) {
    static auto* const original = dlog::duck::interposed<void(ParsedExpression&, decltype(visit))>(
        "_ZN6duckdb24ParsedExpressionIterator17EnumerateChildrenERNS_"
        "16ParsedExpressionERKSt8functionIFvRNS_10unique_ptrIS1_St14default_deleteIS1_ELb1EEEEE");
    dlog::duck::PlanningPhase::step();
    original(parent, visit);
}

[[gnu::visibility("default")]] void ExpressionIterator::EnumerateChildren(
    Expression& parent, const std::function<void(unique_ptr<Expression>&)>& visit) {
    static auto* const original = dlog::duck::interposed<void(Expression&, decltype(visit))>(
        "_ZN6duckdb18ExpressionIterator17EnumerateChildrenERNS_10ExpressionERKSt8functionIFvRNS_"
        "10unique_ptrIS1_St14default_deleteIS1_ELb1EEEEE");
    dlog::duck::PlanningPhase::step();
    original(parent, visit);
}

[[gnu::visibility("default")]] const child_list_t<LogicalType>& StructType::GetChildTypes(
    const LogicalType& type) {
    static auto* const original = dlog::duck::interposed<decltype(GetChildTypes)>(
        "_ZN6duckdb10StructType13GetChildTypesB5cxx11ERKNS_11LogicalTypeE");
    dlog::duck::PlanningPhase::step();
    return original(type);
}

/// The name of an output contains those of its inputs, so it can double in each subquery. This does
/// not call DuckDB's definition, which takes quadratic time in the number of quotes.
[[gnu::visibility("default")]] string KeywordHelper::WriteQuoted(const string& text, char quote) {
    dlog::duck::PlanningPhase::step(text.size() / 16);
    return dlog::in_quotes(text, quote);
}

}  // namespace duckdb
