/// Infers the declared types of a plan's expressions, such as `CHAR(3)` where DuckDB has only
/// VARCHAR, by tracing them back to table columns and casts.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "duck/plan_expressions.h"

namespace dlog::duck {

/// The type of a literal or parameter, which depends on what it is compared with.
inline constexpr std::string_view kLiteralType = "?";

/// Expressions that must resolve to one common type. They can be replaced through these pointers.
using Branches = std::vector<BoundPtr*>;

/// Requires an unoptimized plan. A type is an empty string if nothing declares it. An array has the
/// type of its elements, with or without brackets.
class ColumnOrigins {
  public:
    explicit ColumnOrigins(duckdb::LogicalOperator& plan) { add(plan); }

    /// For a CHECK constraint, which refers to the table's columns by their positions.
    explicit ColumnOrigins(std::vector<std::string> row_types) : row_types_(std::move(row_types)) {}

    [[nodiscard]] std::string type_of(duckdb::ColumnBinding binding);
    [[nodiscard]] std::string type_of(duckdb::Expression& expression);
    /// Returns `CHAR(n)`, or `CHAR` if the branches differ in length. Empty if they resolve to
    /// another type.
    [[nodiscard]] std::string padded_type_of(const Branches& branches);
    /// Whether the value is a `text`, and neither a `varchar`, a `char(n)` nor an untyped literal.
    [[nodiscard]] bool is_text(duckdb::Expression& value);

    /// Null if the plan has no operator with this table index.
    [[nodiscard]] duckdb::LogicalOperator* operator_of(duckdb::idx_t table_index) const;
    /// Returns the expression that computes a column of a projection or an aggregate, and otherwise
    /// null.
    [[nodiscard]] BoundPtr* source_of(duckdb::ColumnBinding binding) const;
    /// The inputs of a column of VALUES or of a set operation. Empty for other operators.
    [[nodiscard]] Branches branches_of(duckdb::LogicalOperator& rows, duckdb::idx_t column) const;
    /// The possible results of CASE, COALESCE and similar expressions. Empty for other expressions.
    [[nodiscard]] static Branches branches_of(duckdb::Expression& expression);

    /// The fields of all `ROW(...)` constructors that may compute the rows in this value, at any
    /// depth. Empty if the value has no rows.
    [[nodiscard]] Branches fields_of(duckdb::Expression& rows) const;
    /// Whether any of `fields_of(rows)` is a `char(n)`.
    [[nodiscard]] bool has_padded_field(duckdb::Expression& rows);

  private:
    struct Constructors {
        std::vector<duckdb::BoundFunctionExpression*> calls;
        std::set<std::pair<duckdb::idx_t, duckdb::idx_t>> visited_columns;
    };

    void collect(duckdb::Expression& rows, Constructors& found) const;
    void collect(duckdb::ColumnBinding column, Constructors& found) const;
    std::string type_of_field(duckdb::BoundFunctionExpression& extraction);
    void add(duckdb::LogicalOperator& plan, duckdb::LogicalOperator* correlating_join = nullptr);
    std::string type_in(duckdb::LogicalOperator& source, duckdb::ColumnBinding binding);
    std::string type_of_call(std::string_view name, duckdb::vector<BoundPtr>& arguments);
    std::string common_type(const Branches& branches);

    std::map<duckdb::idx_t, duckdb::LogicalOperator*> by_index_;
    std::map<std::pair<duckdb::idx_t, duckdb::idx_t>, std::string> types_;
    std::vector<std::string> row_types_;
    std::map<const duckdb::Expression*, std::string> field_types_;
};

/// The declared types for a table that stores the query's columns, whose types are `types`.
[[nodiscard]] std::vector<std::string> stored_types_of(
    ColumnOrigins& origins, duckdb::LogicalOperator& query,
    const duckdb::vector<duckdb::LogicalType>& types);

/// Records have no padding, so a table cannot store a mix of `char(n)` lengths, or a row with a
/// `char(n)` field. Returns the position of the query's first such column.
[[nodiscard]] std::optional<std::size_t> find_unstorable_column(
    ColumnOrigins& origins, duckdb::LogicalOperator& query,
    const duckdb::vector<duckdb::LogicalType>& types);
[[noreturn]] void reject_unstorable_column(const std::string& name);

/// Returns an empty string if the table has no such column, and for most types in a temporary table
/// that was created from a query.
[[nodiscard]] std::string declared_type_of(const duckdb::TableCatalogEntry& table,
                                           const std::string& column);

/// Null unless the operator is an INSERT, UPDATE, DELETE or MERGE.
[[nodiscard]] const duckdb::TableCatalogEntry* write_target(duckdb::LogicalOperator& plan);

[[nodiscard]] duckdb::Expression& without_casts(duckdb::Expression& expression);
[[nodiscard]] bool contains_rows(const duckdb::LogicalType& type);
/// Whether the expression is `(row).field`.
[[nodiscard]] bool is_field_selection(const duckdb::Expression& expression);

}  // namespace dlog::duck
