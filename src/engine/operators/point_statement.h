/// A fast path for SELECT, INSERT, UPDATE and DELETE of one row of a keyed table, identified by its
/// full primary key, and for INSERT of one row into any table. Most application statements are of
/// this kind, and DuckDB takes longer to plan one than everything else takes.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "contract/log.h"
#include "duck/duckdb.h"
#include "operators/keyed_write.h"

namespace dlog::duck {

/// A value in a statement: a constant or a parameter, optionally inside a CAST, or the time.
struct GivenValue {
    duckdb::Value constant;
    std::optional<std::size_t> parameter;
    bool is_now = false;  ///< CURRENT_TIMESTAMP
    /// The value's type before it is cast to the column's type.
    duckdb::LogicalType type;
    /// 1 adds this value to the column's old value, -1 subtracts it, and 0 assigns it.
    int sign = 0;
};

/// A parsed single-row statement.
struct PointStatement {
    struct PointResult {
        /// The row that a SELECT returns; null if there is none.
        duckdb::unique_ptr<duckdb::DataChunk> row = nullptr;
        std::uint64_t changed_count = 0;
    };

    /// Returns null if the statement does not qualify. Requires an active transaction, like `run`.
    static std::unique_ptr<PointStatement> recognize(duckdb::ClientContext& context,
                                                     const duckdb::SQLStatement& statement);
    /// Returns nothing, and leaves the transaction unchanged, if DuckDB must execute the statement.
    std::optional<PointResult> run(duckdb::ClientContext& context,
                                   const std::vector<duckdb::Value>& parameters) const;

    std::string schema;
    std::string table;
    std::vector<contract::Field> fields;  ///< the table's declared columns
    std::optional<Action> action;         ///< unset for SELECT
    /// The primary key values that select the row, and the values to write, by column.
    std::map<duckdb::idx_t, GivenValue> key;
    std::map<duckdb::idx_t, GivenValue> values;
    std::optional<GivenValue> limit;
    /// The columns to read from the row, as positions in `KeyedRows::types`.
    std::vector<duckdb::idx_t> columns;
    /// The types of $1, $2 and so on.
    std::vector<duckdb::LogicalType> parameter_types;
    /// The names and types of the columns that a SELECT returns.
    std::vector<std::string> names;
    duckdb::vector<duckdb::LogicalType> types;
};

}  // namespace dlog::duck
