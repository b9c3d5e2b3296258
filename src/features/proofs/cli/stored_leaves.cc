#include "proofs/cli/stored_leaves.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "files/datafile/file.h"
#include "integrity/leaves/batch_leaves.h"
#include "storage/checkpoint.h"
#include "storage/segment.h"
#include "storage/swap_recovery.h"

namespace dlog::cli {

namespace {

namespace fs = std::filesystem;

constexpr std::uint64_t kCheckpointBytesMax = 256 << 20;
constexpr std::uint64_t kHashesPerPiece = 32'768;

std::expected<std::vector<std::string>, std::string> names_in(const std::string& dir) {
    std::vector<std::string> names;
    std::error_code error;
    fs::directory_iterator entry(dir, error);
    while (!error && entry != fs::directory_iterator()) {
        names.push_back(entry->path().filename());
        entry.increment(error);
    }
    if (error) return unexpected("cannot read " + printable(dir) + ": " + error.message());
    std::ranges::sort(names);
    return names;
}

std::unexpected<AuditFailure> fault_from(Offset first, const std::string& what) {
    return tampered("the records from offset " + std::to_string(first.value) + " onward " + what);
}

std::optional<storage::LogImage> checkpoint_in(const std::string& dir) {
    const auto bytes =
        read_whole(dir + "/" + std::string(storage::kCheckpointFileName), kCheckpointBytesMax);
    if (!bytes) return std::nullopt;
    auto image = storage::decode_checkpoint(*bytes);
    if (!image) return std::nullopt;
    return *std::move(image);
}

}  // namespace

HashFile::HashFile(const std::string& path) {
    if (auto file = InputFile::open(path)) file_.emplace(*std::move(file));
}

std::vector<merkle::Hash> HashFile::read(std::uint64_t first, std::uint64_t count) const {
    const std::uint64_t there = file_ ? file_->size() / sizeof(merkle::Hash) : 0;
    if (first >= there) return {};
    std::vector<merkle::Hash> hashes(std::min(count, there - first));
    const MutableBytes into(hashes.front().data(), hashes.size() * sizeof(merkle::Hash));
    const auto found = file_->read(first * sizeof(merkle::Hash), into);
    hashes.resize(found.value_or(0) / sizeof(merkle::Hash));
    return hashes;
}

StoredLeaves::StoredLeaves(const std::string& dir, merkle::Hashing hashing)
    : hashing_(hashing),
      hashes_(dir + "/leaves.tree"),
      hasher_(std::make_unique<merkle::LeafHasher>()) {}

std::expected<StoredLeaves, std::string> StoredLeaves::open(const std::string& dir,
                                                            merkle::Hashing hashing) {
    StoredLeaves leaves(dir, hashing);
    DLOG_TRY_ASSIGN(const std::vector<std::string> names, names_in(dir));
    const auto image = checkpoint_in(dir);
    const storage::SwapRepairs repairs =
        storage::plan_swap_repairs(names, image ? &*image : nullptr);
    std::map<Offset, std::string> segments;
    for (const std::string& name : names) {
        const auto file = storage::parse_segment_file_name(name);
        const bool goes = std::ranges::find(repairs.remove, name) != repairs.remove.end();
        if (file && file->kind == storage::FileKind::kLog && !goes) {
            segments[file->base_offset] = name;
        }
    }
    if (repairs.finish) {
        segments[repairs.finish->base_offset] =
            storage::swap_file_name(repairs.finish->base_offset, repairs.finish->end_offset);
    }
    // Retention can remove all records, and an empty segment has no file until it is written.
    const bool is_emptied = image && image->segments.front().is_empty();
    if (segments.empty() && !is_emptied)
        return unexpected(printable(dir) + " contains no log segments");
    leaves.last_base_offset_ =
        segments.empty() ? image->segments.front().base_offset : segments.rbegin()->first;
    if (image && image->has_remote_range()) {
        leaves.remote_start_ = image->log_start_offset;
        leaves.remote_end_ = image->remote_end;
    } else if (!image && std::ranges::count(names, storage::kTieredFileName) > 0) {
        leaves.remote_end_ = segments.begin()->first;
    }
    for (const auto& [base_offset, name] : segments) {
        const std::string path = dir + "/" + name;
        std::error_code error;
        leaves.total_bytes_ += datafile::content_size(fs::file_size(path, error));
        leaves.segments_.push_back({.base_offset = base_offset, .path = path});
    }
    return leaves;
}

/// Advances `batch_`, and returns false at the end of the log. Ignores a torn tail, which a crash
/// can leave and which was never acknowledged.
Audited<bool> StoredLeaves::read_batch() {
    while (true) {
        if (reading_ == nullptr) {
            if (opened_ == segments_.size()) return false;
            const Segment& segment = segments_[opened_++];
            auto file = InputFile::open(segment.path);
            // This is not evidence of tampering: the auditor may lack read permission.
            if (!file) return std::unexpected(AuditFailure{.text = std::move(file).error()});
            reading_ = std::make_unique<Reading>(*std::move(file), segment.base_offset);
        }
        const auto item = reading_->scanner.next();
        if (!item) {
            read_bytes_ += reading_->file.size();
            reading_.reset();
            continue;
        }
        if (const auto* batch = std::get_if<ScannedBatch>(&*item)) {
            batch_ = batch->bytes;
            batch_end_ = batch->header.next_offset();
            return true;
        }
        const auto& corruption = std::get<ScannedCorruption>(*item);
        const bool is_gap = corruption.position == corruption.end_position;
        const bool is_torn_end = !corruption.has_intact_after && opened_ == segments_.size();
        if (is_gap || is_torn_end) continue;
        return fault_from(corruption.first_offset,
                          "are corrupt: " + printable(reading_->file.path()) + " at byte " +
                              std::to_string(corruption.position) + ", " +
                              std::string(storage::corruption_reason_text(corruption.reason)));
    }
}

Audited<StoredLeaves::Piece> StoredLeaves::take_stored(Offset end) {
    const bool is_remote = next_ >= remote_start_ && next_ < remote_end_;
    if (next_ < remote_end_) end = std::min(end, is_remote ? remote_end_ : remote_start_);
    const std::uint64_t first = static_cast<std::uint64_t>(next_.value);
    const std::uint64_t count =
        std::min<std::uint64_t>(static_cast<std::uint64_t>(end.value) - first, kHashesPerPiece);
    Piece piece{.leaves = hashes_.read(first, count),
                .records = is_remote ? Piece::Records::kRemote : Piece::Records::kDeleted};
    if (piece.leaves.empty() && is_remote) {
        // This is not evidence of tampering: a new replica gets these hashes in the background.
        return std::unexpected(AuditFailure{
            .text = "the records from offset " + std::to_string(first) +
                    " onward are in tiered storage, and leaves.tree does not have their hashes; "
                    "start the node, and audit it over HTTP"});
    }
    if (piece.leaves.empty()) {
        return fault_from(next_, "were deleted, and leaves.tree does not have their hashes");
    }
    next_ = next_ + static_cast<std::int64_t>(piece.leaves.size());
    return piece;
}

Audited<StoredLeaves::Piece> StoredLeaves::hash_batch() {
    auto found = leaves::hash_records(hashing_, batch_, next_, *hasher_, scratch_);
    if (!found) return fault_from(next_, "are corrupt: " + found.error());
    if (found->leaves.empty()) {
        const Offset end = found->gap_end == kNoOffset ? batch_end_ : found->gap_end;
        return take_stored(end);
    }
    next_ = next_ + static_cast<std::int64_t>(found->leaves.size());
    return Piece{.leaves = std::move(found->leaves)};
}

Audited<StoredLeaves::Piece> StoredLeaves::next() {
    while (next_ >= batch_end_) {
        DLOG_TRY_ASSIGN(const bool has_batch, read_batch());
        if (has_batch) continue;
        return next_ < last_base_offset_ ? take_stored(last_base_offset_) : Piece{};
    }
    return hash_batch();
}

}  // namespace dlog::cli
