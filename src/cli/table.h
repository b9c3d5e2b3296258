/// Formats rows as an aligned text table.
#pragma once

#include <string>
#include <vector>

namespace dlog::cli {

/// Pads every column but the last to its widest cell, with two spaces before each column. All rows
/// must have the same number of cells. Cells are sanitized with `printable`.
[[nodiscard]] std::string table_text(std::vector<std::vector<std::string>> rows);

}  // namespace dlog::cli
