/// Encodes query results as Parquet or as an Arrow IPC stream.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "contract/engine.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// Writes groups of rows. Throws DuckDB's exceptions.
class FileWriter {
  public:
    explicit FileWriter(duckdb::vector<duckdb::LogicalType> types) : types_(std::move(types)) {}
    FileWriter(const FileWriter&) = delete;
    FileWriter& operator=(const FileWriter&) = delete;
    virtual ~FileWriter() = default;

    /// A group is written when it reaches this many rows, or this many bytes in memory.
    struct Group {
        std::size_t rows = 0;
        std::size_t bytes = 0;
    };
    [[nodiscard]] virtual Group group_max() const = 0;
    virtual void write(duckdb::unique_ptr<duckdb::ColumnDataCollection> group) = 0;
    virtual void finish() = 0;

    /// The columns' types in the file, to which the rows are cast.
    [[nodiscard]] const duckdb::vector<duckdb::LogicalType>& types() const { return types_; }
    /// Returns the bytes written since the last call.
    [[nodiscard]] std::string take() { return std::exchange(bytes_, {}); }

  protected:
    std::string bytes_;

  private:
    const duckdb::vector<duckdb::LogicalType> types_;
};

/// Appends the rows to a group, and casts them to its types.
void append_cast(duckdb::ClientContext& context, duckdb::ColumnDataCollection& group,
                 duckdb::DataChunk& rows);

/// The options of DuckDB's `COPY ... TO` for Parquet.
using ParquetOptions = std::map<std::string, duckdb::Value>;

/// The writer must not outlive `context`.
std::unique_ptr<FileWriter> make_file_writer(duckdb::ClientContext& context,
                                             contract::FileFormat format,
                                             duckdb::vector<std::string> names,
                                             const duckdb::vector<duckdb::LogicalType>& types,
                                             const ParquetOptions& options = {});

/// Like `make_file_writer`, but uses the names and types unchanged.
std::unique_ptr<FileWriter> make_parquet_writer(duckdb::ClientContext& context,
                                                const duckdb::vector<std::string>& names,
                                                duckdb::vector<duckdb::LogicalType> types,
                                                const ParquetOptions& options);

}  // namespace dlog::duck
