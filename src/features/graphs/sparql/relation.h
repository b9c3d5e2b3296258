/// The SQL representation of a solution sequence, which all translator functions take and return.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "graphs/sparql/query.h"

namespace dlog::sparql {

/// Quotes a string as an SQL literal.
[[nodiscard]] std::string quoted(std::string_view text);
/// Returns a variable's column name, such as `v7`.
[[nodiscard]] std::string column_name(int variable);

struct Column {
    int variable = kNoVariable;
    /// Some rows may have NULL.
    bool may_be_unbound = false;
};

/// A solution sequence, as a SELECT with one column per variable.
struct Relation {
    std::string sql;
    std::vector<Column> columns;
    /// The relation is the join identity: a single solution without bindings.
    bool is_unit = false;

    [[nodiscard]] const Column* find(int variable) const;
    [[nodiscard]] bool is_certain(int variable) const {
        const Column* const column = find(variable);
        return column != nullptr && !column->may_be_unbound;
    }
};

[[nodiscard]] Relation unit_relation();

/// The input rows of an expression, aliased `l` in the SQL.
class Rows {
  public:
    /// `number` is an unused variable for the row number column.
    Rows(Relation relation, int number) : relation_(std::move(relation)), number_(number) {}

    [[nodiscard]] const Relation& relation() const { return relation_; }
    [[nodiscard]] int number() const { return number_; }
    /// Returns the rows with a row number column, as the input of a nested group. They are
    /// materialized once.
    [[nodiscard]] const Relation& numbered();
    /// Returns the column list, such as `l.v0, l.v1`.
    [[nodiscard]] std::string columns() const;
    /// Returns "SELECT list FROM <rows> rest". Call it last, since the SQL depends on whether
    /// `numbered` was called.
    [[nodiscard]] std::string select(std::string_view list, std::string_view rest = {}) const;
    /// Prefixes a SELECT that reads `numbered` with the WITH clause that defines those rows.
    [[nodiscard]] std::string with(std::string_view select) const;

  private:
    Relation relation_;
    int number_;
    Relation numbered_;
};

/// Returns the SQL condition that solutions `l` and `r` are compatible: no variable is bound to
/// different values.
[[nodiscard]] std::string compatibility(const Relation& l, const Relation& r);

}  // namespace dlog::sparql
