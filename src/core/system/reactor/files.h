/// Blocking file operations that return the Disk port's errors. They run on the I/O thread pool.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "port/disk.h"

namespace dlog::reactor {

class WorkerPool;

/// Maps an errno value to a DiskError.
[[nodiscard]] port::DiskError disk_error_of(int errno_value);

/// An open file that any thread may destroy. The descriptor is closed on the I/O thread pool,
/// because the last close of a deleted file frees its blocks and can be slow.
class OsFile final : public port::File {
  public:
    OsFile(std::string path, int fd, std::uint64_t device, std::shared_ptr<WorkerPool> closer);
    OsFile(const OsFile&) = delete;
    OsFile& operator=(const OsFile&) = delete;
    ~OsFile() override;

    [[nodiscard]] const std::string& path() const override { return path_; }
    [[nodiscard]] int fd() const { return fd_; }
    [[nodiscard]] std::uint64_t device() const { return device_; }

    /// Makes the file reject all further writes and syncs. After a failed fsync the kernel may mark
    /// unwritten pages as clean, so a later successful fsync proves nothing. Thread-safe.
    void distrust() { __atomic_store_n(&is_distrusted_, true, __ATOMIC_RELEASE); }
    [[nodiscard]] bool has_failed_sync() const {
        return __atomic_load_n(&is_distrusted_, __ATOMIC_ACQUIRE);
    }

  private:
    const std::string path_;
    const int fd_;
    const std::uint64_t device_;
    const std::shared_ptr<WorkerPool> closer_;
    bool is_distrusted_ = false;
};

/// Downcasts a file that this module has opened.
[[nodiscard]] inline const OsFile& os_file(const port::FilePtr& file) {
    return static_cast<const OsFile&>(*file);
}
[[nodiscard]] inline OsFile& os_file(port::FilePtr& file) {
    return static_cast<OsFile&>(*file);
}

namespace blocking {

using port::DiskResult;

DiskResult<port::FilePtr> open(const std::string& path, port::OpenMode mode,
                               const std::shared_ptr<WorkerPool>& closer);
DiskResult<port::FilePtr> lock(const std::string& path);
DiskResult<std::size_t> read(const OsFile& file, std::uint64_t position, MutableBytes into);
DiskResult<void> write(const OsFile& file, std::uint64_t position, std::span<const Buffer> parts);
/// Like `write`, for a file that is written sequentially. It yields the CPU between steps, starts
/// the write-back of each MiB, and evicts earlier ones. So no sync has to flush a large backlog.
DiskResult<void> write_behind(const OsFile& file, std::uint64_t position,
                              std::span<const Buffer> parts);
/// Calls fdatasync. A failure marks the file as distrusted.
DiskResult<void> sync(OsFile& file);
DiskResult<void> truncate(const OsFile& file, std::uint64_t size);
DiskResult<port::FileInfo> stat(const OsFile& file);
DiskResult<port::FileInfo> stat_path(const std::string& path);
DiskResult<void> remove(const std::string& path);
DiskResult<void> remove_all(const std::string& path);
DiskResult<void> rename(const std::string& from, const std::string& to);
DiskResult<void> make_directories(const std::string& path);
DiskResult<std::vector<std::string>> list(const std::string& path);
DiskResult<void> sync_directory(const std::string& path);
/// Returns the device ID of the file system that contains `path`.
DiskResult<std::uint64_t> device_of(const std::string& path);
/// Opens a directory. Fails with kNotFound if it is not on `device`.
DiskResult<int> open_directory(const std::string& path, std::uint64_t device);
DiskResult<port::SpaceInfo> space(const std::string& path);

}  // namespace blocking

/// Reads the cached part of [position, position + into.size()) without blocking. Returns -1 if none
/// of it is in the page cache.
[[nodiscard]] std::int64_t read_resident(const OsFile& file, std::uint64_t position,
                                         MutableBytes into);
/// Returns true if the whole range is in the page cache, so that sendfile will not block on disk.
[[nodiscard]] bool is_resident(const OsFile& file, std::uint64_t position, std::uint64_t length);

}  // namespace dlog::reactor
