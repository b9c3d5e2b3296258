#include "node/engine_directories.h"

#include <utility>

#include "base/hex.h"

namespace dlog::node {

std::string id_text(TopicId id) {
    return hex(id.high, 16) + hex(id.low, 16);
}

std::string engine_dir(const std::string& data_dir, const std::string& privileges) {
    return privileges.empty() ? data_dir : data_dir + kEnginesDir + "/" + privileges;
}

port::Task<std::vector<ColumnDirectory>> list_column_dirs(port::Disk* disk, std::string data_dir) {
    std::vector<std::string> all_privileges{""};
    if (const auto others = co_await disk->list(data_dir + kEnginesDir)) {
        all_privileges.insert(all_privileges.end(), others->begin(), others->end());
    }
    std::vector<ColumnDirectory> dirs;
    for (const std::string& privileges : all_privileges) {
        const std::string path = engine_dir(data_dir, privileges) + kColumnsDir;
        auto names = co_await disk->list(path);
        if (!names || names->empty()) continue;
        dirs.push_back({.privileges = privileges, .path = path, .names = *std::move(names)});
    }
    co_return dirs;
}

}  // namespace dlog::node
