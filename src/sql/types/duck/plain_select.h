/// The form of SELECT that can run without DuckDB's planner.
#pragma once

#include <duckdb/parser/query_node/select_node.hpp>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Returns null for a set operation, and for a SELECT with WITH, GROUP BY, HAVING, QUALIFY or USING
/// SAMPLE. The caller still has to check its columns, FROM, WHERE and modifiers.
[[nodiscard]] inline const duckdb::SelectNode* as_plain_select(const duckdb::QueryNode& query) {
    if (query.type != duckdb::QueryNodeType::SELECT_NODE) return nullptr;
    const auto& node = query.Cast<duckdb::SelectNode>();
    const bool is_plain = node.cte_map.map.empty() && node.groups.group_expressions.empty() &&
                          node.groups.grouping_sets.empty() && !node.having && !node.qualify &&
                          !node.sample &&
                          node.aggregate_handling == duckdb::AggregateHandling::STANDARD_HANDLING;
    return is_plain ? &node : nullptr;
}

}  // namespace dlog::duck
