#include "backup/destination.h"

#include <algorithm>
#include <utility>

#include "base/hex.h"
#include "base/text.h"
#include "record/copy.h"
#include "transfer/keyrings.h"
#include "transfer/stored/background.h"

namespace dlog::backup {

using port::Task;

namespace {

constexpr std::string_view kFinishedDir = "backups/";
constexpr std::string_view kUnfinishedDir = "unfinished/";
constexpr std::string_view kManifestEnding = ".json";
constexpr std::size_t kBlockBytes = 4 << 20;
constexpr std::size_t kSmallBytesMax = 256 << 20;

std::unexpected<Error> corrupt(const File& file, const std::string& how) {
    return failed(file.name + " is corrupt: " + how);
}

std::unexpected<Error> unreadable(const File& file, const objects::Error& error) {
    if (error.fault == objects::Fault::kNotFound) return failed(file.name + " is missing");
    return unexpected(Error(error));
}

/// Reads one segment. It prefetches the next block while the current one is validated and consumed.
class SegmentReader {
  public:
    SegmentReader(Destination at, const Segment* segment) : at_(at), segment_(*segment) {}

    Task<Result<void>> run(BatchSink sink) {
        auto outcome = co_await read_all(std::move(sink));
        static_cast<void>(co_await reading_.join());
        co_return outcome;
    }

  private:
    Task<Result<void>> read_all(BatchSink sink) {
        start_reading(0, 0);
        for (std::uint64_t position = 0; position < segment_.file.size_bytes;) {
            DLOG_CO_TRY(co_await reading_.join());
            DLOG_CO_TRY_ASSIGN(const Buffer batches, split(std::move(block_), position));
            if (batches.empty()) continue;
            const std::int64_t count_before = found_.record_count;
            Result<void> checked;
            co_await at_.ports.spawn.offload([&] { checked = check(batches.view(), position); });
            DLOG_CO_TRY(checked);
            if (sink) DLOG_CO_TRY(co_await sink(batches, found_.end()));
            at_.observer.advanced(found_.record_count - count_before, batches.size());
            position += batches.size();
        }
        if (hash_.finish() != segment_.file.hash) {
            co_return corrupt(segment_.file, "its hash does not match the manifest");
        }
        if (found_ != segment_.contents) {
            co_return corrupt(segment_.file, "its batches do not match the manifest");
        }
        co_return {};
    }

    void start_reading(std::uint64_t position, std::size_t least_bytes) {
        reading_.start(at_.ports.spawn, read_block(position, std::max(least_bytes, kBlockBytes)));
    }

    Task<Result<void>> read_block(std::uint64_t position, std::size_t length) {
        const File& file = segment_.file;
        const std::uint64_t left = file.size_bytes - position;
        // Read one extra byte to detect a file that is too long.
        auto block = co_await at_.store.read(file.name, position, std::min(length, left + 1));
        if (!block) co_return unreadable(file, block.error());
        if (block->size() != std::min(length, left)) {
            co_return corrupt(
                file, std::string(block->size() > left ? "it has more" : "it has fewer") +
                          " than the expected " + std::to_string(file.size_bytes) + " bytes");
        }
        block_ = *std::move(block);
        co_return {};
    }

    /// Returns the complete batches in the block, and starts the next read at the first partial
    /// batch.
    Result<Buffer> split(Buffer block, std::uint64_t position) {
        record::BatchSplitter splitter(block.view());
        auto item = splitter.next();
        while (item && item->has_value()) item = splitter.next();
        const std::size_t whole_bytes = block.size() - splitter.rest().size();
        const std::uint64_t next = position + whole_bytes;
        if (!item && item.error() != record::Error::kTruncated)
            return bad_batch(next, item.error());
        const bool is_last = position + block.size() == segment_.file.size_bytes;
        const std::size_t cut_bytes = record::read_batch_size(splitter.rest()).value_or(0);
        const bool is_stuck = whole_bytes == 0 && cut_bytes <= block.size();
        if (!item && (is_last || is_stuck || cut_bytes > record::kBatchBytesMax)) {
            return bad_batch(next, record::Error::kBadLength);
        }
        if (!is_last) start_reading(next, cut_bytes);
        return block.slice(0, whole_bytes);
    }

    /// Runs on the thread pool.
    Result<void> check(ByteView batches, std::uint64_t position) {
        hash_.update(batches);
        const Contents& listed = segment_.contents;
        for (record::BatchSplitter splitter(batches); !splitter.rest().empty();) {
            const auto [bytes, header] = **splitter.next();
            const auto valid = record::validate_for_copy(bytes, scratch_);
            if (!valid) return bad_batch(position, valid.error());
            const Offset first = header.base_offset;
            const bool is_in_place = first >= std::max(listed.first, found_.end()) &&
                                     header.last_offset_delta < listed.end().since(first);
            if (!is_in_place) return bad_batch(position, record::Error::kBadOffsets);
            found_.add(header);
            position += bytes.size();
        }
        return {};
    }

    std::unexpected<Error> bad_batch(std::uint64_t position, record::Error error) const {
        return corrupt(segment_.file, "at byte " + std::to_string(position) + ", " +
                                          std::string(record::error_text(error)));
    }

    const Destination at_;
    const Segment& segment_;
    stored::Background reading_;
    Buffer block_;
    merkle::Blake3 hash_;
    Contents found_;
    record::ReaderScratch scratch_;
};

struct Keyrings {
    Buffer merged;
    std::vector<std::string> names = {};
};

/// Merges all stored keyring files. There are several if two backups ran concurrently, or one was
/// killed.
Task<Result<Keyrings>> merge_stored(Destination at, TopicId topic, Buffer first) {
    Keyrings found{.merged = std::move(first)};
    DLOG_CO_TRY_ASSIGN(const auto entries, co_await at.store.list(keyring_dir(topic)));
    for (const objects::Entry& entry : entries) {
        const auto bytes = co_await at.store.get(entry.name, kSmallBytesMax);
        // A concurrent backup has replaced the file since it was listed.
        if (!bytes && bytes.error().fault == objects::Fault::kNotFound) continue;
        if (!bytes) co_return unexpected(bytes.error());
        const Buffer& other = found.merged.empty() ? *bytes : found.merged;
        auto merged = transfer::merge_keyrings(other.view(), bytes->view());
        if (!merged) {
            co_return failed(entry.name + " is corrupt: " + merged.error().text(),
                             "if the topic still exists, remove this file and create a new backup");
        }
        found.merged = *std::move(merged);
        found.names.push_back(entry.name);
    }
    co_return found;
}

}  // namespace

std::string Listed::name() const {
    return std::string(is_finished ? kFinishedDir : kUnfinishedDir) + id +
           std::string(kManifestEnding);
}

Task<Result<std::vector<Listed>>> list_backups(Destination at) {
    std::map<std::string, bool> states;
    // A backup writes its final manifest before it removes the in-progress one, so listing in this
    // order misses no backup.
    for (const bool is_finished : {false, true}) {
        const std::string dir(is_finished ? kFinishedDir : kUnfinishedDir);
        DLOG_CO_TRY_ASSIGN(const auto entries, co_await at.store.list(dir));
        for (const objects::Entry& entry : entries) {
            if (!entry.name.ends_with(kManifestEnding)) continue;
            const std::string id = entry.name.substr(
                dir.size(), entry.name.size() - dir.size() - kManifestEnding.size());
            if (is_id(id)) states[id] = is_finished;
        }
    }
    std::vector<Listed> all;
    for (const auto& [id, is_finished] : states) all.push_back({id, is_finished});
    co_return all;
}

Task<Result<std::vector<Listed>>> list_finished(Destination at) {
    DLOG_CO_TRY_ASSIGN(std::vector<Listed> all, co_await list_backups(at));
    std::erase_if(all, [](const Listed& one) { return !one.is_finished; });
    if (all.empty()) {
        co_return failed("there is no finished backup in " + at.store.location(),
                         "specify the destination that was used for `dlog backup create`");
    }
    co_return all;
}

Result<Listed> find_backup(const std::vector<Listed>& all, std::string_view text) {
    const auto fits = [&](const Listed& one) { return !text.empty() && one.id.starts_with(text); };
    const auto count = std::ranges::count_if(all, fits);
    if (count == 1) return *std::ranges::find_if(all, fits);
    return failed((count == 0 ? "no backup has an id that begins with \""
                              : "several backups have an id that begins with \"") +
                      std::string(text) + '"',
                  "`dlog backup list` shows the ids");
}

Task<Result<Manifest>> read_manifest(Destination at, Listed listed) {
    auto bytes = co_await at.store.get(listed.name(), kManifestBytesMax);
    if (!bytes && bytes.error().fault == objects::Fault::kNotFound && !listed.is_finished) {
        listed.is_finished = true;
        bytes = co_await at.store.get(listed.name(), kManifestBytesMax);
    }
    if (!bytes) co_return unexpected(bytes.error());
    auto manifest = parse_manifest(as_text(bytes->view()));
    if (!manifest) {
        manifest.error().text.insert(0, listed.name() + ' ');
        co_return manifest;
    }
    if (manifest->id != listed.id) {
        co_return failed(listed.name() + " is corrupt: it is the manifest of " + manifest->id);
    }
    co_return manifest;
}

Task<Result<void>> write_manifest(Destination at, const Manifest* manifest, bool is_finished) {
    const std::string text = manifest_text(*manifest);
    if (text.size() > kManifestBytesMax) {
        co_return failed(
            "the backup has too many files for one manifest",
            "back up fewer topics at a time, or use --full, which creates fewer files");
    }
    const std::string name = Listed{manifest->id, is_finished}.name();
    DLOG_CO_TRY(co_await at.store.put(name, Buffer::copy_of(as_bytes(text))));
    co_return {};
}

Task<Result<FileSizes>> list_data(Destination at) {
    DLOG_CO_TRY_ASSIGN(auto entries, co_await at.store.list(std::string(kDataDir)));
    FileSizes sizes;
    for (objects::Entry& entry : entries) sizes.emplace(std::move(entry.name), entry.size_bytes);
    co_return sizes;
}

bool is_there(const FileSizes& sizes, const File& file) {
    const auto found = sizes.find(file.name);
    return found != sizes.end() && found->second == file.size_bytes;
}

std::string dir_of(std::string_view id) {
    return std::string(kDataDir).append(id).append("/");
}

std::string offset_name(Offset offset) {
    return zero_padded(offset.value, 20);
}

Task<Result<File>> write_small(Destination at, std::string name, Buffer bytes, bool is_secret) {
    DLOG_CO_TRY(co_await at.store.put(name, bytes, {.is_secret = is_secret}));
    co_return File{std::move(name), bytes.size(), merkle::blake3(bytes.view())};
}

Task<Result<Buffer>> read_small(Destination at, File file) {
    auto bytes =
        co_await at.store.read(file.name, 0, std::min(file.size_bytes + 1, kSmallBytesMax));
    if (!bytes) co_return unreadable(file, bytes.error());
    if (bytes->size() != file.size_bytes || merkle::blake3(bytes->view()) != file.hash) {
        co_return corrupt(file, "its hash does not match the manifest");
    }
    co_return *std::move(bytes);
}

Task<Result<void>> read_segment(Destination at, const Segment* segment, BatchSink sink) {
    SegmentReader reader(at, segment);
    co_return co_await reader.run(std::move(sink));
}

Task<Result<Buffer>> read_leaves_at(Destination at, const SavedPartition* partition,
                                    Offset offset) {
    const auto find_in = [offset](const std::vector<LeafFile>& files) {
        const auto found = std::ranges::upper_bound(files, offset, {}, &LeafFile::end);
        return found != files.end() && found->first <= offset ? &*found : nullptr;
    };
    const LeafFile* found = find_in(partition->early_leaves);
    for (const Segment& segment : partition->segments) {
        if (found == nullptr) found = find_in(segment.leaves);
    }
    if (found == nullptr) {
        co_return failed("the backup has neither a record nor its hash for offset " +
                         std::to_string(offset.value));
    }
    co_return co_await read_small(at, found->file);
}

std::string keyring_dir(TopicId topic) {
    return std::string(kKeyringDir) + hex(topic.high, 16) + hex(topic.low, 16) + '/';
}

Task<Result<Buffer>> read_keyring(Destination at, const SavedTopic* topic) {
    DLOG_CO_TRY_ASSIGN(Keyrings found, co_await merge_stored(at, topic->definition.id, {}));
    if (found.names.empty()) {
        co_return failed(keyring_dir(topic->definition.id) + " is missing, so the values of " +
                             topic->definition.name + " cannot be decrypted",
                         "a backup without --no-secrets adds the keyring to all backups here");
    }
    co_return std::move(found.merged);
}

Task<Result<void>> write_keyring(Destination at, TopicId topic, std::string id, Buffer keyring) {
    DLOG_CO_TRY_ASSIGN(const Keyrings found, co_await merge_stored(at, topic, std::move(keyring)));
    const std::string name = keyring_dir(topic) + id + ".keyring";
    DLOG_CO_TRY(co_await at.store.put(name, found.merged, {.is_secret = true}));
    for (const std::string& older : found.names) {
        if (older != name) DLOG_CO_TRY(co_await at.store.remove(older));
    }
    co_return {};
}

}  // namespace dlog::backup
