/// Where the engines of SQL have their files in the data folder.
#pragma once

#include <string>
#include <vector>

#include "base/ids.h"
#include "port/disk.h"
#include "port/task.h"

namespace dlog::node {

/// In the data folder. Has a folder for each set of rights, but for that of users who may do
/// everything.
inline constexpr const char* kEnginesFolder = "/sql-engines";
/// In an engine's folder.
inline constexpr const char* kColumnsFolder = "/sql-columns";

/// A topic's id as engines have it, also in the names of their files.
[[nodiscard]] std::string id_text(TopicId id);

/// `rights` is a `supervisor::Rights::name`.
[[nodiscard]] std::string engine_folder(const std::string& data_dir, const std::string& rights);

/// The sandbox lets an engine make only plain files in it. Their names are the engine's choice, so
/// they prove nothing.
struct ColumnFolder {
    std::string rights;
    std::string path;
    std::vector<std::string> names;
};

/// Returns the folders of column files that are not empty.
[[nodiscard]] port::Task<std::vector<ColumnFolder>> list_column_folders(port::Disk* disk,
                                                                        std::string data_dir);

}  // namespace dlog::node
