/// Turns a report of `dlog top` into tables of text, for plain output and for the screen.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "monitor/report.h"

namespace dlog::cli {

struct Column {
    std::string_view title;
    /// The key that sorts by this column.
    char letter = 0;
    /// Numbers are aligned to the right and sorted with the largest first.
    bool is_number = false;
};

struct Cell {
    std::string text;   ///< printable
    double number = 0;  ///< by which columns of numbers are sorted
};

struct Table {
    std::string_view name;  ///< "topics"
    std::vector<Column> columns;
    std::vector<std::vector<Cell>> rows;
};

/// Nodes, topics, groups and requests, in this order. Requests have no rows without metrics.
[[nodiscard]] std::vector<Table> tables_of(const monitor::Report& report);

/// All tables that have rows, one below the other, with two blanks between columns.
[[nodiscard]] std::string plain_text(const std::vector<Table>& tables);

}  // namespace dlog::cli
