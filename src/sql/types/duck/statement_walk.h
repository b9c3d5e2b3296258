/// Visits all nodes of a parsed statement. DuckDB's own iterator skips subqueries and write
/// statements, and cannot replace a table reference.
#pragma once

#include <functional>

#include <duckdb/parser/query_node/select_node.hpp>
#include <duckdb/parser/tableref/basetableref.hpp>
#include <duckdb/parser/tableref/pivotref.hpp>

#include "duck/duckdb.h"

namespace dlog::duck {

class StatementWalk {
  public:
    using ExpressionPtr = duckdb::unique_ptr<duckdb::ParsedExpression>;
    using TablePtr = duckdb::unique_ptr<duckdb::TableRef>;

    /// Both callbacks run in post-order, and may replace their argument. They are not called for
    /// the target table of a write, nor for the call expression of a table function.
    std::function<void(ExpressionPtr&)> at_expression = {};
    std::function<void(TablePtr&)> at_table = {};
    /// Called after all clauses of a SELECT except ORDER BY and LIMIT have been visited.
    std::function<void(duckdb::SelectNode&)> at_select = {};

    void visit(duckdb::SQLStatement& statement);
    void visit(duckdb::QueryNode& query);
    void visit(ExpressionPtr& expression);

    /// Returns the name of the WITH query in the current scope that defines this table, or null.
    [[nodiscard]] const std::string* with_query_of(const duckdb::BaseTableRef& table) const;
    [[nodiscard]] bool is_cte_reference(const duckdb::BaseTableRef& table) const {
        return with_query_of(table) != nullptr;
    }

  private:
    void visit(duckdb::CommonTableExpressionMap& with);
    void visit(TablePtr& table);
    void visit(duckdb::vector<ExpressionPtr>& expressions);
    void visit(duckdb::UpdateSetInfo* assigned);
    void visit_pivot(duckdb::PivotRef& pivot);
    void visit_created(duckdb::CreateInfo& info);
    void visit_change(duckdb::SQLStatement& statement);

    duckdb::case_insensitive_set_t with_names_;
};

}  // namespace dlog::duck
