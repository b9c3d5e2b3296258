/// Adds operators and columns to a bound plan. The bindings of its columns stay valid.
#pragma once

#include "duck/duckdb.h"
#include "duck/plan_expressions.h"

namespace dlog::duck {

/// Makes `plan` the input of `above`, and `above` the new `plan`.
void put_above(duckdb::unique_ptr<duckdb::LogicalOperator>& plan,
               duckdb::unique_ptr<duckdb::LogicalOperator> above);

/// Repeats each row with each of the `values`, which have one type, as a new column.
duckdb::ColumnBinding append_rows(duckdb::Binder& binder,
                                  duckdb::unique_ptr<duckdb::LogicalOperator>& rows,
                                  BoundArguments values);
duckdb::ColumnBinding append_column(duckdb::Binder& binder,
                                    duckdb::unique_ptr<duckdb::LogicalOperator>& rows,
                                    BoundPtr value);

/// Adds `row_number() OVER (PARTITION BY partition ORDER BY order)`, and returns a reference to it.
/// Both may be null.
BoundPtr number_rows(duckdb::Binder& binder, duckdb::unique_ptr<duckdb::LogicalOperator>& rows,
                     BoundPtr partition = nullptr, BoundPtr order = nullptr);

/// Returns `CASE WHEN condition THEN value END`.
BoundPtr value_if(BoundPtr condition, BoundPtr value);

}  // namespace dlog::duck
