/// Arrow's IPC streaming format: a schema, batches of rows, and an end (Arrow's columnar format,
/// "Serialization and Interprocess Communication"). Pure: what DuckDB gives by Arrow's C data
/// interface becomes bytes.
#pragma once

#include <string>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Throws if a column's type is not among those that answers have.
void append_arrow_schema(std::string& to, const ArrowSchema& schema);
/// `array` is a struct whose members are the columns, as `schema` says.
void append_arrow_batch(std::string& to, const ArrowSchema& schema, const ArrowArray& array);
void append_arrow_end(std::string& to);

}  // namespace dlog::duck
