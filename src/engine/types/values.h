/// Between DuckDB's vectors and the door's: types, chunks of rows, and parameters as text.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "duck/duckdb.h"
#include "contract/engine.h"

namespace dlog::duck {

/// How lists of lists and lists of JSON are shown. Other lists are always arrays.
enum class DeepLists : std::uint8_t { kJson, kArrays };

/// A column of this type, as the door describes it.
contract::Column column_of(const std::string& name, const duckdb::LogicalType& type,
                         DeepLists deep_lists = DeepLists::kJson);

/// A parameter that PostgreSQL's text form gives.
duckdb::Value parameter_of(duckdb::ClientContext& context, const std::optional<std::string>& text,
                           const duckdb::LogicalType& type);

/// Throws 08P01 if a statement gets more or fewer values than it has parameters.
void check_value_count(std::size_t parameters, std::size_t values);

/// Shows DuckDB's chunks as the door's. The last chunk shown lives until the next one.
class ChunkView {
  public:
    explicit ChunkView(duckdb::vector<duckdb::LogicalType> types,
                       DeepLists deep_lists = DeepLists::kJson);

    const contract::Chunk& show(duckdb::ClientContext& context,
                              duckdb::unique_ptr<duckdb::DataChunk> rows);

  private:
    struct Column {
        /// The type in memory that stands for the interface's type; DuckDB casts to it.
        duckdb::LogicalType stored;
        bool is_text = false;
        bool is_list = false;
        std::unique_ptr<duckdb::Vector> cast;
        std::vector<std::string_view> texts;
        std::vector<std::string> written;
        std::array<bool, STANDARD_VECTOR_SIZE> is_null = {};
    };

    void show(duckdb::ClientContext& context, Column& column, duckdb::Vector& vector,
              contract::Values& to);

    duckdb::vector<duckdb::LogicalType> types_;
    std::vector<std::unique_ptr<Column>> columns_;
    duckdb::unique_ptr<duckdb::DataChunk> rows_;
    contract::Chunk chunk_;
};

}  // namespace dlog::duck
