#include "objects/directory.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/hex.h"
#include "base/result.h"
#include "objects/signature.h"
#include "port/clock.h"
#include "port/disk.h"
#include "port/disk_failure.h"
#include "port/entropy.h"
#include "port/spawn.h"
#include "port/sync.h"

namespace dlog::objects {

using port::DiskError;
using port::DiskResult;
using port::Task;

namespace {

/// An unfinished object is a temporary file in the destination directory. Its name is a prefix of
/// the object's name, this marker, and a random number.
constexpr std::string_view kUnfinishedMark = "~unfinished-";
constexpr std::size_t kStemBytesMax = 200;
constexpr std::string_view kLockName = ".lock~";
/// An unmounted file system leaves an empty directory, so the root's existence proves nothing.
constexpr std::string_view kMarkerName = ".store~";
constexpr Duration kLockWaitMax = seconds(60);
/// A background fsync starts after this many bytes, while the caller produces the next ones.
constexpr std::uint64_t kSyncAheadBytes = 64 << 20;

Error error_of(std::string_view action, std::string_view path, DiskError error) {
    std::string text = port::disk_failure(action, path, error);
    switch (error) {
        case DiskError::kNotFound:
            return {Fault::kNotFound, std::move(text), ""};
        case DiskError::kExists:
            return {Fault::kExists, std::move(text), ""};
        case DiskError::kNoSpace:
            return {Fault::kNoSpace, std::move(text),
                    "free some space, or choose a directory on another disk"};
        case DiskError::kDenied:
            return {
                Fault::kDenied, std::move(text),
                "check the directory's owner and permissions, and that its disk is not read-only"};
        case DiskError::kTooManyFiles:
            return {Fault::kUnavailable, std::move(text), "raise the limit with ulimit -n"};
        case DiskError::kLocked:
        case DiskError::kIo:
            break;
    }
    return {Fault::kUnavailable, std::move(text), ""};
}

bool is_missing(const auto& result) {
    return !result && result.error() == DiskError::kNotFound;
}

Task<DiskResult<void>> sync_dir(port::Disk* disk, std::string path) {
    std::vector<std::string> dirs;
    dirs.push_back(std::move(path));
    co_return co_await disk->sync({}, std::move(dirs));
}

/// The files found in a directory tree.
struct Found {
    std::vector<Entry> objects;
    std::vector<std::string> unfinished;
};

class DirectoryStore final : public Store {
  public:
    DirectoryStore(const port::Ports& ports, std::string root, std::string witness)
        : ports_(ports), disk_(ports.disk), root_(std::move(root)), witness_(std::move(witness)) {}

    [[nodiscard]] const std::string& location() const override { return root_; }
    Task<Result<std::vector<Entry>>> list(std::string prefix) override;
    Task<Result<Buffer>> read(std::string name, std::uint64_t position,
                              std::size_t length) override;
    Task<Result<WriterPtr>> create(std::string name, WriteOptions options) override;
    Task<Result<void>> remove(std::string name) override;
    Task<Result<void>> remove_unfinished(std::string prefix) override;

    [[nodiscard]] const port::Ports& ports() const { return ports_; }
    [[nodiscard]] std::string path_of(std::string_view name) const {
        return root_ + (root_.ends_with('/') ? "" : "/") + std::string(name);
    }
    /// Renames a synced file to the object's name, and fsyncs the directories.
    Task<DiskResult<void>> publish(std::string unfinished, std::string name, bool only_if_absent);
    /// Removes a file, and any parent directories that become empty.
    Task<DiskResult<void>> remove_file(std::string name);

  private:
    Task<DiskResult<void>> make_root();
    /// Fails if the marker has vanished since the node first saw it. Before that, `is_writing`
    /// creates it.
    Task<Result<void>> check_root(bool is_writing, const char* action, std::string name);
    Task<DiskResult<port::FilePtr>> create_file(std::string name, port::OpenMode mode);
    Task<DiskResult<port::FilePtr>> lock();
    /// `dir` is empty or ends with a slash.
    Task<Result<void>> walk(std::string dir, std::string prefix, Found* found);

    const port::Ports ports_;
    port::Disk& disk_;
    const std::string root_;
    /// An empty file that exists once the node has seen the marker. Without a node, there is no
    /// path.
    const std::string witness_;
    bool has_root_ = false;
    bool has_witness_ = false;
};

/// A background fsync that overlaps the writes. It may outlive its writer.
struct SyncAhead {
    bool is_running = false;
    DiskResult<void> result;
    port::Notifier ended;
};

Task<DiskResult<void>> sync_file(port::Disk* disk, port::FilePtr file) {
    std::vector<port::FilePtr> files;
    files.push_back(std::move(file));
    co_return co_await disk->sync(std::move(files), {});
}

Task<void> run_sync_ahead(port::Disk* disk, port::FilePtr file, std::shared_ptr<SyncAhead> ahead) {
    ahead->result = co_await sync_file(disk, std::move(file));
    ahead->is_running = false;
    ahead->ended.notify_all();
}

class FileWriter final : public Writer {
  public:
    FileWriter(DirectoryStore& store, std::string name, std::string unfinished, port::FilePtr file,
               bool only_if_absent)
        : store_(store),
          disk_(store.ports().disk),
          name_(std::move(name)),
          unfinished_(std::move(unfinished)),
          only_if_absent_(only_if_absent),
          file_(std::move(file)) {}

    Task<Result<void>> write(std::vector<Buffer> parts) override {
        if (failure_) co_return unexpected(*failure_);
        DLOG_ASSERT(file_ != nullptr, name_);
        const std::uint64_t position = size_bytes_;
        for (const Buffer& part : parts) size_bytes_ += part.size();
        DiskResult<void> written = ahead_->result;
        if (written) written = co_await disk_.write(file_, position, std::move(parts));
        if (!written) co_return co_await fail(written.error());
        if (size_bytes_ - synced_bytes_ >= kSyncAheadBytes && !ahead_->is_running &&
            ahead_->result) {
            synced_bytes_ = size_bytes_;
            ahead_->is_running = true;
            store_.ports().spawn.spawn(run_sync_ahead(&disk_, file_, ahead_));
        }
        co_return {};
    }

    Task<Result<void>> commit() override {
        if (failure_) co_return unexpected(*failure_);
        DLOG_ASSERT(file_ != nullptr, name_);
        // The kernel reports a failed write-back to only one fsync, so wait for the background one.
        while (ahead_->is_running) co_await ahead_->ended.wait();
        DiskResult<void> done = ahead_->result;
        if (done) done = co_await sync_file(&disk_, file_);
        if (done) done = co_await store_.publish(unfinished_, name_, only_if_absent_);
        if (!done) co_return co_await fail(done.error());
        file_ = nullptr;
        co_return {};
    }

    Task<void> abort() override {
        if (file_ == nullptr) co_return;
        while (ahead_->is_running) co_await ahead_->ended.wait();
        file_ = nullptr;
        (void)co_await store_.remove_file(unfinished_);
    }

  private:
    Task<Result<void>> fail(DiskError error) {
        failure_ = error_of("cannot write", store_.path_of(name_), error);
        // The temporary file or its directory has vanished.
        if (error == DiskError::kNotFound) failure_->fault = Fault::kUnavailable;
        co_await abort();
        co_return unexpected(*failure_);
    }

    DirectoryStore& store_;
    port::Disk& disk_;
    const std::string name_;
    const std::string unfinished_;
    const bool only_if_absent_;
    port::FilePtr file_;  ///< Null after `commit` and `abort`.
    std::uint64_t size_bytes_ = 0;
    std::uint64_t synced_bytes_ = 0;
    const std::shared_ptr<SyncAhead> ahead_ = std::make_shared<SyncAhead>();
    std::optional<Error> failure_;
};

Task<Result<void>> DirectoryStore::walk(std::string dir, std::string prefix, Found* found) {
    const auto names = co_await disk_.list(path_of(dir));
    if (is_missing(names)) co_return {};
    if (!names) co_return unexpected(error_of("cannot list", path_of(dir), names.error()));
    for (const std::string& last : *names) {
        const std::string name = dir + last;
        if (!name.starts_with(prefix) && !prefix.starts_with(name + '/')) continue;
        if (last.contains(kUnfinishedMark)) found->unfinished.push_back(name);
        // This also stops symbolic link cycles, because valid names have a maximum depth.
        if (!is_valid_name(name)) continue;
        const auto info = co_await disk_.stat_path(path_of(name));
        if (is_missing(info)) continue;
        if (!info) co_return unexpected(error_of("cannot list", path_of(name), info.error()));
        if (info->is_directory) {
            // Skip lost+found at the root of a file system, which only root can read.
            if (name != "lost+found") DLOG_CO_TRY(co_await walk(name + '/', prefix, found));
        } else if (name.starts_with(prefix)) {
            found->objects.push_back({name, info->size_bytes});
        }
    }
    co_return {};
}

Task<Result<std::vector<Entry>>> DirectoryStore::list(std::string prefix) {
    DLOG_CO_TRY(check_prefix(prefix));
    Found found;
    DLOG_CO_TRY(co_await walk(prefix.substr(0, prefix.rfind('/') + 1), prefix, &found));
    DLOG_CO_TRY(co_await check_root(false, "cannot list", prefix));
    std::ranges::sort(found.objects, {}, &Entry::name);
    co_return std::move(found.objects);
}

Task<DiskResult<Buffer>> read_range(port::Disk* disk, std::string path, std::uint64_t position,
                                    std::size_t length) {
    // Check the size first: opening a named pipe would block, and pipes and devices have size 0.
    DLOG_CO_TRY_ASSIGN(port::FileInfo info, co_await disk->stat_path(path));
    if (info.is_directory) co_return unexpected(DiskError::kNotFound);
    if (position >= info.size_bytes) co_return Buffer();
    DLOG_CO_TRY_ASSIGN(const port::FilePtr file, co_await disk->open(path, port::OpenMode::kRead));
    DLOG_CO_TRY_ASSIGN(info, co_await disk->stat(file));  // The file may have been replaced.
    if (position >= info.size_bytes || length == 0) co_return Buffer();
    Buffer bytes = Buffer::allocate(std::min<std::uint64_t>(length, info.size_bytes - position));
    DLOG_CO_TRY_ASSIGN(const std::size_t count,
                       co_await disk->read(file, position, bytes.mutable_view()));
    co_return bytes.slice(0, count);
}

Task<Result<Buffer>> DirectoryStore::read(std::string name, std::uint64_t position,
                                          std::size_t length) {
    DLOG_CO_TRY(check_name(name));
    auto bytes = co_await read_range(&disk_, path_of(name), position, length);
    if (!bytes || !has_witness_) DLOG_CO_TRY(co_await check_root(false, "cannot read", name));
    if (!bytes) co_return unexpected(error_of("cannot read", path_of(name), bytes.error()));
    co_return *std::move(bytes);
}

Task<DiskResult<void>> DirectoryStore::make_root() {
    if (has_root_) co_return {};
    std::vector<std::string> parents = {port::parent_path(root_)};
    while (parents.back() != "." && parents.back() != "/") {
        if (!is_missing(co_await disk_.stat_path(parents.back()))) break;
        parents.push_back(port::parent_path(parents.back()));
    }
    DLOG_CO_TRY(co_await disk_.make_directories(root_));
    for (std::string& parent : parents) {
        // The user may own a directory but lack permission to open its parent.
        const auto synced = co_await sync_dir(&disk_, std::move(parent));
        if (!synced && synced.error() != DiskError::kDenied) co_return synced;
    }
    has_root_ = true;
    co_return {};
}

Task<DiskResult<void>> touch(port::Disk* disk, std::string path) {
    DLOG_CO_TRY_ASSIGN(port::FilePtr file, co_await disk->open(path, port::OpenMode::kCreate));
    DLOG_CO_TRY(co_await sync_file(disk, std::move(file)));
    co_return co_await sync_dir(disk, port::parent_path(path));
}

Task<Result<void>> DirectoryStore::check_root(bool is_writing, const char* action,
                                              std::string name) {
    if (witness_.empty()) co_return {};
    // Check the witness first, because a concurrent call creates the marker before the witness.
    if (!has_witness_) {
        const auto witness = co_await disk_.stat_path(witness_);
        if (witness) has_witness_ = true;
        if (!witness && !is_missing(witness)) {
            co_return unexpected(error_of("cannot read", witness_, witness.error()));
        }
    }
    const bool was_used = has_witness_;
    const auto marker = co_await disk_.stat_path(path_of(kMarkerName));
    if (!marker && !is_missing(marker)) {
        co_return unexpected(error_of(action, path_of(name), marker.error()));
    }
    if (!marker && was_used) {
        co_return unexpected(Error{
            Fault::kUnavailable,
            std::string(action) + ' ' + path_of(name) + ": the store's directory has vanished",
            "mount or restore it; to continue without its objects, create the empty file " +
                path_of(kMarkerName)});
    }
    if (was_used || (!marker && !is_writing)) co_return {};
    if (!marker) {
        auto made = co_await make_root();
        if (made) made = co_await touch(&disk_, path_of(kMarkerName));
        if (!made) co_return unexpected(error_of(action, path_of(name), made.error()));
    }
    // A full data disk must not prevent reads, and the next call tries again.
    if (co_await touch(&disk_, witness_)) has_witness_ = true;
    co_return {};
}

Task<DiskResult<port::FilePtr>> DirectoryStore::create_file(std::string name, port::OpenMode mode) {
    DLOG_CO_TRY(co_await make_root());
    const std::string path = path_of(name);
    // Retry, because a concurrent `remove_file` may delete the directory while it is empty.
    for (int tries = 1;; ++tries) {
        const auto made = co_await disk_.make_directories(port::parent_path(path));
        DiskResult<port::FilePtr> file;
        if (made) {
            file = co_await disk_.open(path, mode);
        } else {
            file = unexpected(made.error());
        }
        if (!is_missing(file) || tries == 10) co_return file;
    }
}

Task<Result<WriterPtr>> DirectoryStore::create(std::string name, WriteOptions options) {
    DLOG_CO_TRY(check_name(name));
    DLOG_CO_TRY(co_await check_root(true, "cannot write", name));
    const std::size_t last = name.rfind('/') + 1;  // 0 without a slash
    std::string unfinished = name.substr(0, last + kStemBytesMax);
    unfinished.append(kUnfinishedMark).append(hex(ports_.entropy.next(), 16));
    auto file = co_await create_file(
        unfinished, options.is_secret ? port::OpenMode::kCreateSecret : port::OpenMode::kCreateNew);
    if (file) {
        co_return std::make_unique<FileWriter>(*this, std::move(name), std::move(unfinished),
                                               *std::move(file), options.only_if_absent);
    }
    Error error = error_of("cannot write", path_of(name), file.error());
    if (error.fault == Fault::kNotFound || error.fault == Fault::kExists) {
        error.fault = Fault::kInvalid;
        error.hint = "a component of this path is a file, not a directory";
    }
    co_return unexpected(std::move(error));
}

Task<DiskResult<port::FilePtr>> DirectoryStore::lock() {
    const Instant deadline = ports_.clock.now() + kLockWaitMax;
    while (true) {
        auto held = co_await disk_.lock(path_of(kLockName));
        if (held || held.error() != DiskError::kLocked || ports_.clock.now() > deadline) {
            co_return held;
        }
        co_await port::sleep_for(ports_.clock, milliseconds(2));
    }
}

Task<DiskResult<void>> DirectoryStore::publish(std::string unfinished, std::string name,
                                               bool only_if_absent) {
    {
        // Use a lock because exFAT and NFS do not reliably support links and RENAME_NOREPLACE.
        port::FilePtr held;
        if (only_if_absent) {
            DLOG_CO_TRY_ASSIGN(held, co_await lock());
            const auto there = co_await disk_.stat_path(path_of(name));
            if (!is_missing(there))
                co_return unexpected(there ? DiskError::kExists : there.error());
        }
        DLOG_CO_TRY(co_await disk_.rename(path_of(unfinished), path_of(name)));
    }
    // Sync the directories one at a time: a batch would flush the whole file system.
    for (std::string_view rest = name; !rest.empty();) {
        rest = rest.substr(0, rest.contains('/') ? rest.rfind('/') : 0);
        DLOG_CO_TRY(co_await sync_dir(&disk_, rest.empty() ? root_ : path_of(rest)));
    }
    co_return {};
}

Task<DiskResult<void>> DirectoryStore::remove_file(std::string name) {
    DLOG_CO_TRY(co_await disk_.remove(path_of(name)));
    while (name.contains('/')) {
        const std::string dir = name.substr(0, name.rfind('/'));
        // Check for entries first: removing a symbolic link succeeds even if its target has
        // objects.
        const auto left = co_await disk_.list(path_of(dir));
        if (!left || !left->empty()) break;
        if (!co_await disk_.remove(path_of(dir))) break;
        name = dir;
    }
    const auto synced = co_await sync_dir(&disk_, port::parent_path(path_of(name)));
    co_return is_missing(synced) ? DiskResult<void>() : synced;
}

Task<Result<void>> DirectoryStore::remove(std::string name) {
    DLOG_CO_TRY(check_name(name));
    DLOG_CO_TRY(co_await check_root(false, "cannot remove", name));
    const auto info = co_await disk_.stat_path(path_of(name));
    if (info && info->is_directory) co_return {};
    const auto removed = co_await remove_file(name);
    if (removed || is_missing(removed)) co_return {};
    co_return unexpected(error_of("cannot remove", path_of(name), removed.error()));
}

Task<Result<void>> DirectoryStore::remove_unfinished(std::string prefix) {
    DLOG_CO_TRY(check_prefix(prefix));
    Found found;
    DLOG_CO_TRY(co_await walk(prefix.substr(0, prefix.rfind('/') + 1), prefix, &found));
    for (const std::string& name : found.unfinished) {
        const auto removed = co_await remove_file(name);
        if (removed || is_missing(removed)) continue;
        co_return unexpected(error_of("cannot remove", path_of(name), removed.error()));
    }
    co_return {};
}

}  // namespace

StorePtr open_dir(const port::Ports& ports, std::string path, std::string state_dir) {
    DLOG_ASSERT(!path.empty());
    while (path.size() > 1 && path.ends_with('/')) path.pop_back();
    if (!state_dir.empty()) {
        state_dir += "/store-" + sha256_hex(as_bytes(path)).substr(0, 16) + ".used";
    }
    return std::make_unique<DirectoryStore>(ports, std::move(path), std::move(state_dir));
}

}  // namespace dlog::objects
