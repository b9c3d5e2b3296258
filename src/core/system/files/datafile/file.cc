#include "files/datafile/file.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <mutex>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "crypto/envelope/sectors.h"

namespace dlog::datafile {

namespace {

/// The ciphertext of one step stays in the CPU's cache.
constexpr std::size_t kStepBytes = 256 * envelope::kPayloadBytes;

[[clang::no_destroy]] envelope::DataKeysPtr process_keys;

struct SystemEntropy {
    static std::uint64_t next() {
        std::uint64_t number = 0;
        const int status = ::getentropy(&number, sizeof(number));
        DLOG_ASSERT(status == 0, errno);
        return number;
    }
};

std::optional<std::size_t> read_stored(int descriptor, std::uint64_t position, MutableBytes into) {
    std::size_t done = 0;
    while (done < into.size()) {
        const ssize_t count = ::pread(descriptor, &into[done], into.size() - done,
                                      static_cast<off_t>(position + done));
        if (count < 0 && errno == EINTR) continue;
        if (count < 0) return std::nullopt;
        if (count == 0) break;
        done += static_cast<std::size_t>(count);
    }
    return done;
}

bool write_stored(int descriptor, std::uint64_t position, ByteView bytes) {
    for (std::size_t done = 0; done < bytes.size();) {
        const ssize_t count = ::pwrite(descriptor, &bytes[done], bytes.size() - done,
                                       static_cast<off_t>(position + done));
        if (count < 0 && errno != EINTR) return false;
        done += static_cast<std::size_t>(std::max<ssize_t>(count, 0));
    }
    return true;
}

}  // namespace

void set_keys(envelope::DataKeysPtr keys) {
    process_keys = std::move(keys);
}

bool is_encrypted() {
    return process_keys != nullptr;
}

std::uint64_t content_size(std::uint64_t stored_bytes) {
    return is_encrypted() ? envelope::plain_size(stored_bytes) : stored_bytes;
}

File::File(const std::string& path, int flags)
    : descriptor_(::open(path.c_str(), flags | O_CLOEXEC, 0666)) {}

File::~File() {
    if (is_open()) ::close(descriptor_);
}

std::optional<std::uint64_t> File::size() const {
    struct stat info{};
    if (::fstat(descriptor_, &info) != 0 || !S_ISREG(info.st_mode)) return std::nullopt;
    return content_size(static_cast<std::uint64_t>(info.st_size));
}

std::optional<std::size_t> File::read(std::uint64_t position, MutableBytes into) const {
    if (!is_encrypted()) return read_stored(descriptor_, position, into);
    const std::shared_lock lock(sectors_);
    return decrypt(position, into);
}

std::optional<std::size_t> File::decrypt(std::uint64_t position, MutableBytes into) const {
    std::size_t done = 0;
    while (done < into.size()) {
        const MutableBytes step = into.subspan(done, std::min(into.size() - done, kStepBytes));
        const std::uint64_t at = position + done;
        const std::uint64_t first = envelope::sector_start(at);
        Buffer stored = Buffer::allocate(envelope::stored_size(at + step.size()) - first);
        const auto found = read_stored(descriptor_, first, stored.mutable_view());
        if (!found) return std::nullopt;
        const auto count = decrypt_sectors(*process_keys, stored.view().first(*found), at, step);
        if (!count) {
            errno = ENOKEY;
            return std::nullopt;
        }
        done += *count;
        if (*count < step.size()) break;
    }
    return done;
}

bool File::write(std::uint64_t position, ByteView bytes) {
    if (!is_encrypted()) return write_stored(descriptor_, position, bytes);
    const std::unique_lock lock(sectors_);
    const auto file_bytes = size();
    if (!file_bytes) return false;
    const std::uint64_t end = position + bytes.size();
    const auto range = envelope::Rewrite::of(position, end, *file_bytes);
    std::vector<std::uint8_t> before(position - range.first);
    std::vector<std::uint8_t> after(range.end - end);
    if (!decrypt(range.first, before) || !decrypt(end, after)) return false;
    SystemEntropy entropy;
    const ByteView parts[] = {before, bytes, after};
    const Buffer stored =
        encrypt_sectors(*process_keys, process_keys->new_header(entropy), range.first, parts);
    return write_stored(descriptor_, envelope::stored_size(range.first), stored.view());
}

bool File::truncate(std::uint64_t size_bytes) {
    if (is_encrypted() && size() < size_bytes) return write(size_bytes, {});
    const std::unique_lock lock(sectors_);
    const std::uint64_t stored = is_encrypted() ? envelope::stored_size(size_bytes) : size_bytes;
    return ::ftruncate(descriptor_, static_cast<off_t>(stored)) == 0;
}

bool File::sync() {
    return ::fdatasync(descriptor_) == 0;
}

std::shared_ptr<std::uint8_t> File::map(std::size_t size_bytes) const {
    if (!is_open()) return nullptr;
    // The sandbox allows only private mappings.
    void* const start = is_encrypted()
                            ? ::mmap(nullptr, size_bytes, PROT_READ | PROT_WRITE,
                                     MAP_PRIVATE | MAP_ANONYMOUS, -1, 0)
                            : ::mmap(nullptr, size_bytes, PROT_READ, MAP_PRIVATE, descriptor_, 0);
    if (start == MAP_FAILED) return nullptr;
    std::shared_ptr<std::uint8_t> mapping(static_cast<std::uint8_t*>(start),
                                          [size_bytes](void* at) { ::munmap(at, size_bytes); });
    if (is_encrypted() && read(0, {mapping.get(), size_bytes}) != size_bytes) return nullptr;
    return mapping;
}

}  // namespace dlog::datafile
