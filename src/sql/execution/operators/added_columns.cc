#include "operators/added_columns.h"

#include <utility>

#include <duckdb/planner/expression/list.hpp>
#include <duckdb/planner/operator/logical_unnest.hpp>
#include <duckdb/planner/operator/logical_window.hpp>

namespace dlog::duck {

void put_above(duckdb::unique_ptr<duckdb::LogicalOperator>& plan,
               duckdb::unique_ptr<duckdb::LogicalOperator> above) {
    above->AddChild(std::move(plan));
    plan = std::move(above);
}

duckdb::ColumnBinding append_rows(duckdb::Binder& binder,
                                  duckdb::unique_ptr<duckdb::LogicalOperator>& rows,
                                  BoundArguments values) {
    // Unlike a projection, UNNEST keeps the bindings of its input.
    auto element = duckdb::make_uniq<duckdb::BoundUnnestExpression>(values.at(0)->return_type);
    element->child = bind_function(binder.context, "list_value", std::move(values));
    const duckdb::idx_t table_index = binder.GenerateTableIndex();
    put_above(rows, duckdb::make_uniq<duckdb::LogicalUnnest>(table_index));
    rows->expressions.push_back(std::move(element));
    return {table_index, 0};
}

duckdb::ColumnBinding append_column(duckdb::Binder& binder,
                                    duckdb::unique_ptr<duckdb::LogicalOperator>& rows,
                                    BoundPtr value) {
    BoundArguments values;
    values.push_back(std::move(value));
    return append_rows(binder, rows, std::move(values));
}

BoundPtr number_rows(duckdb::Binder& binder, duckdb::unique_ptr<duckdb::LogicalOperator>& rows,
                     BoundPtr partition, BoundPtr order) {
    const duckdb::LogicalType type = duckdb::LogicalType::BIGINT;
    auto number = duckdb::make_uniq<duckdb::BoundWindowExpression>(
        duckdb::ExpressionType::WINDOW_ROW_NUMBER, type, nullptr, nullptr);
    number->start = duckdb::WindowBoundary::UNBOUNDED_PRECEDING;
    number->end = duckdb::WindowBoundary::CURRENT_ROW_ROWS;
    if (partition) number->partitions.push_back(std::move(partition));
    if (order)
        number->orders.emplace_back(duckdb::OrderType::ASCENDING,
                                    duckdb::OrderByNullType::NULLS_LAST, std::move(order));
    const duckdb::ColumnBinding binding(binder.GenerateTableIndex(), 0);
    put_above(rows, duckdb::make_uniq<duckdb::LogicalWindow>(binding.table_index));
    rows->expressions.push_back(std::move(number));
    return duckdb::make_uniq<duckdb::BoundColumnRefExpression>(type, binding);
}

BoundPtr value_if(BoundPtr condition, BoundPtr value) {
    auto null =
        duckdb::make_uniq<duckdb::BoundConstantExpression>(duckdb::Value(value->return_type));
    return duckdb::make_uniq<duckdb::BoundCaseExpression>(std::move(condition), std::move(value),
                                                          std::move(null));
}

}  // namespace dlog::duck
