#include "node/engine_directories.h"

#include <utility>

#include "base/hex.h"

namespace dlog::node {

std::string id_text(TopicId id) {
    return hex(id.high, 16) + hex(id.low, 16);
}

std::string engine_folder(const std::string& data_dir, const std::string& rights) {
    return rights.empty() ? data_dir : data_dir + kEnginesFolder + "/" + rights;
}

port::Task<std::vector<ColumnFolder>> list_column_folders(port::Disk* disk, std::string data_dir) {
    std::vector<std::string> all_rights{""};
    if (const auto others = co_await disk->list(data_dir + kEnginesFolder)) {
        all_rights.insert(all_rights.end(), others->begin(), others->end());
    }
    std::vector<ColumnFolder> folders;
    for (const std::string& rights : all_rights) {
        const std::string path = engine_folder(data_dir, rights) + kColumnsFolder;
        auto names = co_await disk->list(path);
        if (!names || names->empty()) continue;
        folders.push_back({.rights = rights, .path = path, .names = *std::move(names)});
    }
    co_return folders;
}

}  // namespace dlog::node
