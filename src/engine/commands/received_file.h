/// Buffers a file that a client uploads.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Stores the bytes in blocks of DuckDB's buffer manager, so they count as statement memory and
/// spill, encrypted, to the spill directory within its limit. The destructor frees them. Throws
/// DuckDB exceptions. Must not outlive `database`.
class ReceivedFile {
  public:
    explicit ReceivedFile(duckdb::DatabaseInstance& database);
    ReceivedFile(const ReceivedFile&) = delete;
    ReceivedFile& operator=(const ReceivedFile&) = delete;
    ~ReceivedFile();

    void append(std::string_view bytes);
    /// Throws if the file ends before `at + count`.
    void read(std::size_t at, std::size_t count, void* to) const;
    [[nodiscard]] std::size_t size() const { return size_; }
    /// Unique in the process, because DuckDB caches the contents of files by their names.
    [[nodiscard]] const std::string& name() const { return name_; }

    /// Returns a file system that contains only this file. It must not outlive the file.
    [[nodiscard]] duckdb::unique_ptr<duckdb::FileSystem> file_system() const;

  private:
    duckdb::DatabaseInstance& database_;
    duckdb::BufferManager& buffers_;
    const std::string name_;
    std::vector<duckdb::shared_ptr<duckdb::BlockHandle>> blocks_;
    std::size_t size_ = 0;
};

}  // namespace dlog::duck
