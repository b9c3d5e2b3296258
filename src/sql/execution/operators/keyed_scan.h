/// Reads keyed tables (tables with a PRIMARY KEY), through a plan or by direct lookup.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <duckdb/planner/planner_extension.hpp>

#include "duck/duckdb.h"
#include "rowstore/row_lookup.h"
#include "tables/keyed_table.h"

namespace dlog::duck {

/// The `search` module rewrites a bound plan with these, before its keyed scans are expanded.
struct SearchPasses : duckdb::PlannerExtensionInfo {
    /// Runs once, before any scan is replaced.
    std::function<void(duckdb::ClientContext&, duckdb::LogicalOperator& plan)> prepare;
    /// Runs for each scan that no other index serves. It may modify the scan of a log, and returns
    /// its replacement or null. `above` lists the operators from the root to the scan's parent.
    std::function<duckdb::unique_ptr<duckdb::LogicalOperator>(
        duckdb::ClientContext&, duckdb::LogicalGet& scan,
        std::span<duckdb::LogicalOperator* const> above)>
        replace_scan;
};

/// Registers a planner hook that replaces each placeholder scan of a keyed table by a query of its
/// rows as of the statement's snapshot.
void register_keyed_tables(duckdb::DBConfig& config, SearchPasses search);
/// Call this after the disallowed functions have been removed from the catalog.
void add_changes_function(duckdb::DatabaseInstance& database);

/// Returns null if the name refers to a view, a temporary table or any other object.
LogTable* find_log_table(duckdb::ClientContext& context, const std::string& schema,
                         const std::string& name);
/// Like `find_log_table`, but also returns null for a table without a PRIMARY KEY.
KeyedTable* find_keyed_table(duckdb::ClientContext& context, const std::string& schema,
                             const std::string& name);

/// Returns the position of a scan column in `KeyedRows::types`, or nothing for a constant column.
std::optional<duckdb::idx_t> keyed_column_place(const KeyedTable& table, duckdb::column_t column);

/// Returns the record key of the row with these primary key values, which have the columns' types.
std::string record_key_of(const KeyedTable& table, const std::vector<duckdb::Value>& key);

struct FoundRow {
    /// False if there is no index yet, so the caller must fall back to a plan.
    bool is_known = true;
    /// Null if no row has the key.
    duckdb::unique_ptr<duckdb::DataChunk> row = nullptr;
};
/// Finds a row by its full primary key in the transaction's snapshot, including its own writes.
/// `key` has one value of the right type for each of `KeyedTable::key_columns`. The row begins with
/// `columns`, which are positions in `KeyedRows::types`. `will_lock` promises that the caller locks
/// the row.
FoundRow look_up_row(duckdb::ClientContext& context, KeyedTable& table,
                     const std::vector<duckdb::Value>& key,
                     const std::vector<duckdb::idx_t>& columns, bool will_lock = false);

/// Opens a lookup on the transaction's snapshot without its own writes, or on the table as of `at`.
/// It searches only `partitions`, or all partitions if that is empty.
RowLookup open_lookup(duckdb::ClientContext& context, KeyedTable& table,
                      std::vector<duckdb::idx_t> columns, const std::optional<PointInTime>& at = {},
                      std::span<const std::int32_t> partitions = {});

/// Returns one of `keys` that has a row in the transaction's snapshot, ignoring its own writes.
/// Returns nothing if none has.
std::optional<std::string> find_row(duckdb::ClientContext& context, KeyedTable& table,
                                    const std::vector<std::string>& keys);

}  // namespace dlog::duck
