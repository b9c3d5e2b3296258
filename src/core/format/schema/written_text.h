/// Recognizes the canonical text form in which DuckDB 1.5 prints values. Internal to this module.
#pragma once

#include <string>
#include <string_view>

#include "schema/column_type.h"

namespace dlog::schema {

/// Returns true if `text` is DuckDB's canonical form of its value: `1` is, but `01` and `1.0` are
/// not. `text` must already be valid for the type.
[[nodiscard]] bool is_written(std::string_view text, const ColumnType& type);

/// Returns the shortest text that reads back as the number: `0.1`, `100.0`, `1e+16`.
[[nodiscard]] std::string written_float(float number);
[[nodiscard]] std::string written_float(double number);

}  // namespace dlog::schema
