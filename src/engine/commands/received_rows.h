/// The rows of a Parquet file that a client has sent.
#pragma once

#include <memory>
#include <string>

#include "duck/duckdb.h"
#include "duck/parquet_file.h"
#include "commands/received_file.h"

namespace dlog::duck {

/// Reads the file once, in its order. It uses a connection of its own
/// whose only file is this one. Throws 22P04 if the file is damaged. For one thread at a time.
class ReceivedRows {
  public:
    /// Reads the description of the columns. `file` outlives this object.
    ReceivedRows(duckdb::DatabaseInstance& database, const ReceivedFile& file);

    [[nodiscard]] const duckdb::vector<std::string>& names() const { return file_->names(); }
    [[nodiscard]] const duckdb::vector<duckdb::LogicalType>& types() const {
        return file_->types();
    }

    /// Chooses the columns that `read` returns. To be called once, and with no column twice.
    void start(const duckdb::vector<duckdb::column_t>& columns);
    /// Leaves `out` empty at the end.
    void read(duckdb::DataChunk& out);

  private:
    duckdb::Connection connection_;
    std::unique_ptr<ParquetFile> file_;
    /// Null before `start`.
    std::unique_ptr<ParquetFile::Reader> reader_;
};

}  // namespace dlog::duck
