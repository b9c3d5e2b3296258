/// Converts between DuckDB and the `contract` interface: types, chunks of rows, and text
/// parameters.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "contract/engine.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// The output format for lists of lists and lists of JSON. Other lists are always arrays.
enum class DeepLists : std::uint8_t { kJson, kArrays };

/// Returns the `contract::Column` that describes a result column of this type.
contract::Column column_of(const std::string& name, const duckdb::LogicalType& type,
                           DeepLists deep_lists = DeepLists::kJson);

/// Returns the types of the plan's outputs as PostgreSQL clients get them. A whole-row reference
/// and a pair of `json_each()` become unnamed rows, which are sent as records. Any other STRUCT is
/// a document, and is sent as JSON. An array of fixed size becomes an array of any size.
duckdb::vector<duckdb::LogicalType> types_for_postgres(duckdb::vector<duckdb::LogicalType> types,
                                                       duckdb::LogicalOperator* plan);

/// Parses a parameter value in PostgreSQL's text format.
duckdb::Value parameter_of(duckdb::ClientContext& context, const std::optional<std::string>& text,
                           const duckdb::LogicalType& type);

/// Throws 08P01 if the number of values differs from the number of parameters.
void check_value_count(std::size_t parameters, std::size_t values);

/// Presents DuckDB chunks as `contract::Chunk`. Each result is valid until the next call of `show`.
class ChunkView {
  public:
    explicit ChunkView(duckdb::vector<duckdb::LogicalType> types,
                       DeepLists deep_lists = DeepLists::kJson);

    const contract::Chunk& show(duckdb::ClientContext& context,
                                duckdb::unique_ptr<duckdb::DataChunk> rows);

  private:
    struct Column {
        /// The DuckDB type to cast to, whose memory layout matches the `contract` type.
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
