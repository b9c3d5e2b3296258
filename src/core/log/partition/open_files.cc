#include "partition/open_files.h"

#include <utility>

#include "base/assert.h"
#include "base/result.h"

namespace dlog::partition {

port::Task<port::DiskResult<port::FilePtr>> OpenFiles::get(std::string path, bool may_create) {
    if (const port::FilePtr* open = files_.find(path)) co_return *open;
    const auto mode = may_create ? port::OpenMode::kCreate : port::OpenMode::kReadWrite;
    const std::uint64_t changes = changes_;
    DLOG_CO_TRY_ASSIGN(port::FilePtr file, co_await disk_.open(path, mode));
    DLOG_ASSERT(file != nullptr);
    // If another coroutine opened the same path meanwhile, both handles are valid and the later one
    // is cached. A file that was invalidated during the open must not be cached.
    if (changes == changes_) files_.put(std::move(path), file);
    co_return file;
}

}  // namespace dlog::partition
