/// Statements that ask for the facts of one subject or of one object, now or at a time: a plain
/// SELECT, or sparql() with a single pattern. An index finds the facts in a small part of the time
/// that DuckDB takes to plan the statement.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "duck/duckdb.h"
#include "contract/log.h"

namespace dlog::duck {

struct EntityStatement {
    /// `column = 'text'`, or `column = $1` if there is no text.
    struct Condition {
        std::size_t column = 0;  ///< a place in `columns`
        std::optional<std::string> text;
    };

    /// Null for every other statement. Called within a transaction, as `run` is.
    static std::unique_ptr<EntityStatement> recognize(duckdb::ClientContext& context,
                                                      const duckdb::SQLStatement& statement);
    /// Returns all rows of the answer. Returns null if DuckDB has to run the statement.
    duckdb::unique_ptr<duckdb::DataChunk> run(duckdb::ClientContext& context,
                                              const std::vector<duckdb::Value>& parameters) const;

    std::string table;
    std::vector<contract::Field> fields;  ///< the table's
    /// The AT clause: its unit is TIMESTAMP or VERSION. `at` is null if the statement has no AT.
    std::string unit;
    duckdb::unique_ptr<duckdb::ParsedExpression> at;
    /// The columns that are read, as places in `KeyedRows::types`, and their types.
    std::vector<duckdb::idx_t> columns;
    duckdb::vector<duckdb::LogicalType> column_types;
    /// The first one is that of the subject or of the object.
    std::vector<Condition> conditions;
    /// ORDER BY, as places in `columns`. All are texts.
    std::vector<std::size_t> order;
    /// The answer's columns, computed of `columns`.
    duckdb::vector<duckdb::unique_ptr<duckdb::Expression>> outputs;
    std::vector<std::string> names;
    duckdb::vector<duckdb::LogicalType> types;
};

}  // namespace dlog::duck
