/// Serializes data from Arrow's C data interface into Arrow's IPC streaming format: a schema,
/// record batches, and an end marker (Arrow's columnar format, "Serialization and Interprocess
/// Communication"). It does no I/O.
#pragma once

#include <string>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Throws if a column has a type that query results cannot contain.
void append_arrow_schema(std::string& to, const ArrowSchema& schema);
/// `array` is a struct array with one member per column, as described by `schema`.
void append_arrow_batch(std::string& to, const ArrowSchema& schema, const ArrowArray& array);
void append_arrow_end(std::string& to);

}  // namespace dlog::duck
