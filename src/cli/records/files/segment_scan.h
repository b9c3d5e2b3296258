/// Scans a segment file batch by batch, skipping corrupt ranges.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "files/datafile/file.h"
#include "record/batch.h"
#include "storage/segment.h"

namespace dlog::cli {

/// A read-only file with positional reads. Errors are user-facing messages.
class InputFile {
  public:
    [[nodiscard]] static std::expected<InputFile, std::string> open(const std::string& path);

    [[nodiscard]] const std::string& path() const { return path_; }
    [[nodiscard]] std::uint64_t size() const { return size_; }
    /// Reads up to into.size() bytes, fewer only at the end of the file. Returns nullopt on an I/O
    /// error.
    [[nodiscard]] std::optional<std::size_t> read(std::uint64_t position, MutableBytes into) const {
        return file_->read(position, into);
    }

  private:
    InputFile(std::string path, std::unique_ptr<datafile::File> file, std::uint64_t size)
        : path_(std::move(path)), file_(std::move(file)), size_(size) {}
    std::string path_;
    std::unique_ptr<datafile::File> file_;
    std::uint64_t size_;
};

/// The size limit for files that are read whole, such as indexes.
inline constexpr std::uint64_t kSmallFileBytesMax = 256 << 20;

/// Reads the whole file. Fails if it is larger than `limit_bytes`.
[[nodiscard]] std::expected<std::vector<std::uint8_t>, std::string> read_whole(
    const std::string& path, std::uint64_t limit_bytes);

/// An intact batch. `bytes` is valid until the scanner's next call.
struct ScannedBatch {
    std::uint64_t position = 0;
    record::BatchHeader header;
    ByteView bytes;
};

/// [position, end_position) holds no intact batch; it is empty if only offsets are missing.
struct ScannedCorruption {
    std::uint64_t position = 0;
    std::uint64_t end_position = 0;
    storage::CorruptionReason reason = storage::CorruptionReason::kBadHeader;
    /// Whether an intact batch follows the corrupt range.
    bool has_intact_after = false;
    /// The lost offsets: from `first_offset` up to `next_offset`, which is kNoOffset at the end of
    /// the file.
    Offset first_offset;
    Offset next_offset = kNoOffset;
};

using ScanItem = std::variant<ScannedBatch, ScannedCorruption>;

/// Verifies every batch's CRC and that offsets increase. Buffers one read window, or the largest
/// batch if that is larger.
class SegmentScanner {
  public:
    /// The first batch is expected at `base_offset` or later.
    SegmentScanner(const InputFile& file, Offset base_offset)
        : file_(file), expected_(base_offset) {}

    /// Returns the next batch or corrupt range, or nullopt at the end of the file.
    [[nodiscard]] std::optional<ScanItem> next();
    /// One past the last record seen.
    [[nodiscard]] Offset end_offset() const { return expected_; }

  private:
    [[nodiscard]] bool load(std::uint64_t position, std::size_t size);
    void note_gap(ScannedCorruption& corruption);
    [[nodiscard]] ScanItem skip_corruption(storage::CorruptionReason reason);
    [[nodiscard]] ByteView window_from(std::uint64_t position) const;

    const InputFile& file_;
    Offset expected_;
    std::uint64_t position_ = 0;      // where the next batch begins
    std::uint64_t window_start_ = 0;  // the file position of window_[0]
    std::vector<std::uint8_t> window_;
};

}  // namespace dlog::cli
