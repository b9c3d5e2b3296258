/// DuckDB copies and compares subplans by serializing them. A topic scan must therefore serialize
/// everything that determines its rows, or DuckDB could substitute one topic for another.
#pragma once

#include "duck/duckdb.h"
#include "tables/table.h"

namespace dlog::duck {

void write_table(duckdb::Serializer& to, const LogTable& table);
/// Looks up the table that `write_table` serialized, in the same transaction.
LogTable& read_table(duckdb::Deserializer& from);

void write_scan(duckdb::Serializer& to, duckdb::optional_ptr<duckdb::FunctionData> data,
                const duckdb::TableFunction& function);
duckdb::unique_ptr<duckdb::FunctionData> read_scan(duckdb::Deserializer& from,
                                                   duckdb::TableFunction& function);

/// Registers a table function, so that statements can call it and plan deserialization can find it.
void add_table_function(duckdb::DatabaseInstance& database, duckdb::TableFunction function);

}  // namespace dlog::duck
