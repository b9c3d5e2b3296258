/// Checks the types and values that DuckDB has read from a Parquet or Arrow file.
///
/// DuckDB trusts such files. It crashes when it prints a negative TIME, and it drops the
/// nanoseconds that its types cannot hold.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "duck/duckdb.h"

struct ArrowArray;
struct ArrowSchema;

namespace dlog::duck {

/// Returns a description of the part of the type that cannot be imported.
[[nodiscard]] std::optional<std::string> unsupported_part(const duckdb::LogicalType& type);

/// Whether each value, at any depth, is in the range of its type. May flatten the vector.
[[nodiscard]] bool are_in_range(duckdb::Vector& values, std::size_t count);

/// Whether DuckDB drops nanoseconds when it reads a Parquet column as `type`. `raw` is the same
/// column, read through `iceberg::with_raw_nanoseconds`. Flattens the vector.
[[nodiscard]] bool loses_nanoseconds(duckdb::Vector& raw, std::size_t count,
                                     const duckdb::LogicalType& type);
/// Whether DuckDB drops nanoseconds when it reads the Arrow array, which must be valid.
[[nodiscard]] bool loses_nanoseconds(const ArrowArray& array, const ArrowSchema& schema);

}  // namespace dlog::duck
