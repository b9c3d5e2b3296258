/// SELECT, INSERT, UPDATE and DELETE of one row of a keyed table that the statement names by its
/// whole key. Applications send little else, and planning it takes DuckDB longer than all the rest.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "duck/duckdb.h"
#include "operators/keyed_write.h"
#include "contract/log.h"

namespace dlog::duck {

/// A value in a statement: a constant or a parameter, perhaps within CAST.
struct GivenValue {
    duckdb::Value constant;
    std::optional<std::size_t> parameter;
    /// The type that it has before it is cast to the column's.
    duckdb::LogicalType type;
    /// 1 and -1: the column's old value plus or minus this one.
    int sign = 0;
};

/// The parts of a statement about one row.
struct PointStatement {
    struct Answer {
        /// The row that a SELECT returns; null if there is none.
        duckdb::unique_ptr<duckdb::DataChunk> row = nullptr;
        std::uint64_t changed_count = 0;
    };

    /// Null for every other statement. Called within a transaction, as `run` is.
    static std::unique_ptr<PointStatement> recognize(duckdb::ClientContext& context,
                                                     const duckdb::SQLStatement& statement);
    /// Returns nothing if DuckDB has to run the statement. The transaction is then as before.
    std::optional<Answer> run(duckdb::ClientContext& context,
                              const std::vector<duckdb::Value>& parameters) const;

    std::string schema;
    std::string table;
    std::vector<contract::Field> fields;  ///< the table's
    std::optional<Action> action;       ///< nothing for SELECT
    /// The values that choose the row, and those that are written, by column.
    std::map<duckdb::idx_t, GivenValue> key;
    std::map<duckdb::idx_t, GivenValue> values;
    std::optional<GivenValue> limit;
    /// The columns that are read of the row, as places in `KeyedRows::types`.
    std::vector<duckdb::idx_t> columns;
    /// The types of $1, $2 and so on.
    std::vector<duckdb::LogicalType> parameter_types;
    /// The names and types of the columns that a SELECT returns.
    std::vector<std::string> names;
    duckdb::vector<duckdb::LogicalType> types;
};

}  // namespace dlog::duck
