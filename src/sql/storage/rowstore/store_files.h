/// The files that persist row stores across restarts, and the copies of them sent to other nodes.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "contract/table_copy.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// The name prefix of all row store databases. Statements may not refer to them.
constexpr const char* kStorePrefix = "dlog_view_";
/// The ATTACH options for row stores. Finding a row by key reads a whole row group, which has
/// 122,880 rows by default.
constexpr const char* kAttached = " (HIDDEN true, ROW_GROUP_SIZE 16384)";
/// Marks the name of a temporary file, which the next process removes: a substitute for a file that
/// was still open, or a copy in transit.
constexpr char kTempMark = '~';

/// Reserves a file, because two DuckDB instances in a process must not open the same one. Returns
/// false if it is already reserved.
bool take_file(const std::string& file);
void release_file(const std::string& file);
/// Removes the file and its DuckDB write-ahead log.
void remove_file(const std::string& file);
/// Creates the row store directory, and removes temporary and long-unused files from it.
void clean_dir(const std::string& dir);

/// Runs one statement, and throws if it fails.
duckdb::unique_ptr<duckdb::MaterializedQueryResult> run(duckdb::Connection& connection,
                                                        const std::string& sql);

/// Reserves a temporary file name next to a row store's file. The destructor deletes the file.
class TempStoreFile {
  public:
    explicit TempStoreFile(const std::string& view_file);
    TempStoreFile(const TempStoreFile&) = delete;
    TempStoreFile& operator=(const TempStoreFile&) = delete;
    ~TempStoreFile();
    const std::string& path() const { return path_; }

  private:
    std::string path_;
};

/// Copies a row store's tables from one DuckDB snapshot, without blocking other threads. Throws on
/// errors, and soon after `is_unwanted` becomes true.
std::unique_ptr<contract::TableCopy> copy_store(duckdb::DatabaseInstance& instance,
                                                const std::string& database,
                                                const std::string& view_file,
                                                const std::atomic<bool>& is_unwanted);

/// Returns false if the copy ends early or the file cannot be written. Throws if the statement is
/// interrupted.
bool write_copy(duckdb::ClientContext& context, contract::TableCopy& copy, const std::string& file);

}  // namespace dlog::duck
