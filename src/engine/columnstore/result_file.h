/// Answers as files: Parquet, and Arrow's IPC stream.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "duck/duckdb.h"
#include "session/running_query.h"
#include "contract/engine.h"

namespace dlog::duck {

/// Writes groups of rows. Throws DuckDB's exceptions.
class FileWriter {
  public:
    explicit FileWriter(duckdb::vector<duckdb::LogicalType> types) : types_(std::move(types)) {}
    FileWriter(const FileWriter&) = delete;
    FileWriter& operator=(const FileWriter&) = delete;
    virtual ~FileWriter() = default;

    /// A group is written when it has so many rows, or bytes in memory.
    struct Group {
        std::size_t rows = 0;
        std::size_t bytes = 0;
    };
    [[nodiscard]] virtual Group group_most() const = 0;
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

/// Must not outlive `context`.
std::unique_ptr<FileWriter> make_file_writer(duckdb::ClientContext& context,
                                             contract::FileFormat format,
                                             duckdb::vector<std::string> names,
                                             const duckdb::vector<duckdb::LogicalType>& types);

/// The options of DuckDB's `COPY ... TO` for Parquet.
using ParquetOptions = std::map<std::string, duckdb::Value>;
/// Like `make_file_writer`, but it takes names and types as they are.
std::unique_ptr<FileWriter> make_parquet_writer(duckdb::ClientContext& context,
                                                const duckdb::vector<std::string>& names,
                                                duckdb::vector<duckdb::LogicalType> types,
                                                const ParquetOptions& options);

/// The rows of `query` as `writer` writes them, piece after piece.
std::unique_ptr<contract::Rows> file_rows(std::unique_ptr<RunningQuery> query,
                                        std::unique_ptr<FileWriter> writer);

}  // namespace dlog::duck
