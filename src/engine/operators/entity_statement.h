/// A fast path for queries of the RDF triples of one subject or one object, current or at a point
/// in time: a plain SELECT, or sparql() with a single pattern. An index lookup takes a small
/// fraction of the time that DuckDB needs to plan the statement.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "contract/log.h"
#include "duck/duckdb.h"

namespace dlog::duck {

struct EntityStatement {
    /// `column = 'text'`, or `column = $1` if `text` is unset.
    struct Condition {
        std::size_t column = 0;  ///< a position in `columns`
        std::optional<std::string> text;
    };

    /// Returns null if the statement does not qualify. Requires an active transaction, like `run`.
    static std::unique_ptr<EntityStatement> recognize(duckdb::ClientContext& context,
                                                      const duckdb::SQLStatement& statement);
    /// Returns all result rows, or null if DuckDB must execute the statement.
    duckdb::unique_ptr<duckdb::DataChunk> run(duckdb::ClientContext& context,
                                              const std::vector<duckdb::Value>& parameters) const;

    std::string table;
    std::vector<contract::Field> fields;  ///< the table's declared columns
    /// The AT clause: its unit is TIMESTAMP or VERSION. `at` is null if the statement has no AT.
    std::string unit;
    duckdb::unique_ptr<duckdb::ParsedExpression> at;
    /// The columns that are read, as positions in `KeyedRows::types`, and their types.
    std::vector<duckdb::idx_t> columns;
    duckdb::vector<duckdb::LogicalType> column_types;
    /// The first condition is on the subject or the object.
    std::vector<Condition> conditions;
    /// The ORDER BY columns, as positions in `columns`. All are strings.
    std::vector<std::size_t> order;
    /// The result columns, computed from `columns`.
    duckdb::vector<duckdb::unique_ptr<duckdb::Expression>> outputs;
    std::vector<std::string> names;
    duckdb::vector<duckdb::LogicalType> types;
};

}  // namespace dlog::duck
