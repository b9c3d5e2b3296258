/// Blocking file access, with locks and memory mappings.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <utility>

#include "base/bytes.h"

namespace dlog::files {

template <class T>
using Result = std::expected<T, std::string>;

/// Identifies a file independently of its path, to detect that the file was replaced.
struct Identity {
    std::uint64_t device = 0;
    std::uint64_t inode = 0;
    bool operator==(const Identity&) const = default;
};

/// Returns nullopt if the file does not exist.
[[nodiscard]] std::optional<Identity> identity_of(const std::string& path);

/// Returns the kernel's boot ID, which changes at each reboot.
[[nodiscard]] Result<std::string> boot_id();

/// A shared memory mapping of a file. Accessing a page past the end of the file kills the process.
class Mapping {
  public:
    Mapping() = default;
    Mapping(Mapping&& other) noexcept : bytes_(std::exchange(other.bytes_, {})) {}
    Mapping& operator=(Mapping&& other) noexcept {
        std::swap(bytes_, other.bytes_);
        return *this;
    }
    ~Mapping();

    /// The bytes are writable only if the file was opened with Mode::kChange.
    [[nodiscard]] MutableBytes bytes() const { return bytes_; }

  private:
    friend class OpenFile;
    explicit Mapping(MutableBytes bytes) : bytes_(bytes) {}
    MutableBytes bytes_;
};

class OpenFile {
  public:
    enum class Mode : std::uint8_t {
        kRead,
        kChange,
        kLock,  ///< Creates the file if it is missing. Opening it requires write permission.
    };

    /// Fails if the path is something other than a regular file.
    [[nodiscard]] static Result<OpenFile> open(const std::string& path, Mode mode);
    /// Creates an anonymous temporary file in the directory of `path`. Errors name `path`.
    [[nodiscard]] static Result<OpenFile> temporary_near(const std::string& path);
    OpenFile(OpenFile&& other) noexcept
        : path_(std::move(other.path_)),
          descriptor_(std::exchange(other.descriptor_, -1)),
          mode_(other.mode_),
          identity_(other.identity_) {}
    OpenFile& operator=(OpenFile&& other) noexcept;
    ~OpenFile();

    [[nodiscard]] const std::string& path() const { return path_; }
    [[nodiscard]] Identity identity() const { return identity_; }
    [[nodiscard]] Result<std::uint64_t> size() const;
    /// Returns fewer bytes if the file is shorter.
    [[nodiscard]] Result<std::string> read_start(std::size_t bytes) const;
    [[nodiscard]] Result<void> append(ByteView bytes);
    [[nodiscard]] Result<void> cut(std::uint64_t size);
    /// Allocates disk space for a range, so that writing to its mapping cannot fail.
    [[nodiscard]] Result<void> allocate(std::uint64_t first, std::uint64_t end);
    /// Returns false if the lock is held elsewhere. Closing the file or exiting releases the lock.
    [[nodiscard]] Result<bool> try_lock();
    /// Maps the first `bytes` of the file, which may be shorter. The mapping may outlive this
    /// object.
    [[nodiscard]] Result<Mapping> map(std::uint64_t bytes) const;

  private:
    OpenFile(std::string path, int descriptor, Mode mode)
        : path_(std::move(path)), descriptor_(descriptor), mode_(mode) {}

    std::string path_;
    int descriptor_;
    Mode mode_;
    Identity identity_;
};

}  // namespace dlog::files
