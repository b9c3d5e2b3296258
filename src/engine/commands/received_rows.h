/// The rows of a Parquet file that a client has sent.
#pragma once

#include <memory>
#include <string>

#include "commands/received_file.h"
#include "duck/duckdb.h"
#include "duck/parquet_file.h"

namespace dlog::duck {

/// Reads the file once, sequentially, on a separate connection that can access only this file.
/// Throws 22P04 if the file is corrupt. Not thread-safe.
class ReceivedRows {
  public:
    /// Reads the file's schema. `file` must outlive this object.
    ReceivedRows(duckdb::DatabaseInstance& database, const ReceivedFile& file);

    [[nodiscard]] const duckdb::vector<std::string>& names() const { return file_->names(); }
    [[nodiscard]] const duckdb::vector<duckdb::LogicalType>& types() const {
        return file_->types();
    }

    /// Selects the columns that `read` returns. Call it once, without duplicate columns.
    void start(const duckdb::vector<duckdb::column_t>& columns);
    /// Leaves `out` empty at the end of the file.
    void read(duckdb::DataChunk& out);

  private:
    duckdb::Connection connection_;
    std::unique_ptr<ParquetFile> file_;
    /// Null before `start`.
    std::unique_ptr<ParquetFile::Reader> reader_;
};

}  // namespace dlog::duck
