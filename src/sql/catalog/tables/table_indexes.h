/// Lists a table's indexes: its PRIMARY KEY, and those in the topic setting `indexes`.
#pragma once

#include <string>
#include <vector>

#include "duck/duckdb.h"
#include "schema/indexes.h"
#include "tables/keyed_table.h"

namespace dlog::duck {

struct SortColumn {
    duckdb::idx_t column = 0;  ///< a position among the table's own columns
    bool is_descending = false;
};

/// An index that keeps the rows in the order of its columns. NULL counts as the greatest value.
struct TableIndex {
    std::string name;
    std::vector<SortColumn> columns = {};
    /// False for the implicit index of the PRIMARY KEY.
    bool is_declared = true;
};

/// Whether an index can keep values of this type in order.
[[nodiscard]] bool is_sortable(const duckdb::LogicalType& type);

/// Parses the topic setting `indexes`, including entries that name a nonexistent column.
[[nodiscard]] std::vector<schema::Index> declared_indexes(const contract::Topic& topic);
/// The name of the index of the PRIMARY KEY, as in PostgreSQL.
[[nodiscard]] std::string key_index_name(const contract::Topic& topic);
/// Throws SQLSTATE 23505 for a record key that already has a row.
[[noreturn]] void reject_duplicate_key(const contract::Topic& topic, const std::string& key);

/// The indexes that can serve a statement. The PRIMARY KEY comes first.
[[nodiscard]] std::vector<TableIndex> usable_indexes(const KeyedTable& table);

}  // namespace dlog::duck
