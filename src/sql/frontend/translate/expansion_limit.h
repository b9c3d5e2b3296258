/// Limits the growth of a statement while DuckDB parses and binds it, which cannot be cancelled.
/// Some constructs copy an operand, so nesting them takes exponential time and memory. The checks
/// predict the size without making the copies, and throw SQLSTATE 54001 if it is excessive.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <duckdb/function/macro_function.hpp>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Checks the copies that the parser makes: the operand of `CASE x WHEN`, the ORDER BY of
/// `ARRAY(SELECT ...)`, and the definitions in a WINDOW clause.
void check_parser_copies(std::string_view sql);

/// Checks the copies that the binder makes: the operand of BETWEEN, and the arguments of macros.
/// The expressions that one meter is given share a limit.
class ExpansionMeter {
  public:
    /// With a context, which must be in a transaction, the session's temporary macros and views
    /// count too.
    explicit ExpansionMeter(duckdb::ClientContext* context = nullptr) : context_(context) {}

    void add(duckdb::ParsedExpression& expression);
    void add(duckdb::QueryNode& query);
    /// Adds what a temporary view or table macro in FROM expands to.
    void add(duckdb::TableRef& table);

    /// If set, it is called for each node with the number of its instances after the expansion.
    std::function<void(const duckdb::ParsedExpression&, std::size_t instances)> at_node = {};

  private:
    struct Macro {
        std::size_t node_count = 0;
        /// For each parameter, how often the expansion contains its argument.
        std::vector<std::size_t> copies = {};
        /// The nodes in the text of a view or table macro.
        std::size_t written_count = 0;
    };

    void count(duckdb::ParsedExpression& expression, std::size_t instances);
    void count(duckdb::QueryNode& query, std::size_t instances);
    void count_call(duckdb::FunctionExpression& call, std::size_t instances);
    void count_table(duckdb::TableRef& table, std::size_t instances);
    /// Returns a macro without parameters if the name is not that of a macro.
    Macro find_macro(const std::string& name);
    /// Measures the temporary object that a lookup of this type finds. A view is a macro without
    /// parameters.
    Macro find_temporary(duckdb::CatalogType type, const std::string& name);
    void count_overload(duckdb::MacroFunction& overload, Macro& macro);
    [[nodiscard]] bool is_excessive() const;

    duckdb::ClientContext* const context_;
    std::size_t written_ = 0;
    std::size_t expanded_ = 0;
    std::map<duckdb::CatalogType, duckdb::case_insensitive_map_t<Macro>> temporary_objects_;
    std::size_t macro_depth_ = 0;
};

/// Applies `ExpansionMeter` to what the translation of a statement does not check: uses of the
/// session's temporary macros and views, and the expressions that define a temporary table or
/// index.
void check_temporary_objects(duckdb::ClientContext& context, duckdb::SQLStatement& statement);

}  // namespace dlog::duck
