/// The bound form of a SELECT that runs without DuckDB's optimizer and executor.
///
/// The tables are joined into one chunk of *joined rows*, which has the columns of all tables side
/// by side. The operators above the joins then run on it one after another.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include <duckdb/planner/operator/logical_filter.hpp>

#include "contract/log.h"
#include "duck/duckdb.h"
#include "duck/plan_expressions.h"

namespace dlog::duck {

/// Has one bit for each position in `DirectPlan::tables`.
using TableSet = std::uint32_t;
inline constexpr std::size_t kDirectTablesMax = 8;

/// An expression over the joined rows, and the tables that it reads.
struct JoinedExpression {
    BoundPtr expression;
    TableSet tables = 0;
};

struct DirectTable {
    /// An equality between a value of this table and a value of other tables.
    struct JoinKey {
        /// `own`, as an expression over `scan`.
        BoundPtr scanned;
        BoundPtr own;
        JoinedExpression other;
    };

    /// The definition to which the plan is bound.
    contract::TopicPtr topic;
    /// The placeholder scan. Its bind data is valid only during an execution.
    duckdb::unique_ptr<duckdb::LogicalGet> scan;
    /// The columns of `scan`, and the position of the first one in the joined rows.
    std::vector<duckdb::idx_t> places;
    duckdb::idx_t first_column = 0;
    /// The conditions on this table alone, as expressions over `scan`. They select its index.
    duckdb::unique_ptr<duckdb::LogicalFilter> filter;
    /// The sort keys below the plan's LIMIT as expressions over `scan`, if all are of this table.
    duckdb::unique_ptr<duckdb::LogicalOrder> order;
    std::vector<JoinKey> keys;
    /// Whether the table is the right side of a LEFT JOIN, whose conditions are `on`.
    bool is_optional = false;
    std::vector<JoinedExpression> on;
};

struct DirectPlan {
    std::vector<DirectTable> tables;
    /// The column types of the joined rows.
    duckdb::vector<duckdb::LogicalType> types;
    /// The conditions of WHERE and of the inner joins.
    std::vector<JoinedExpression> conditions;
    /// The operators above the joins, lowest first. Their expressions read their input chunk.
    std::vector<duckdb::unique_ptr<duckdb::LogicalOperator>> operators;
    /// The LIMIT among `operators`, if it counts joined rows, and their order before it.
    const duckdb::LogicalLimit* limit = nullptr;
    duckdb::vector<duckdb::BoundOrderByNode> orders;
    /// The constants that stand for parameters, each with the position of its value. A constant
    /// has its parameter's type, or a wider integer type.
    std::vector<std::pair<duckdb::BoundConstantExpression*, std::size_t>> parameters;
};

[[nodiscard]] bool is_integer_widening(const duckdb::LogicalType& from,
                                       const duckdb::LogicalType& to);

/// Binds the statement for any parameter values of these types. Returns null if it does not bind,
/// or if its plan has an unsupported form. Requires an active transaction.
[[nodiscard]] std::unique_ptr<DirectPlan> bind_direct_plan(
    duckdb::ClientContext& context, const duckdb::SQLStatement& statement,
    const std::vector<duckdb::LogicalType>& parameter_types);

}  // namespace dlog::duck
