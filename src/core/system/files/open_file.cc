#include "files/open_file.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "base/result.h"
#include "files/write_all.h"

namespace dlog::files {

namespace {

std::unexpected<std::string> cannot(std::string_view verb, const std::string& path,
                                    int error = errno) {
    return unexpected("cannot " + std::string(verb) + " " + path + ": " + std::strerror(error));
}

}  // namespace

std::optional<Identity> identity_of(const std::string& path) {
    struct stat status{};
    if (::stat(path.c_str(), &status) != 0) return std::nullopt;
    return Identity{.device = status.st_dev, .inode = status.st_ino};
}

Result<std::string> boot_id() {
    DLOG_TRY_ASSIGN(const OpenFile file,
                    OpenFile::open("/proc/sys/kernel/random/boot_id", OpenFile::Mode::kRead));
    return file.read_start(64);
}

Mapping::~Mapping() {
    if (!bytes_.empty()) ::munmap(bytes_.data(), bytes_.size());
}

Result<OpenFile> OpenFile::open(const std::string& path, Mode mode) {
    const int access = mode == Mode::kChange ? O_RDWR
                       : mode == Mode::kLock ? O_WRONLY | O_CREAT | O_NOFOLLOW
                                             : O_RDONLY;
    // Without O_NONBLOCK, opening a pipe would wait for a writer.
    const int descriptor = ::open(path.c_str(), access | O_CLOEXEC | O_NONBLOCK, 0622);
    if (descriptor < 0) return cannot("open", path);
    OpenFile file(path, descriptor, mode);
    struct stat status{};
    if (::fstat(descriptor, &status) != 0) return cannot("open", path);
    if (!S_ISREG(status.st_mode)) {
        return unexpected("cannot open " + path + ": it is not a regular file");
    }
    file.identity_ = {.device = status.st_dev, .inode = status.st_ino};
    return file;
}

Result<OpenFile> OpenFile::temporary_near(const std::string& path) {
    std::string name = path + ".XXXXXX";
    const int descriptor = ::mkostemp(name.data(), O_CLOEXEC);
    if (descriptor < 0) return cannot("write", path);
    ::unlink(name.c_str());
    return OpenFile(path, descriptor, Mode::kChange);
}

OpenFile& OpenFile::operator=(OpenFile&& other) noexcept {
    std::swap(path_, other.path_);
    std::swap(descriptor_, other.descriptor_);
    std::swap(mode_, other.mode_);
    std::swap(identity_, other.identity_);
    return *this;
}

OpenFile::~OpenFile() {
    if (descriptor_ >= 0) ::close(descriptor_);
}

Result<std::uint64_t> OpenFile::size() const {
    struct stat status{};
    if (::fstat(descriptor_, &status) != 0) return cannot("read", path_);
    return static_cast<std::uint64_t>(status.st_size);
}

Result<std::string> OpenFile::read_start(std::size_t bytes) const {
    std::string start(bytes, '\0');
    const ssize_t count = ::pread(descriptor_, start.data(), bytes, 0);
    if (count < 0) return cannot("read", path_);
    start.resize(static_cast<std::size_t>(count));
    return start;
}

Result<void> OpenFile::append(ByteView bytes) {
    if (!write_all(descriptor_, bytes)) return cannot("write", path_);
    return {};
}

Result<void> OpenFile::cut(std::uint64_t size) {
    if (::ftruncate(descriptor_, static_cast<off_t>(size)) != 0) return cannot("write", path_);
    return {};
}

Result<void> OpenFile::allocate(std::uint64_t first, std::uint64_t end) {
    int error = EINTR;
    while (error == EINTR) {
        error = ::posix_fallocate(descriptor_, static_cast<off_t>(first),
                                  static_cast<off_t>(end - first));
    }
    if (error != 0) return cannot("write", path_, error);
    return {};
}

Result<bool> OpenFile::try_lock() {
    if (::flock(descriptor_, LOCK_EX | LOCK_NB) == 0) return true;
    if (errno == EWOULDBLOCK) return false;
    return cannot("lock", path_);
}

Result<Mapping> OpenFile::map(std::uint64_t bytes) const {
    if (bytes == 0) return Mapping();
    const int protection = mode_ == Mode::kChange ? PROT_READ | PROT_WRITE : PROT_READ;
    void* const start = ::mmap(nullptr, bytes, protection, MAP_SHARED, descriptor_, 0);
    if (start == MAP_FAILED) return cannot("map", path_);
    return Mapping({static_cast<std::uint8_t*>(start), bytes});
}

}  // namespace dlog::files
