/// A file that a client sends.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "duck/duckdb.h"

namespace dlog::duck {

/// The bytes lie in blocks of DuckDB's buffer manager. So they count as a statement's memory, go
/// encrypted to the spill folder within its limit, and are removed with this object. Throws
/// DuckDB's exceptions. Must not outlive `database`.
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

    /// A file system that has this file and no other. Must not outlive the file.
    [[nodiscard]] duckdb::unique_ptr<duckdb::FileSystem> file_system() const;

  private:
    duckdb::DatabaseInstance& database_;
    duckdb::BufferManager& buffers_;
    const std::string name_;
    std::vector<duckdb::shared_ptr<duckdb::BlockHandle>> blocks_;
    std::size_t size_ = 0;
};

}  // namespace dlog::duck
