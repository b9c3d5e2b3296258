/// The files in which views keep their rows between two runs of a process, and copies of them for
/// other nodes.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "duck/duckdb.h"
#include "contract/table_copy.h"

namespace dlog::duck {

/// The names of all databases of views begin so. Statements may not name them.
constexpr const char* kViewPrefix = "dlog_view_";
/// The options of ATTACH for views. To find a row by its key, a whole row group is read: 122,880
/// rows, unless DuckDB is told otherwise.
constexpr const char* kAttached = " (HIDDEN true, ROW_GROUP_SIZE 16384)";
/// In the name of a file that the next process removes: one that stands in for another, which this
/// process had open, or a copy on its way.
constexpr char kSpareMark = '~';

/// Two DuckDBs of a process must not open one file. Returns false if someone has taken it.
bool take_file(const std::string& file);
void give_back_file(const std::string& file);
/// Also what DuckDB has written beside it.
void remove_file(const std::string& file);
/// Removes what nobody needs any more from the folder of views, which it makes.
void clean_folder(const std::string& folder);

/// Runs one statement; throws its error.
duckdb::unique_ptr<duckdb::MaterializedQueryResult> run(duckdb::Connection& connection,
                                                        const std::string& sql);

/// A name for a file beside that of a view. The file is gone with the object.
class SpareFile {
  public:
    explicit SpareFile(const std::string& view_file);
    SpareFile(const SpareFile&) = delete;
    SpareFile& operator=(const SpareFile&) = delete;
    ~SpareFile();
    const std::string& path() const { return path_; }

  private:
    std::string path_;
};

/// Copies a view's tables as one transaction sees them, so that nobody waits for it. Throws, also
/// soon after `is_unwanted` has become true.
std::unique_ptr<contract::TableCopy> copy_view(duckdb::DatabaseInstance& instance,
                                             const std::string& database,
                                             const std::string& view_file,
                                             const std::atomic<bool>& is_unwanted);

/// Returns false if the copy ends early or the file cannot be written. Throws if the statement is
/// interrupted.
bool write_copy(duckdb::ClientContext& context, contract::TableCopy& copy, const std::string& file);

}  // namespace dlog::duck
