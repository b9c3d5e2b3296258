/// A Disk that encrypts the files of one directory (crypto/envelope/sectors.h).
#pragma once

#include <memory>
#include <string>
#include <unordered_map>
#include <utility>

#include "crypto/envelope/data_keys.h"
#include "port/forwarding_disk.h"
#include "port/ports.h"

namespace dlog::atrest {

/// Belongs to one core. While it writes a file, no other core may use that file. Data of an unknown
/// key fails with kIo, so that recovery does not mistake it for a torn write.
class EncryptedDisk final : public port::ForwardingDisk {
  public:
    template <class T>
    using Result = port::Task<port::DiskResult<T>>;

    /// Encrypts every path that starts with `dir` and a slash, except the file `lock` in it.
    EncryptedDisk(const port::Ports& ports, const std::string& dir, envelope::DataKeysPtr keys);

    /// Returns the constructor's ports with this disk.
    [[nodiscard]] port::Ports ports();
    /// `keys` must include the current ones. The next write uses the newest.
    void set_keys(envelope::DataKeysPtr keys) { keys_ = std::move(keys); }

    Result<port::FilePtr> open(std::string path, port::OpenMode mode) override;
    Result<std::size_t> read(port::FilePtr file, std::uint64_t position,
                             MutableBytes into) override;
    Result<void> write(port::FilePtr file, std::uint64_t position,
                       std::vector<Buffer> parts) override;
    Result<void> sync(std::vector<port::FilePtr> files,
                      std::vector<std::string> directories) override;
    Result<void> truncate(port::FilePtr file, std::uint64_t size) override;
    Result<port::FileInfo> stat(port::FilePtr file) override;
    Result<port::FileInfo> stat_path(std::string path) override;

  private:
    class File;
    struct Activity;

    [[nodiscard]] bool covers(std::string_view path) const;
    [[nodiscard]] std::shared_ptr<Activity> activity_of(const std::string& path);
    Result<std::size_t> decrypt(const File* file, std::uint64_t position, MutableBytes into);
    port::Task<bool> may_continue(const File* file, std::uint64_t position);
    Result<void> rewrite(File* file, std::uint64_t position, std::vector<ByteView> parts);
    Result<void> encrypt(File* file, std::uint64_t position, std::vector<ByteView> parts);

    const port::Ports ports_;
    const std::string prefix_;
    envelope::DataKeysPtr keys_;
    /// By path, because a file may be open several times.
    std::unordered_map<std::string, std::weak_ptr<Activity>> activities_;
    std::size_t sweep_at_ = 0;
};

}  // namespace dlog::atrest
