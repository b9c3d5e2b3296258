/// The operators and bound expressions of a logical plan.
#pragma once

#include <duckdb/planner/expression_iterator.hpp>
#include <duckdb/planner/logical_operator_visitor.hpp>

#include "duck/duckdb.h"

namespace dlog::duck {

using BoundPtr = duckdb::unique_ptr<duckdb::Expression>;
using Operator = duckdb::LogicalOperatorType;

/// Calls `each` with every expression of the plan and every part of it, which may be replaced.
template <class Each>
void for_each_expression(duckdb::LogicalOperator& plan, const Each& each) {
    duckdb::LogicalOperatorVisitor::EnumerateExpressions(
        plan, [&](duckdb::unique_ptr<duckdb::Expression>* expression) {
            duckdb::ExpressionIterator::EnumerateExpression(
                *expression, [&](duckdb::unique_ptr<duckdb::Expression>& part) { each(part); });
        });
    for (const auto& child : plan.children) for_each_expression(*child, each);
}

}  // namespace dlog::duck
