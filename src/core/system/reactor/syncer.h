/// Makes many files durable with few system calls.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <map>
#include <mutex>
#include <span>
#include <string>
#include <vector>

#include "port/disk.h"

namespace dlog::reactor {

class OsFile;

/// One per node, shared by the I/O pool's threads. Up to two files or directories on a file system
/// are synced one by one, with fdatasync or fsync. More are synced with one syncfs, which also
/// covers directories. Only one syncfs runs per file system, and callers that arrive meanwhile
/// share the next one. syncfs reports writeback errors since Linux 5.8, and only once per
/// descriptor. We therefore keep our own descriptor for each file system, and after a failure call
/// fdatasync on each file, which tracks errors separately. Before 5.8, only fdatasync is used.
class Syncer {
  public:
    Syncer();
    Syncer(const Syncer&) = delete;
    Syncer& operator=(const Syncer&) = delete;
    ~Syncer();

    [[nodiscard]] port::DiskResult<void> sync(std::span<port::FilePtr> files,
                                              std::span<const std::string> directories);

  private:
    /// One file system's descriptor and its syncfs rounds, which are numbered from 1.
    struct FileSystem {
        int fd = -1;
        bool is_running = false;
        std::uint64_t started = 0;
        std::uint64_t finished = 0;
        std::uint64_t last_failed = 0;
    };
    /// The files and directories on one file system that one call syncs.
    struct Batch {
        std::vector<OsFile*> files;
        std::vector<const std::string*> directories;
    };
    [[nodiscard]] port::DiskResult<void> sync_batch(std::uint64_t device, const Batch& batch);
    /// Returns false if syncfs is unusable or failed. `dir` is any directory on the file system.
    [[nodiscard]] bool sync_file_system(std::uint64_t device, const std::string& dir);

    std::mutex mutex_;
    std::condition_variable round_ended_;
    std::map<std::uint64_t, FileSystem> file_systems_;  // by device number
    const bool is_syncfs_usable_;
};

}  // namespace dlog::reactor
