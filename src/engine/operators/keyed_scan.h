/// How statements see keyed tables.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "duck/duckdb.h"
#include "tables/keyed_table.h"
#include "rowstore/row_lookup.h"

namespace dlog::duck {

/// Lets a bound plan read the rows of keyed tables: in place of each table's scan it gets the SQL
/// of its rows as of the statement.
void register_keyed_tables(duckdb::DBConfig& config);
/// After the functions that statements may not call are gone.
void add_changes_function(duckdb::DatabaseInstance& database);

/// Null if the name stands for a view, a temporary table or anything else.
KeyedTable* find_keyed_table(duckdb::ClientContext& context, const std::string& schema,
                             const std::string& name);

struct FoundRow {
    /// False if a plan has to find it, since there is no index yet.
    bool is_known = true;
    /// Null if there is none.
    duckdb::unique_ptr<duckdb::DataChunk> row = nullptr;
};
/// Finds a row by its whole key as the transaction sees it, with its own changes. `key` has a value
/// for each of `KeyedTable::key_columns`, and of its type. The row begins with the `columns`, which
/// are places in `KeyedRows::types`.
FoundRow look_up_row(duckdb::ClientContext& context, KeyedTable& table,
                     const std::vector<duckdb::Value>& key,
                     const std::vector<duckdb::idx_t>& columns);

/// Finds rows as the transaction sees the table, but for its own changes; or as they were `at`.
/// It looks only in the `partitions`, unless these are empty.
RowLookup open_lookup(duckdb::ClientContext& context, KeyedTable& table,
                      std::vector<duckdb::idx_t> columns, const std::optional<PointInTime>& at = {},
                      std::span<const std::int32_t> partitions = {});

/// Returns one of the keys that has a row, as the transaction sees the table without its own
/// changes. Returns nothing if none has.
std::optional<std::string> find_row(duckdb::ClientContext& context, KeyedTable& table,
                                    const std::vector<std::string>& keys);

}  // namespace dlog::duck
