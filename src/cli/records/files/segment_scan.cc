#include "cli/records/files/segment_scan.h"

#include <fcntl.h>

#include <algorithm>
#include <cerrno>

#include "base/assert.h"
#include "base/result.h"
#include "cli/read_text.h"
#include "storage/batches.h"

namespace dlog::cli {

namespace {

constexpr std::size_t kWindowBytes = 4 << 20;
constexpr std::uint64_t kGapBatchBytesMax = 256 << 20;
/// The number of bytes to skip after a read error.
constexpr std::uint64_t kUnreadableStep = 4096;
constexpr std::int64_t kOffsetMax = INT64_MAX;

}  // namespace

std::expected<InputFile, std::string> InputFile::open(const std::string& path) {
    auto file = std::make_unique<datafile::File>(path, O_RDONLY);
    if (!file->is_open()) return unexpected(file_error("open", path));
    const auto size = file->size();
    if (!size) return unexpected(path + " is not a file");
    return InputFile(path, std::move(file), *size);
}

std::expected<std::vector<std::uint8_t>, std::string> read_whole(const std::string& path,
                                                                 std::uint64_t limit_bytes) {
    DLOG_TRY_ASSIGN(const InputFile file, InputFile::open(path));
    if (file.size() > limit_bytes) {
        return unexpected(path + " is too large for this type of file");
    }
    std::vector<std::uint8_t> bytes(file.size());
    const auto count = file.read(0, bytes);
    if (!count) return unexpected(file_error("read", path));
    bytes.resize(*count);
    return bytes;
}

/// Loads up to `size` bytes at `position` into the window. Returns false on a read error.
bool SegmentScanner::load(std::uint64_t position, std::size_t size) {
    DLOG_ASSERT(position <= file_.size(), position, file_.size());
    window_.resize(std::min<std::uint64_t>(size, file_.size() - position));
    window_start_ = position;
    const auto count = file_.read(position, window_);
    if (!count) {
        window_.clear();
        return false;
    }
    window_.resize(*count);
    return true;
}

ByteView SegmentScanner::window_from(std::uint64_t position) const {
    if (position < window_start_ || position > window_start_ + window_.size()) return {};
    return ByteView(window_).subspan(position - window_start_);
}

std::optional<ScanItem> SegmentScanner::next() {
    std::size_t wanted = kWindowBytes;
    while (position_ < file_.size()) {
        storage::BatchWalker walker(window_from(position_), expected_, storage::CrcCheck::kYes);
        if (const auto item = walker.next()) {
            const ScannedBatch batch{position_, item->header, item->bytes};
            position_ += item->bytes.size();
            expected_ = item->header.next_offset();
            return batch;
        }
        if (walker.stop() == storage::BatchWalker::Stop::kCorrupt) {
            return skip_corruption(walker.corruption_reason());
        }
        if (walker.stop() == storage::BatchWalker::Stop::kMoreBytes) {
            if (walker.bytes_needed() > file_.size() - position_) {
                return skip_corruption(storage::CorruptionReason::kTruncated);
            }
            wanted = std::max(walker.bytes_needed(), kWindowBytes);
        }
        if (!load(position_, wanted))
            return skip_corruption(storage::CorruptionReason::kUnreadable);
        if (window_.empty()) break;  // the file was truncated during the scan
    }
    return std::nullopt;
}

/// Detects an offset gap. An intact batch that starts later than expected and is contiguous with
/// the next batch is not corrupt; the offsets before it are missing. If the next batch is not
/// contiguous, this batch's own offset is wrong.
void SegmentScanner::note_gap(ScannedCorruption& corruption) {
    if (corruption.reason != storage::CorruptionReason::kBadOffset) return;
    const std::uint64_t size = corruption.end_position - corruption.position;
    if (size > kGapBatchBytesMax || !load(corruption.position, size)) return;
    const auto header = record::read_batch_header(window_);
    if (!header || header->size_bytes() != size || !record::verify_crc(window_)) return;
    if (header->base_offset < expected_ || header->next_offset() != corruption.next_offset) return;
    corruption.end_position = corruption.position;
    corruption.next_offset = header->base_offset;
}

ScanItem SegmentScanner::skip_corruption(storage::CorruptionReason reason) {
    ScannedCorruption corruption{.position = position_,
                                 .end_position = file_.size(),
                                 .reason = reason,
                                 .first_offset = expected_};
    std::uint64_t from = position_ + 1;
    std::size_t wanted = kWindowBytes;
    while (from < file_.size()) {
        if (!load(from, wanted)) {
            from += kUnreadableStep;
            continue;
        }
        const storage::Resync found = storage::find_intact_batch(
            window_,
            {.low = expected_, .high = Offset{kOffsetMax}, .size_max = file_.size() - from});
        if (found.outcome == storage::Resync::Outcome::kFound) {
            corruption.end_position = from + found.position;
            corruption.next_offset = found.offset;
            corruption.has_intact_after = true;
            note_gap(corruption);
            expected_ = corruption.next_offset;
            break;
        }
        const bool needs_more = found.outcome == storage::Resync::Outcome::kMoreBytes;
        if (!needs_more && found.position == 0) break;
        from += found.position;
        wanted = needs_more ? std::max(found.bytes_needed, kWindowBytes) : kWindowBytes;
    }
    position_ = corruption.end_position;
    return corruption;
}

}  // namespace dlog::cli
