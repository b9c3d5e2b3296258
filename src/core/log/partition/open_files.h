/// An LRU cache of the open files of one core's partitions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/lru.h"
#include "port/disk.h"
#include "port/task.h"

namespace dlog::partition {

/// Owned by one core. An evicted file stays open while it is in use.
class OpenFiles {
  public:
    OpenFiles(port::Disk& disk, std::size_t capacity) : disk_(disk), files_(capacity) {}

    /// Returns the file at `path`, open for reading and writing. Creates it if `may_create` is set.
    [[nodiscard]] port::Task<port::DiskResult<port::FilePtr>> get(std::string path,
                                                                  bool may_create = false);
    /// Invalidates the entry for a file that is replaced or deleted.
    void forget(const std::string& path) {
        files_.erase(path);
        ++changes_;
    }
    /// Invalidates all entries under `dir`, which is being removed.
    void forget_dir(const std::string& dir) {
        files_.erase_prefix(dir + "/");
        ++changes_;
    }

  private:
    port::Disk& disk_;
    Lru<port::FilePtr> files_;
    std::uint64_t changes_ = 0;
};

}  // namespace dlog::partition
