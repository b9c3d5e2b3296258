/// Helpers for the tests of this module.
#pragma once

#include <dirent.h>
#include <stdlib.h>

#include <cstddef>
#include <filesystem>
#include <string>

#include "base/assert.h"

namespace dlog::reactor {

/// Returns the number of descriptors that this process has open.
[[nodiscard]] inline std::size_t open_descriptor_count() {
    DIR* const dir = ::opendir("/proc/self/fd");
    DLOG_ASSERT(dir != nullptr);
    std::size_t count = 0;
    while (::readdir(dir) != nullptr) ++count;
    ::closedir(dir);
    return count;
}

/// A temporary directory that the destructor removes recursively.
class TempDirectory {
  public:
    TempDirectory() : path_(std::filesystem::temp_directory_path() / "dlog-reactor-XXXXXX") {
        DLOG_ASSERT(::mkdtemp(path_.data()) != nullptr, path_);
    }
    TempDirectory(const TempDirectory&) = delete;
    TempDirectory& operator=(const TempDirectory&) = delete;
    ~TempDirectory() { std::filesystem::remove_all(path_); }

    [[nodiscard]] const std::string& path() const { return path_; }
    [[nodiscard]] std::string file(const std::string& name) const { return path_ + "/" + name; }

  private:
    std::string path_;
};

}  // namespace dlog::reactor
