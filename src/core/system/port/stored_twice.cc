#include "port/stored_twice.h"

#include <utility>

#include "base/assert.h"
#include "base/result.h"

namespace dlog::port {

Task<DiskResult<void>> replace_copies(Disk& disk, std::vector<FileContents> files) {
    DLOG_ASSERT(!files.empty());
    std::vector<std::string> paths;
    std::vector<FilePtr> written;
    for (const FileContents& file : files) {
        for (const std::string& path : copies_of(file.path)) {
            DLOG_CO_TRY_ASSIGN(FilePtr one, co_await write_file(disk, path + ".tmp", file.bytes));
            written.push_back(std::move(one));
            paths.push_back(path);
        }
    }
    DLOG_CO_TRY(co_await disk.sync(std::move(written), {}));
    for (const std::string& path : paths) DLOG_CO_TRY(co_await disk.rename(path + ".tmp", path));
    std::vector<std::string> directories(1, parent_path(paths.front()));
    co_return co_await disk.sync({}, std::move(directories));
}

void report_damaged_copy(LogSink& log, const std::string& path) {
    log.error("a file is missing or corrupt, and is restored from its other copy",
              {{"file", path}});
}

}  // namespace dlog::port
