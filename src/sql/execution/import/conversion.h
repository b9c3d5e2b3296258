/// Converts a file's values to the types of the table, and never changes a value in doing so.
///
/// A cast would round 1.5 to an integer, drop the time of a date, or omit a STRUCT's undeclared
/// member. Here each of these is a fault of its row, at any depth of nesting.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "contract/import_command.h"
#include "duck/duckdb.h"
#include "import/file_reader.h"

namespace dlog::duck {

/// Converts one value for each entry of `faults`, and records the fault of a row that has none yet.
/// The cell of such a row is unspecified. `source` is flattened.
[[nodiscard]] duckdb::Vector convert_exactly(duckdb::ClientContext& context, duckdb::Vector& source,
                                             const ColumnPlan& column, contract::DateOrder order,
                                             std::vector<std::optional<RowFault>>& faults);

/// Returns the type with the same nesting, and with text in place of each scalar.
[[nodiscard]] duckdb::LogicalType text_form(const duckdb::LogicalType& type);

/// The result has no column yet.
[[nodiscard]] RowFault misfit_fault(std::string_view value, const std::string& type);
[[nodiscard]] RowFault undeclared_member_fault(std::string path);

}  // namespace dlog::duck
