/// Prints floating-point numbers as DuckDB 1.5 does.
#pragma once

#include <string>

namespace dlog::schema {

/// Returns the shortest text that reads back as the number: `0.1`, `100.0`, `1e+16`.
[[nodiscard]] std::string written_float(float number);
[[nodiscard]] std::string written_float(double number);

}  // namespace dlog::schema
