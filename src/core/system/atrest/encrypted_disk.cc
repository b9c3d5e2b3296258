#include "atrest/encrypted_disk.h"

#include <algorithm>
#include <optional>

#include "base/result.h"
#include "crypto/envelope/sectors.h"
#include "port/entropy.h"
#include "port/sync.h"
#include "port/turn.h"

namespace dlog::atrest {

using port::FilePtr;

namespace {

/// The ciphertext of one step stays in the CPU's cache, and the reactor reads it without a thread.
constexpr std::size_t kReadStepBytes = 500 * envelope::kPayloadBytes;

std::uint64_t total_size(const std::vector<ByteView>& parts) {
    std::uint64_t size = 0;
    for (const ByteView part : parts) size += part.size();
    return size;
}

}  // namespace

/// The operations in progress on one file. A rewrite changes the ciphertext of existing bytes, so
/// it excludes reads. An append excludes only other changes.
struct EncryptedDisk::Activity {
    port::Gate reads;
    port::Gate changes;
    port::Gate rewrites;
};

class EncryptedDisk::File final : public port::File {
  public:
    File(FilePtr stored, std::shared_ptr<Activity> activity)
        : stored(std::move(stored)), activity(std::move(activity)) {}
    [[nodiscard]] static File* of(const FilePtr& file) { return dynamic_cast<File*>(file.get()); }
    [[nodiscard]] const std::string& path() const override { return stored->path(); }
    [[nodiscard]] bool supports_zero_copy() const override { return false; }

    const FilePtr stored;
    const std::shared_ptr<Activity> activity;
    /// The header of the last write. No other handle uses its nonce.
    envelope::Header header;
    /// The end of that write, if it has succeeded. The nonce is unused from there on.
    std::optional<std::uint64_t> written_end;
};

EncryptedDisk::EncryptedDisk(const port::Ports& ports, const std::string& dir,
                             envelope::DataKeysPtr keys)
    : ForwardingDisk(ports.disk), ports_(ports), prefix_(dir + '/'), keys_(std::move(keys)) {}

port::Ports EncryptedDisk::ports() {
    return {ports_.clock, *this, ports_.net, ports_.spawn, ports_.entropy, ports_.log};
}

bool EncryptedDisk::covers(std::string_view path) const {
    return path.starts_with(prefix_) && path.substr(prefix_.size()) != "lock";
}

std::shared_ptr<EncryptedDisk::Activity> EncryptedDisk::activity_of(const std::string& path) {
    if (activities_.size() > sweep_at_) {
        std::erase_if(activities_, [](const auto& entry) { return entry.second.expired(); });
        sweep_at_ = 2 * activities_.size() + 16;
    }
    std::weak_ptr<Activity>& known = activities_[path];
    std::shared_ptr<Activity> activity = known.lock();
    if (activity == nullptr) known = activity = std::make_shared<Activity>();
    return activity;
}

auto EncryptedDisk::open(std::string path, port::OpenMode mode) -> Result<FilePtr> {
    DLOG_CO_TRY_ASSIGN(FilePtr stored, co_await inner().open(path, mode));
    if (!covers(path)) co_return stored;
    co_return std::make_shared<File>(std::move(stored), activity_of(path));
}

auto EncryptedDisk::read(FilePtr file, std::uint64_t position, MutableBytes into)
    -> Result<std::size_t> {
    const File* const own = File::of(file);
    if (own == nullptr) co_return co_await inner().read(file, position, into);
    Activity& activity = *own->activity;
    while (activity.rewrites.held() > 0) co_await activity.rewrites.left().wait();
    const port::Gate::Hold reading = activity.reads.enter();
    co_return co_await decrypt(own, position, into);
}

auto EncryptedDisk::decrypt(const File* file, std::uint64_t position, MutableBytes into)
    -> Result<std::size_t> {
    std::size_t done = 0;
    while (done < into.size()) {
        if (done > 0) co_await port::yield_if_due(ports_);
        const MutableBytes step = into.subspan(done, std::min(into.size() - done, kReadStepBytes));
        const std::uint64_t at = position + done;
        const std::uint64_t first = envelope::sector_start(at);
        Buffer stored = Buffer::allocate(envelope::stored_size(at + step.size()) - first);
        DLOG_CO_TRY_ASSIGN(const std::size_t found,
                           co_await inner().read(file->stored, first, stored.mutable_view()));
        const auto count = decrypt_sectors(*keys_, stored.view().first(found), at, step);
        if (!count) co_return unexpected(port::DiskError::kIo);
        done += *count;
        if (*count < step.size()) break;
    }
    co_return done;
}

auto EncryptedDisk::write(FilePtr file, std::uint64_t position, std::vector<Buffer> parts)
    -> Result<void> {
    File* const own = File::of(file);
    if (own == nullptr) co_return co_await inner().write(file, position, std::move(parts));
    std::vector<ByteView> views;
    for (const Buffer& part : parts) views.push_back(part.view());
    Activity& activity = *own->activity;
    while (activity.changes.held() > 0) co_await activity.changes.left().wait();
    const port::Gate::Hold changing = activity.changes.enter();
    if (co_await may_continue(own, position))
        co_return co_await encrypt(own, position, std::move(views));
    co_return co_await rewrite(own, position, std::move(views));
}

port::Task<bool> EncryptedDisk::may_continue(const File* file, std::uint64_t position) {
    if (file->written_end != position || position % envelope::kPayloadBytes == 0 ||
        file->header.key_id() != keys_->all().back().id)
        co_return false;
    // A write ends inside a sector only at the end of the file. If another handle has written to
    // the sector or beyond it since then, the sector has another header.
    std::array<std::uint8_t, envelope::kSectorBytes> sector{};
    const std::uint64_t first = envelope::sector_start(position);
    const auto wanted = MutableBytes(sector).first(envelope::stored_size(position) - first);
    const auto count = co_await inner().read(file->stored, first, wanted);
    co_return count == wanted.size() && envelope::Header::at(sector.data()) == file->header;
}

auto EncryptedDisk::rewrite(File* file, std::uint64_t position, std::vector<ByteView> parts)
    -> Result<void> {
    Activity& activity = *file->activity;
    const port::Gate::Hold rewriting = activity.rewrites.enter();
    while (activity.reads.held() > 0) co_await activity.reads.left().wait();
    DLOG_CO_TRY_ASSIGN(const port::FileInfo info, co_await inner().stat(file->stored));
    const std::uint64_t end = position + total_size(parts);
    const auto range = envelope::Rewrite::of(position, end, envelope::plain_size(info.size_bytes));
    std::vector<std::uint8_t> before(position - range.first);
    std::vector<std::uint8_t> after(range.end - end);
    DLOG_CO_TRY(co_await decrypt(file, range.first, before));
    DLOG_CO_TRY(co_await decrypt(file, end, after));
    parts.insert(parts.begin(), before);
    parts.emplace_back(after);
    file->header = keys_->new_header(ports_.entropy);
    co_return co_await encrypt(file, range.first, std::move(parts));
}

auto EncryptedDisk::encrypt(File* file, std::uint64_t position, std::vector<ByteView> parts)
    -> Result<void> {
    // A failed write may have stored some ciphertext, so its retry needs a new nonce.
    file->written_end.reset();
    std::vector<Buffer> stored{encrypt_sectors(*keys_, file->header, position, parts)};
    DLOG_CO_TRY(
        co_await inner().write(file->stored, envelope::stored_size(position), std::move(stored)));
    file->written_end = position + total_size(parts);
    co_return {};
}

auto EncryptedDisk::sync(std::vector<FilePtr> files, std::vector<std::string> directories)
    -> Result<void> {
    for (FilePtr& file : files) {
        if (const File* const own = File::of(file)) file = FilePtr(own->stored);
    }
    return inner().sync(std::move(files), std::move(directories));
}

auto EncryptedDisk::truncate(FilePtr file, std::uint64_t size) -> Result<void> {
    File* const own = File::of(file);
    if (own == nullptr) co_return co_await inner().truncate(file, size);
    Activity& activity = *own->activity;
    while (activity.changes.held() > 0) co_await activity.changes.left().wait();
    const port::Gate::Hold changing = activity.changes.enter();
    own->written_end.reset();
    if (size > 0) {
        DLOG_CO_TRY_ASSIGN(const port::FileInfo info, co_await stat(file));
        if (size > info.size_bytes) co_return co_await rewrite(own, size, {});
    }
    co_return co_await inner().truncate(own->stored, envelope::stored_size(size));
}

auto EncryptedDisk::stat(FilePtr file) -> Result<port::FileInfo> {
    const File* const own = File::of(file);
    auto info = co_await inner().stat(own == nullptr ? file : own->stored);
    if (info && own != nullptr) info->size_bytes = envelope::plain_size(info->size_bytes);
    co_return info;
}

auto EncryptedDisk::stat_path(std::string path) -> Result<port::FileInfo> {
    auto info = co_await inner().stat_path(path);
    if (info && covers(path)) info->size_bytes = envelope::plain_size(info->size_bytes);
    co_return info;
}

}  // namespace dlog::atrest
