/// The protocol by which the parsed rows of COPY FROM STDIN are sent to the engine.
#pragma once

#include <string>
#include <string_view>

namespace dlog::contract {

inline constexpr std::string_view kCopiedRowsStart = "INSERT INTO ";
inline constexpr std::string_view kCopiedRowsEnd = " OVERRIDING SYSTEM VALUE FROM copied_rows()";
/// `SELECT * FROM table` with this alias returns the columns that COPY uses by default, which
/// exclude generated columns.
inline constexpr std::string_view kCopiedTableAlias = " AS dlog_copied_table";

/// Returns a statement that takes the values of any number of rows, row by row, in PostgreSQL's
/// text format. If one value causes an error, `Error::position` is its 1-based index, and otherwise
/// 0. A last run without values checks the references between the rows. `table` and `columns` are
/// SQL text; `columns` is parenthesized or empty.
[[nodiscard]] inline std::string copied_rows_text(std::string_view table,
                                                  std::string_view columns) {
    std::string text(kCopiedRowsStart);
    return text.append(table).append(" ").append(columns).append(kCopiedRowsEnd);
}

}  // namespace dlog::contract
