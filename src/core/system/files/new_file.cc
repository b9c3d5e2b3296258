#include "files/new_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <random>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "files/write_all.h"

namespace dlog::files {

namespace {

namespace fs = std::filesystem;

/// Writes are buffered because a text-format COPY delivers one row at a time.
constexpr std::size_t kWriteBytes = 64 << 10;

/// Spark, pyarrow and `*.parquet` ignore this name. It is random, so that other writers of the
/// directory cannot occupy it. `mkostemp` does not fit: `linkat` needs a name that does not exist.
fs::path hidden_name(const fs::path& path) {
    const std::string suffix = std::to_string(std::random_device{}());
    return path.parent_path() / ("." + path.filename().string() + "." + suffix + ".partial");
}

}  // namespace

NewFile::NewFile(fs::path path) : path_(std::move(path)), hidden_(hidden_name(path_)) {}

NewFile::~NewFile() {
    if (descriptor_ >= 0) ::close(descriptor_);
    if (has_hidden_name_) ::unlink(hidden_.c_str());
}

std::expected<std::unique_ptr<NewFile>, std::string> NewFile::create(const fs::path& path) {
    struct stat old{};
    const bool exists = ::stat(path.c_str(), &old) == 0;
    if (exists && !S_ISREG(old.st_mode))
        return unexpected("cannot write " + path.string() + ": it is not a regular file");
    // If the path is a symbolic link, keep the link and replace its target.
    std::error_code failed;
    const fs::path target = fs::canonical(path, failed);
    std::unique_ptr<NewFile> file(new NewFile(failed ? path : target));
    const fs::path dir = file->path_.has_parent_path() ? file->path_.parent_path() : ".";
    const mode_t mode = exists ? old.st_mode & 0777U : 0666U;
    // An anonymous file is removed even if the process is killed. Not all file systems support it.
    file->descriptor_ = ::open(dir.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, mode);
    if (file->descriptor_ >= 0) return file;
    file->descriptor_ =
        ::open(file->hidden_.c_str(), O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, mode);
    if (file->descriptor_ < 0) return file->cannot_write();
    file->has_hidden_name_ = true;
    return file;
}

std::unexpected<std::string> NewFile::cannot_write() const {
    const char* const reason = std::strerror(errno);
    return unexpected("cannot write " + path_.string() + ": " + reason);
}

NewFile::Done NewFile::append(std::string_view bytes) {
    unwritten_ += bytes;
    return unwritten_.size() < kWriteBytes ? Done() : flush();
}

NewFile::Done NewFile::flush() {
    DLOG_ASSERT(descriptor_ >= 0);
    if (!write_all(descriptor_, as_bytes(unwritten_))) return cannot_write();
    unwritten_.clear();
    return {};
}

NewFile::Done NewFile::close() {
    DLOG_TRY(flush());
    unwritten_.shrink_to_fit();
    if (::fdatasync(descriptor_) != 0) return cannot_write();
    if (!has_hidden_name_) {
        const std::string own = "/proc/self/fd/" + std::to_string(descriptor_);
        if (::linkat(AT_FDCWD, own.c_str(), AT_FDCWD, hidden_.c_str(), AT_SYMLINK_FOLLOW) != 0)
            return cannot_write();
        has_hidden_name_ = true;
    }
    if (::close(std::exchange(descriptor_, -1)) != 0) return cannot_write();
    return {};
}

NewFile::Done NewFile::publish() {
    DLOG_ASSERT(descriptor_ < 0 && has_hidden_name_, descriptor_);
    if (::rename(hidden_.c_str(), path_.c_str()) != 0) return cannot_write();
    has_hidden_name_ = false;
    return {};
}

NewFile::Done replace_file(const fs::path& path, std::string_view text) {
    DLOG_TRY_ASSIGN(const auto file, NewFile::create(path));
    DLOG_TRY(file->append(text));
    DLOG_TRY(file->close());
    return file->publish();
}

}  // namespace dlog::files
