/// Turns a `dlog top` report into text tables, for plain output and for the screen.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "console/monitor/report.h"

namespace dlog::cli {

struct Column {
    std::string_view title;
    /// The key that sorts by this column.
    char letter = 0;
    /// Numeric columns are right-aligned and sorted in descending order.
    bool is_number = false;
};

struct Cell {
    std::string text;   ///< printable
    double number = 0;  ///< the sort key in numeric columns
};

struct Table {
    std::string_view name;  ///< for example "topics"
    std::vector<Column> columns;
    std::vector<std::vector<Cell>> rows;
};

/// Returns the node, topic, group and request tables, in that order. The request table is empty
/// without metrics.
[[nodiscard]] std::vector<Table> tables_of(const monitor::Report& report);

/// Formats all non-empty tables, with two spaces between columns.
[[nodiscard]] std::string plain_text(const std::vector<Table>& tables);

}  // namespace dlog::cli
