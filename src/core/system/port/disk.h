/// The Disk port: files and directories. No call blocks the event loop.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/buffer.h"
#include "base/bytes.h"
#include "port/task.h"

namespace dlog::port {

enum class DiskError : std::uint8_t {
    kNotFound,
    kExists,
    kNoSpace,       ///< The device or a quota is full. The operation can be retried later.
    kLocked,        ///< Another process holds the lock file.
    kTooManyFiles,  ///< The process has no file descriptors left.
    kDenied,
    kIo,  ///< The device failed. A write may or may not have taken effect.
};

[[nodiscard]] std::string_view disk_error_name(DiskError error);

template <class T>
using DiskResult = std::expected<T, DiskError>;

/// An open file, closed when the last reference is dropped. It has no cursor: every call takes an
/// explicit position.
class File {
  public:
    virtual ~File() = default;
    [[nodiscard]] virtual const std::string& path() const = 0;
    /// False if the stored bytes differ from those that `Disk::read` returns, as in an encrypted
    /// file. Such a file must not be part of a `FileRange`.
    [[nodiscard]] virtual bool supports_zero_copy() const { return true; }
};
using FilePtr = std::shared_ptr<File>;

enum class OpenMode : std::uint8_t {
    kRead,          ///< The file must exist.
    kReadWrite,     ///< The file must exist.
    kCreate,        ///< Read and write. Creates the file if it is missing.
    kCreateNew,     ///< Read and write. Fails with kExists if the file exists.
    kCreateSecret,  ///< Like kCreateNew, but only the owner can read the file.
};

struct FileInfo {
    std::uint64_t size_bytes = 0;
    bool is_directory = false;
};

struct SpaceInfo {
    std::uint64_t free_bytes = 0;
    std::uint64_t total_bytes = 0;
};

/// Paths are '/'-separated, and absolute or relative to the working directory. Written bytes are
/// immediately visible to `read` and `Connection::write`, but survive a machine crash only after
/// `sync`. A create, remove or rename survives one only after its directory is synced.
class Disk {
  public:
    virtual ~Disk() = default;

    virtual Task<DiskResult<FilePtr>> open(std::string path, OpenMode mode) = 0;
    /// Reads up to into.size() bytes and returns the count, which is short only at the end of the
    /// file.
    virtual Task<DiskResult<std::size_t>> read(FilePtr file, std::uint64_t position,
                                               MutableBytes into) = 0;
    /// Writes the buffers contiguously, starting at `position`. After an error, any prefix of each
    /// page may have been written.
    virtual Task<DiskResult<void>> write(FilePtr file, std::uint64_t position,
                                         std::vector<Buffer> parts) = 0;
    /// Returns when all earlier writes to `files`, and the entries of `directories`, are durable.
    /// One call for many files is much cheaper than many calls. After a device error, a file
    /// rejects writes and syncs until it is reopened, and no later sync writes the failed data.
    virtual Task<DiskResult<void>> sync(std::vector<FilePtr> files,
                                        std::vector<std::string> directories) = 0;
    virtual Task<DiskResult<void>> truncate(FilePtr file, std::uint64_t size) = 0;
    virtual Task<DiskResult<FileInfo>> stat(FilePtr file) = 0;

    virtual Task<DiskResult<FileInfo>> stat_path(std::string path) = 0;
    virtual Task<DiskResult<void>> remove(std::string path) = 0;
    /// Removes a directory recursively.
    virtual Task<DiskResult<void>> remove_all(std::string path) = 0;
    /// Replaces `to` if it exists.
    virtual Task<DiskResult<void>> rename(std::string from, std::string to) = 0;
    /// Creates the directory and its parents. Succeeds if it already exists.
    virtual Task<DiskResult<void>> make_directories(std::string path) = 0;
    /// Returns the sorted entry names of a directory, without "." and "..".
    virtual Task<DiskResult<std::vector<std::string>>> list(std::string path) = 0;
    virtual Task<DiskResult<SpaceInfo>> space(std::string path) = 0;
    /// Creates the file and locks it exclusively until the result is dropped. Fails with kLocked if
    /// another process holds the lock.
    virtual Task<DiskResult<FilePtr>> lock(std::string path) = 0;
};

/// Reads a whole file. Fails with kNotFound if it is missing, and kIo if it exceeds `limit_bytes`.
Task<DiskResult<Buffer>> read_file(Disk& disk, std::string path, std::uint64_t limit_bytes);

/// Creates or overwrites `path` with `contents`, without syncing it.
Task<DiskResult<FilePtr>> write_file(Disk& disk, std::string path, Buffer contents);

/// Atomically replaces `path` with `contents`: writes `path`.tmp, syncs it, renames it and syncs
/// the directory. A crash leaves either the old file or the new one.
Task<DiskResult<void>> replace_file(Disk& disk, std::string path, Buffer contents);

/// Returns the directory part of a path, or "." if it has none.
[[nodiscard]] std::string parent_path(std::string_view path);

}  // namespace dlog::port
