/// An open file, and its bytes in memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/bytes.h"

namespace dlog::files {

template <class T>
using Result = std::expected<T, std::string>;

/// Tells apart the files that a name leads to over time.
struct Identity {
    std::uint64_t device = 0;
    std::uint64_t inode = 0;
    bool operator==(const Identity&) const = default;
};

/// Returns nothing if the path leads to no file.
[[nodiscard]] std::optional<Identity> identity_of(const std::string& path);

/// A text that is another one after each start of the machine.
[[nodiscard]] Result<std::string> boot_id();

/// Shares its pages with all that map the same file. Touching a page behind the file's end ends the
/// process.
class Mapping {
  public:
    Mapping() = default;
    Mapping(Mapping&& other) noexcept : bytes_(std::exchange(other.bytes_, {})) {}
    Mapping& operator=(Mapping&& other) noexcept {
        std::swap(bytes_, other.bytes_);
        return *this;
    }
    ~Mapping();

    /// They may be changed only if the file was opened for that.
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
        kLock,  ///< Makes the file if it is missing, so that only those who may write can open it.
    };

    /// Fails if the path is something other than a regular file.
    [[nodiscard]] static Result<OpenFile> open(const std::string& path, Mode mode);
    /// Makes an empty file without a name in the folder of `path`, which its errors name.
    [[nodiscard]] static Result<OpenFile> scratch_beside(const std::string& path);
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
    /// Takes room on the disk for a range, so that writing to its mapping cannot fail.
    [[nodiscard]] Result<void> allocate(std::uint64_t first, std::uint64_t end);
    /// Returns false if another holds the lock. It is held until this is closed, however that is.
    [[nodiscard]] Result<bool> try_lock();
    /// The first bytes of the file, which need not exist yet. The mapping may outlive this.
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
