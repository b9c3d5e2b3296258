/// SQL for solutions, which all parts of the translator take and return.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "sparql/query.h"

namespace dlog::sparql {

/// 'text' for SQL.
[[nodiscard]] std::string quoted(std::string_view text);
/// The column of a variable: `v7`.
[[nodiscard]] std::string column_name(int variable);

struct Column {
    int variable = kNoVariable;
    /// Some rows may have NULL.
    bool may_be_unbound = false;
};

/// Solutions as a SELECT with a column for each variable.
struct Relation {
    std::string sql;
    std::vector<Column> columns;
    /// It is one solution without variables, so joining it changes nothing.
    bool is_unit = false;

    [[nodiscard]] const Column* find(int variable) const;
    [[nodiscard]] bool is_certain(int variable) const {
        const Column* const column = find(variable);
        return column != nullptr && !column->may_be_unbound;
    }
};

[[nodiscard]] Relation unit_relation();

/// The rows that expressions are evaluated over; SQL calls them `l`.
class Rows {
  public:
    /// `number` is a new variable.
    Rows(Relation relation, int number) : relation_(std::move(relation)), number_(number) {}

    [[nodiscard]] const Relation& relation() const { return relation_; }
    [[nodiscard]] int number() const { return number_; }
    /// The rows with a number each, for a group that begins with them. SQL computes them once.
    [[nodiscard]] const Relation& numbered();
    /// `l.v0, l.v1`.
    [[nodiscard]] std::string columns() const;
    /// "SELECT list FROM the rows rest". Call it last: it depends on whether they are numbered.
    [[nodiscard]] std::string select(std::string_view list, std::string_view rest = {}) const;
    /// A SELECT that reads `numbered`, with what it reads before it.
    [[nodiscard]] std::string with(std::string_view select) const;

  private:
    Relation relation_;
    int number_;
    Relation numbered_;
};

/// The condition under which solutions `l` and `r` go together: no variable has two values.
[[nodiscard]] std::string compatibility(const Relation& l, const Relation& r);

}  // namespace dlog::sparql
