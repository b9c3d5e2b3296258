/// Visits all parts of a parsed statement. DuckDB's own iterator leaves out subqueries and the
/// statements that write, and cannot replace a table.
#pragma once

#include <functional>

#include <duckdb/parser/query_node/select_node.hpp>
#include <duckdb/parser/tableref/basetableref.hpp>

#include "duck/duckdb.h"

namespace dlog::duck {

class StatementWalk {
  public:
    using ExpressionPtr = duckdb::unique_ptr<duckdb::ParsedExpression>;
    using TablePtr = duckdb::unique_ptr<duckdb::TableRef>;

    /// Both are called after the parts of their argument were visited, and may replace it. They
    /// see neither the table that a statement writes nor the call of a table function itself.
    std::function<void(ExpressionPtr&)> at_expression = {};
    std::function<void(TablePtr&)> at_table = {};
    /// Called after the parts of a SELECT but ORDER BY and LIMIT were visited.
    std::function<void(duckdb::SelectNode&)> at_select = {};

    void visit(duckdb::SQLStatement& statement);
    void visit(ExpressionPtr& expression);

    /// Whether a WITH in the current scope defines this table.
    [[nodiscard]] bool is_of_with(const duckdb::BaseTableRef& table) const;

  private:
    void visit(duckdb::QueryNode& query);
    void visit(duckdb::CommonTableExpressionMap& with);
    void visit(TablePtr& table);
    void visit(duckdb::vector<ExpressionPtr>& expressions);
    void visit(duckdb::UpdateSetInfo* assigned);
    void visit_created(duckdb::CreateInfo& info);
    void visit_change(duckdb::SQLStatement& statement);

    duckdb::case_insensitive_set_t with_names_;
};

}  // namespace dlog::duck
