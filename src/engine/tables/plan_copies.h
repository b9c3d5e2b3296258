/// How DuckDB copies and compares parts of plans: it writes them as bytes. A scan of a topic writes
/// all that decides which rows it gives, else one topic would stand in for another.
#pragma once

#include "duck/duckdb.h"
#include "tables/table.h"

namespace dlog::duck {

void write_table(duckdb::Serializer& to, const LogTable& table);
/// Finds the table that `write_table` named, in the same transaction.
LogTable& read_table(duckdb::Deserializer& from);

void write_scan(duckdb::Serializer& to, duckdb::optional_ptr<duckdb::FunctionData> data,
                const duckdb::TableFunction& function);
duckdb::unique_ptr<duckdb::FunctionData> read_scan(duckdb::Deserializer& from,
                                                   duckdb::TableFunction& function);

/// Adds a function that statements may name. It is also found when the bytes of a plan are read.
void add_table_function(duckdb::DatabaseInstance& database, duckdb::TableFunction function);

}  // namespace dlog::duck
