/// Limits chains in which each link uses the previous one twice, so that binding would take
/// exponential time. See also `expansion_limit.h`.
#pragma once

#include <cstddef>
#include <map>
#include <string>

#include <duckdb/parser/query_node/select_node.hpp>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Throws SQLSTATE 54001 for a chain of views, functions or subqueries.
[[noreturn]] void reject_chain();

/// Checks the output aliases that a SELECT uses in its other expressions, and the number of columns
/// that `*` expands to. Add the parts of a statement innermost first.
class ChainMeter {
  public:
    void add_select(duckdb::SelectNode& select);
    void add_cte(const std::string& name, const duckdb::QueryNode& query);

  private:
    /// These return lower bounds, because a stored table counts as one column.
    [[nodiscard]] std::size_t column_count(const duckdb::QueryNode& query) const;
    /// Unless `relation` is empty, only the table with this name counts.
    [[nodiscard]] std::size_t column_count(const duckdb::TableRef& table,
                                           const std::string& relation) const;

    std::size_t written_outputs_ = 0;
    std::map<const duckdb::QueryNode*, std::size_t> select_column_counts_;
    duckdb::case_insensitive_map_t<std::size_t> cte_column_counts_;
};

}  // namespace dlog::duck
