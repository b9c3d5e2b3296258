/// A file in a data directory, which is encrypted (crypto/envelope/sectors.h) if the process has
/// keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <shared_mutex>
#include <string>

#include "base/bytes.h"
#include "crypto/envelope/data_keys.h"

namespace dlog::datafile {

/// Sets the keys of all files, or null for plaintext. No other thread may use this module
/// meanwhile. The keys are global because a process works on one directory, and so that no code
/// can forget to encrypt.
void set_keys(envelope::DataKeysPtr keys);
[[nodiscard]] bool is_encrypted();
/// Converts a size that the file system has reported.
[[nodiscard]] std::uint64_t content_size(std::uint64_t stored_bytes);

/// Thread-safe. Failures set errno, which is ENOKEY for data of an unknown key.
class File {
  public:
    /// Takes the flags of open(2). Writing needs O_RDWR. If it fails, so do all other calls.
    File(const std::string& path, int flags);
    File(const File&) = delete;
    File& operator=(const File&) = delete;
    ~File();

    [[nodiscard]] bool is_open() const { return descriptor_ >= 0; }
    /// Fails unless this is a regular file.
    [[nodiscard]] std::optional<std::uint64_t> size() const;
    /// Returns the number of bytes, which is short only at the end of the file.
    [[nodiscard]] std::optional<std::size_t> read(std::uint64_t position, MutableBytes into) const;
    [[nodiscard]] bool write(std::uint64_t position, ByteView bytes);
    [[nodiscard]] bool truncate(std::uint64_t size_bytes);
    [[nodiscard]] bool sync();
    /// Returns the first `size_bytes`, page-aligned and read-only, or null. An encrypted file is
    /// read into memory instead of being mapped.
    [[nodiscard]] std::shared_ptr<std::uint8_t> map(std::size_t size_bytes) const;

  private:
    [[nodiscard]] std::optional<std::size_t> decrypt(std::uint64_t position,
                                                     MutableBytes into) const;

    const int descriptor_;
    /// A write also replaces the neighbouring bytes in its first and last sector.
    mutable std::shared_mutex sectors_;
};

}  // namespace dlog::datafile
