/// The part of PostgreSQL's catalog that is the same in every database. Each file of `facts/` is
/// parsed when it is first needed, by any thread, and kept.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "pgcatalog/rows.h"

namespace dlog::pgcatalog {

/// The file of this name, without its ending; empty if there is none. The build defines it.
[[nodiscard]] std::string_view fact_text(std::string_view name);

/// The rows of a table such as `pg_type`, in the order of their first column. There are also
/// `relations`, with the catalog's own tables and views, and `keywords`. Empty for other names.
[[nodiscard]] const Rows& fixed_rows(std::string_view table);

/// One row of `fixed_rows`.
class Fact {
  public:
    Fact(const Rows& rows, std::size_t row) : rows_(&rows), row_(row) {}
    [[nodiscard]] const Cell& operator[](std::string_view column) const {
        return rows_->column(column)[row_];
    }

  private:
    const Rows* rows_;
    std::size_t row_;
};

/// Finds a row by the number in its first column.
[[nodiscard]] std::optional<Fact> find_fact(std::string_view table, Oid oid);
/// Finds the first row that has this text in the column.
[[nodiscard]] std::optional<Fact> find_fact(std::string_view table, std::string_view column,
                                            std::string_view text);

}  // namespace dlog::pgcatalog
