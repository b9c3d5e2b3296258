/// The locations of the SQL engines' files in the data directory.
#pragma once

#include <string>
#include <vector>

#include "base/ids.h"
#include "port/disk.h"
#include "port/task.h"

namespace dlog::node {

/// The directory of the SQL engines, relative to the data directory. Each set of privileges has its
/// own engine and subdirectory, except that of unrestricted users.
inline constexpr const char* kEnginesDir = "/sql-engines";
/// The directory of Parquet column files, relative to a SQL engine's directory.
inline constexpr const char* kColumnsDir = "/sql-columns";

/// Formats a topic id as the engines use it, including in their file names.
[[nodiscard]] std::string id_text(TopicId id);

/// `privileges` is a `supervisor::Privileges::name`.
[[nodiscard]] std::string engine_dir(const std::string& data_dir, const std::string& privileges);

/// An engine's directory of column files. The sandbox lets the engine create only regular files in
/// it. The engine chooses their names, so the names are untrusted.
struct ColumnDirectory {
    std::string privileges;
    std::string path;
    std::vector<std::string> names;
};

/// Returns the non-empty directories of column files.
[[nodiscard]] port::Task<std::vector<ColumnDirectory>> list_column_dirs(port::Disk* disk,
                                                                        std::string data_dir);

}  // namespace dlog::node
