/// Which indexes a table has: its PRIMARY KEY, and those of its topic's setting `indexes`.
#pragma once

#include <string>
#include <vector>

#include "duck/duckdb.h"
#include "tables/keyed_table.h"
#include "schema/indexes.h"

namespace dlog::duck {

struct SortColumn {
    duckdb::idx_t column = 0;  ///< among the table's own
    bool is_descending = false;
};

/// An index that keeps the rows in the order of its columns. NULL counts as the greatest value.
struct TableIndex {
    std::string name;
    std::vector<SortColumn> columns = {};
    /// False for the PRIMARY KEY, which has an index although nobody has asked for it.
    bool is_declared = true;
};

/// Whether an index can keep values of this type in order.
[[nodiscard]] bool is_sortable(const duckdb::LogicalType& type);

/// The lines of the setting, with those that name a column which does not exist.
[[nodiscard]] std::vector<schema::Index> declared_indexes(const contract::Topic& topic);
/// The name of the index of the PRIMARY KEY, as in PostgreSQL.
[[nodiscard]] std::string key_index_name(const contract::Topic& topic);

/// The indexes that can serve a statement. The PRIMARY KEY comes first.
[[nodiscard]] std::vector<TableIndex> usable_indexes(const KeyedTable& table);

}  // namespace dlog::duck
