// The Disk port follows symbolic links, so the directory store makes its own system calls. It opens
// one segment at a time, relative to the last, so that no concurrent rename can lead it elsewhere.
#include "objects/foreign.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "base/assert.h"
#include "base/hex.h"
#include "base/result.h"
#include "base/split.h"
#include "base/text.h"
#include "port/entropy.h"

namespace dlog::objects {

using port::Task;

namespace {

/// Bounds the recursion and the open descriptors of a listing.
constexpr int kForeignDepthMax = 64;

class Descriptor {
  public:
    explicit Descriptor(int number = -1) : number_(number) {}
    Descriptor(Descriptor&& other) noexcept : number_(std::exchange(other.number_, -1)) {}
    Descriptor& operator=(Descriptor&& other) noexcept {
        std::swap(number_, other.number_);
        return *this;
    }
    ~Descriptor() {
        if (number_ >= 0) ::close(number_);
    }
    [[nodiscard]] int get() const { return number_; }

  private:
    int number_;
};

std::unexpected<Error> file_failure(std::string_view action, std::string_view key, int number) {
    const Fault fault = number == ENOENT || number == ENOTDIR  ? Fault::kNotFound
                        : number == ENOSPC || number == EDQUOT ? Fault::kNoSpace
                        : number == ELOOP                      ? Fault::kInvalid
                                                               : Fault::kUnavailable;
    const char* const reason = number == ELOOP ? "its path has a symbolic link or a special file"
                                               : ::strerrordesc_np(number);
    return unexpected(
        Error{fault, "cannot " + std::string(action) + " file:///" + printable(key) + ": " + reason,
              number == ELOOP ? "symbolic links are never followed; use a bind mount" : ""});
}

/// Sets `errno` to ELOOP for a symbolic link. A named pipe does not block.
Descriptor open_in(const Descriptor& dir, const std::string& name) {
    return Descriptor(
        ::openat(dir.get(), name.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
}

std::string file_name_of(std::string_view key) {
    return std::string(key.substr(key.rfind('/') + 1));
}

std::string file_version(const struct stat& info) {
    return std::to_string(info.st_ino) + '-' + std::to_string(info.st_mtim.tv_sec) + '.' +
           std::to_string(info.st_mtim.tv_nsec);
}

/// Opens the directory that holds `key`. A missing root is never kNotFound, nor created.
Result<Descriptor> open_parent(const std::string& root, std::string_view key,
                               std::string_view action, bool creates = false) {
    DLOG_ASSERT(key.starts_with(root.substr(1)), key, root);
    Descriptor dir(::open(root.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (dir.get() < 0) {
        auto failure = file_failure(action, root.substr(1), errno);
        failure.error().fault = Fault::kUnavailable;
        return failure;
    }
    std::vector<std::string_view> names = split_at(key.substr(root.size() - 1), '/');
    if (!names.empty()) names.pop_back();
    for (const std::string_view name : names) {
        DLOG_ASSERT(name != "..", key);
        const std::string text(name);
        if (creates && (::mkdirat(dir.get(), text.c_str(), 0777) == 0 ? ::fsync(dir.get()) != 0
                                                                      : errno != EEXIST)) {
            return file_failure(action, key, errno);
        }
        Descriptor next = open_in(dir, text);
        if (next.get() < 0) return file_failure(action, key, errno);
        dir = std::move(next);
    }
    return dir;
}

Result<void> select_beneath(const Descriptor& dir, const std::string& path, int depth,
                            Selection& selection);

Result<void> select_entry(const Descriptor& dir, const std::string& key, int depth,
                          Selection& selection) {
    const std::string name = file_name_of(key);
    struct stat info{};
    if (::fstatat(dir.get(), name.c_str(), &info, AT_SYMLINK_NOFOLLOW) != 0)
        return errno == ENOENT ? Result<void>() : file_failure("list", key, errno);
    const bool is_regular = S_ISREG(info.st_mode);
    const bool is_link = S_ISLNK(info.st_mode);
    if (is_link) (void)::fstatat(dir.get(), name.c_str(), &info, 0);
    const bool is_dir = S_ISDIR(info.st_mode);
    if (!is_regular && selection.wants(is_dir ? key + '/' : key)) {
        if (is_link || !is_dir) return file_failure("list", key, ELOOP);
        if (depth == kForeignDepthMax) return file_failure("list", key, ENAMETOOLONG);
        const Descriptor child = open_in(dir, name);
        if (child.get() < 0) return file_failure("list", key, errno);
        DLOG_TRY(select_beneath(child, key + '/', depth + 1, selection));
    }
    return selection.offer({is_regular ? key : key + '/', static_cast<std::uint64_t>(info.st_size),
                            file_version(info)});
}

Result<void> select_beneath(const Descriptor& dir, const std::string& path, int depth,
                            Selection& selection) {
    std::vector<char> entries(32 << 10);
    while (!selection.is_full()) {
        const ssize_t size = ::getdents64(dir.get(), entries.data(), entries.size());
        if (size < 0 && errno != ENOTDIR) return file_failure("list", path, errno);
        if (size <= 0) break;
        for (ssize_t at = 0; at < size;) {
            const auto* const entry = reinterpret_cast<const dirent64*>(entries.data() + at);
            at += entry->d_reclen;
            const std::string key = path + entry->d_name;
            if (key.ends_with("/.") || key.ends_with("/..") || !key.starts_with(selection.prefix))
                continue;
            DLOG_TRY(select_entry(dir, key, depth, selection));
        }
    }
    return {};
}

Result<Buffer> read_file_version(const std::string& root, ForeignObject& object,
                                 std::uint64_t position, std::size_t length) {
    DLOG_TRY_ASSIGN(const Descriptor dir, open_parent(root, object.key, "read"));
    const Descriptor file = open_in(dir, file_name_of(object.key));
    if (file.get() < 0) return file_failure("read", object.key, errno);
    Buffer bytes = Buffer::allocate(length);
    std::size_t done = 0;
    for (ssize_t count = 1; done < length && count > 0; done += static_cast<std::size_t>(count)) {
        count = ::pread(file.get(), bytes.mutable_data() + done, length - done,
                        static_cast<off_t>(position + done));
        if (count < 0) return file_failure("read", object.key, errno);
    }
    // A write sets the modification time before it changes the contents, so check it afterwards.
    struct stat info{};
    if (::fstat(file.get(), &info) != 0) return file_failure("read", object.key, errno);
    if (done < length || !S_ISREG(info.st_mode) || file_version(info) != object.version ||
        std::cmp_not_equal(info.st_size, object.size_bytes)) {
        return unexpected(changed_object("file:///" + object.key));
    }
    return bytes;
}

template <class Work>
auto run_offloaded(RunBlocking run, Work work) -> Task<decltype(work())> {
    decltype(work()) result;
    co_await run([&] { result = work(); });
    co_return result;
}

/// Writes a hidden temporary file beside the object, and renames it.
class ForeignFileWriter final : public Writer {
  public:
    ForeignFileWriter(const port::Ports& ports, RunBlocking run, std::string key)
        : run_(std::move(run)),
          key_(std::move(key)),
          temporary_('.' + std::string(kUnfinishedInfix) + '-' + hex(ports.entropy.next(), 16)) {}

    Result<void> create(const std::string& root) {
        DLOG_TRY_ASSIGN(dir_, open_parent(root, key_, "write", true));
        file_ = Descriptor(::openat(dir_.get(), temporary_.c_str(),
                                    O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666));
        return file_.get() < 0 ? fail() : Result<void>();
    }

    Task<Result<void>> write(std::vector<Buffer> parts) override {
        return run_offloaded(run_, [this, parts = std::move(parts)] {
            for (const Buffer& part : parts) {
                for (ByteView rest = part.view(); outcome_ && !rest.empty();) {
                    const ssize_t count = ::write(file_.get(), rest.data(), rest.size());
                    if (count < 0) return fail();
                    rest = rest.subspan(static_cast<std::size_t>(count));
                }
            }
            return outcome_;
        });
    }

    Task<Result<void>> commit() override {
        return run_offloaded(run_, [this] {
            const int dir = dir_.get();
            if (outcome_ &&
                (::fsync(file_.get()) != 0 ||
                 ::renameat(dir, temporary_.c_str(), dir, file_name_of(key_).c_str()) != 0 ||
                 ::fsync(dir) != 0)) {
                return fail();
            }
            file_ = Descriptor();
            dir_ = Descriptor();
            return outcome_;
        });
    }

    Task<void> abort() override {
        return run_([this] { discard(); });
    }

  private:
    void discard() {
        if (file_.get() >= 0) ::unlinkat(dir_.get(), temporary_.c_str(), 0);
        file_ = Descriptor();
    }
    Result<void> fail() {
        outcome_ = file_failure("write", key_, errno);
        discard();
        return outcome_;
    }

    const RunBlocking run_;
    const std::string key_;
    const std::string temporary_;
    Descriptor dir_;
    Descriptor file_;
    Result<void> outcome_;
};

class ForeignDirectory final : public ForeignStore {
  public:
    ForeignDirectory(const port::Ports& ports, std::string root, RunBlocking run)
        : ports_(ports), root_(std::move(root)), run_(std::move(run)) {}

    Task<Result<void>> select(Selection* selection) override {
        return run_offloaded(run_, [this, selection]() -> Result<void> {
            const std::string& prefix = selection->prefix;
            const Result<Descriptor> dir = open_parent(root_, prefix, "list");
            if (!dir && dir.error().fault == Fault::kNotFound) return {};
            if (!dir) return unexpected(dir.error());
            if (selection->is_single) return select_entry(*dir, prefix, 0, *selection);
            return select_beneath(*dir, prefix.substr(0, prefix.rfind('/') + 1), 0, *selection);
        });
    }

    Task<Result<Buffer>> read_version(ForeignObject* object, std::uint64_t position,
                                      std::size_t length) override {
        return run_offloaded(
            run_, [=, this] { return read_file_version(root_, *object, position, length); });
    }

    Task<Result<WriterPtr>> upload(std::string key) override {
        auto writer = std::make_unique<ForeignFileWriter>(ports_, run_, std::move(key));
        DLOG_CO_TRY(co_await run_offloaded(run_, [&] { return writer->create(root_); }));
        co_return std::move(writer);
    }

    Task<Result<void>> erase(std::string key) override {
        return run_offloaded(run_, [this, key = std::move(key)]() -> Result<void> {
            DLOG_TRY_ASSIGN(const Descriptor dir, open_parent(root_, key, "remove"));
            if (::unlinkat(dir.get(), file_name_of(key).c_str(), 0) == 0 || errno == ENOENT)
                return {};
            return file_failure("remove", key, errno);
        });
    }

  private:
    const port::Ports ports_;
    const std::string root_;
    const RunBlocking run_;
};

}  // namespace

Result<void> Selection::offer(ForeignObject object) {
    const std::string& key = object.key;
    // Some tools write an empty object "NAME/" for each directory.
    if (!is_full() && key.starts_with(prefix) && !key.ends_with('/') &&
        !key.contains(kUnfinishedInfix) && wants(key)) {
        kept_bytes += key.size() + object.version.size();
        objects.push_back(std::move(object));
    }
    if (++scanned <= kScannedMax && kept_bytes <= kKeptBytesMax) return {};
    return unexpected(Error{Fault::kTooLarge,
                            "the prefix '" + printable(prefix) + "' has too many objects to list",
                            "name a longer prefix before the first wildcard"});
}

Error changed_object(std::string_view url) {
    return {Fault::kNotFound, "cannot read " + printable(url) + ": it has changed", ""};
}

std::shared_ptr<ForeignStore> open_foreign_dir(const port::Ports& ports, std::string root,
                                               RunBlocking run) {
    DLOG_ASSERT(root.starts_with('/') && root.ends_with('/'), root);
    return std::make_shared<ForeignDirectory>(ports, std::move(root), std::move(run));
}

std::shared_ptr<ForeignStore> as_foreign(StorePtr bucket) {
    auto foreign = std::dynamic_pointer_cast<ForeignStore>(std::shared_ptr(std::move(bucket)));
    DLOG_ASSERT(foreign != nullptr);
    return foreign;
}

}  // namespace dlog::objects
