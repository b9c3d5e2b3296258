#include "proofs/node/keyrings/keyring_files.h"

#include <algorithm>
#include <cstring>
#include <optional>
#include <string_view>

#include "base/assert.h"
#include "base/hex.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "port/disk_failure.h"

namespace dlog::keyrings {

using port::DiskError;
using port::DiskResult;
using port::Task;
using sealing::Keyring;

namespace {

constexpr std::string_view kExtension = ".keyring";
/// A file has this extension while it is being written or wiped. Startup wipes any leftovers.
constexpr std::string_view kNewExtension = ".keyring.tmp";
constexpr std::size_t kIdDigits = 32;
/// No keyring is larger, because `KeyringStore` rejects erasures that would grow it too much.
constexpr std::uint64_t kFileBytesMax = std::uint64_t{200} << 20;

struct FileName {
    TopicId topic;
    std::uint64_t number = 0;
};

std::optional<FileName> parse_name(std::string_view name) {
    if (name.size() <= kIdDigits + 1 + kExtension.size() || !name.ends_with(kExtension)) {
        return std::nullopt;
    }
    name.remove_suffix(kExtension.size());
    FileName file;
    const bool is_ours = name[kIdDigits] == '-' &&
                         parse_into(name.substr(0, 16), file.topic.high, 16) &&
                         parse_into(name.substr(16, 16), file.topic.low, 16) &&
                         parse_into(name.substr(kIdDigits + 1), file.number);
    return is_ours ? std::optional(file) : std::nullopt;
}

std::string topic_id_text(TopicId topic) {
    return hex(topic.high, 16) + hex(topic.low, 16);
}

}  // namespace

std::string KeyringFiles::path_of(TopicId topic, std::uint64_t number) const {
    return dir_ + "/" + topic_id_text(topic) + "-" + std::to_string(number) +
           std::string(kExtension);
}

std::string KeyringFiles::new_path_of(TopicId topic) const {
    return dir_ + "/" + topic_id_text(topic) + std::string(kNewExtension);
}

Task<DiskResult<KeyringFiles::Numbers>> KeyringFiles::list() {
    Numbers numbers;
    const auto names = co_await disk_.list(dir_);
    if (!names && names.error() == DiskError::kNotFound) co_return numbers;
    if (!names) co_return unexpected(names.error());
    // If the process crashed after a rename, the new name may not be durable yet. It must be before
    // the old file is wiped.
    DLOG_CO_TRY(co_await sync_dir());
    for (const std::string& name : *names) {
        if (name.ends_with(kNewExtension)) {
            DLOG_CO_TRY(co_await wipe(dir_ + "/" + name));
        } else if (const auto file = parse_name(name)) {
            numbers[file->topic].push_back(file->number);
        }
    }
    for (auto& [topic, all] : numbers) std::ranges::sort(all);
    co_return numbers;
}

Task<std::expected<Keyring, std::string>> KeyringFiles::read(std::string path) {
    const auto bytes = co_await port::read_file(disk_, path, kFileBytesMax);
    if (!bytes) {
        co_return unexpected(port::disk_failure("cannot read", path, bytes.error()));
    }
    auto keyring = Keyring::decode(bytes->view());
    if (!keyring) co_return unexpected(path + " is corrupt: " + keyring.error());
    co_return *std::move(keyring);
}

Task<std::expected<KeyringFiles::Saved, std::string>> KeyringFiles::open() {
    DLOG_ASSERT(numbers_.empty(), numbers_.size());
    auto found = co_await list();
    if (!found) {
        co_return unexpected(port::disk_failure("cannot read", dir_, found.error()));
    }
    numbers_ = *std::move(found);
    Saved saved;
    for (const auto& [topic, numbers] : Numbers(numbers_)) {
        auto keyring = co_await read(path_of(topic, numbers.back()));
        saved.emplace(topic, std::move(keyring));
        // An older file may be the only intact one.
        if (!saved.at(topic)) continue;
        if (const auto wiped = co_await wipe_before(topic, numbers.back()); !wiped) {
            co_return unexpected(
                port::disk_failure("cannot remove an old keyring from", dir_, wiped.error()));
        }
    }
    co_return saved;
}

Task<DiskResult<void>> KeyringFiles::replace(TopicId topic, Buffer keyring) {
    const std::vector<std::uint64_t>& old = numbers_[topic];
    const std::uint64_t number = old.empty() ? 1 : old.back() + 1;
    const std::string path = path_of(topic, number);
    const std::string new_path = new_path_of(topic);
    DLOG_CO_TRY(co_await disk_.make_directories(dir_));
    // A failed earlier attempt may have left key material in the temporary file.
    DLOG_CO_TRY(co_await wipe(new_path));
    std::vector<port::FilePtr> files(1);
    DLOG_CO_TRY_ASSIGN(files[0], co_await disk_.open(new_path, port::OpenMode::kCreateSecret));
    std::vector<Buffer> parts;
    parts.push_back(std::move(keyring));
    DLOG_CO_TRY(co_await disk_.write(files[0], 0, std::move(parts)));
    DLOG_CO_TRY(co_await disk_.sync(std::move(files), {}));
    DLOG_CO_TRY(co_await disk_.rename(new_path, path));
    // Calls for one topic are serialized, so no other file can have taken this number.
    std::vector<std::uint64_t>& numbers = numbers_[topic];
    DLOG_ASSERT(numbers.empty() || numbers.back() < number, number);
    numbers.push_back(number);
    std::vector<std::string> dirs;
    dirs.push_back(dir_);
    dirs.push_back(port::parent_path(dir_));
    DLOG_CO_TRY(co_await disk_.sync({}, std::move(dirs)));
    DLOG_CO_TRY(co_await wipe_before(topic, number));
    co_return co_await sync_dir();
}

Task<DiskResult<void>> KeyringFiles::remove(TopicId topic) {
    const std::string wiped_path = new_path_of(topic);
    DLOG_CO_TRY(co_await wipe(wiped_path));
    const auto found = numbers_.find(topic);
    if (found == numbers_.end() || found->second.empty()) co_return {};
    const std::uint64_t newest = found->second.back();
    DLOG_CO_TRY(co_await wipe_before(topic, newest));
    DLOG_CO_TRY(co_await sync_dir());
    // Rename first, or after a crash the next startup would report the half-wiped keyring as
    // corrupt.
    DLOG_CO_TRY(co_await disk_.rename(path_of(topic, newest), wiped_path));
    numbers_.erase(topic);
    DLOG_CO_TRY(co_await sync_dir());
    DLOG_CO_TRY(co_await wipe(wiped_path));
    co_return co_await sync_dir();
}

Task<DiskResult<void>> KeyringFiles::wipe_before(TopicId topic, std::uint64_t number) {
    const std::vector<std::uint64_t> numbers = numbers_[topic];
    for (const std::uint64_t old : numbers) {
        if (old >= number) break;
        DLOG_CO_TRY(co_await wipe(path_of(topic, old)));
        std::erase(numbers_[topic], old);
    }
    co_return {};
}

Task<DiskResult<void>> KeyringFiles::sync_dir() {
    std::vector<std::string> dirs;
    dirs.push_back(dir_);
    co_return co_await disk_.sync({}, std::move(dirs));
}

Task<DiskResult<void>> KeyringFiles::wipe(std::string path) {
    const auto opened = co_await disk_.open(path, port::OpenMode::kReadWrite);
    if (!opened && opened.error() == DiskError::kNotFound) co_return {};
    if (!opened) co_return unexpected(opened.error());
    DLOG_CO_TRY_ASSIGN(const port::FileInfo info, co_await disk_.stat(*opened));
    Buffer zeros = Buffer::allocate(info.size_bytes);
    if (!zeros.empty()) std::memset(zeros.mutable_data(), 0, zeros.size());
    std::vector<Buffer> parts;
    parts.push_back(std::move(zeros));
    DLOG_CO_TRY(co_await disk_.write(*opened, 0, std::move(parts)));
    std::vector<port::FilePtr> files;
    files.push_back(*opened);
    DLOG_CO_TRY(co_await disk_.sync(std::move(files), {}));
    co_return co_await disk_.remove(path);
}

}  // namespace dlog::keyrings
