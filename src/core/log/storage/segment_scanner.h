/// Scans a segment or its suffix batch by batch. It verifies every CRC, skips corrupt ranges, and
/// requests the bytes that it needs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "record/batch.h"
#include "record/end_marker.h"
#include "storage/index.h"
#include "storage/segment.h"

namespace dlog::storage {

/// Read `size_bytes` (fewer at the end of the file) from `position` of the segment's .log.
struct NeedBytes {
    Offset segment;
    std::uint64_t position = 0;
    std::size_t size_bytes = 0;
    bool operator==(const NeedBytes&) const = default;
};

/// Usage: while (need()) { feed(bytes); while (next()) ... }. The bytes must stay valid until
/// next() returns nullopt. Requests exceed 1 MiB only for a larger batch, and then grow by
/// doubling, so a corrupt length field costs no more memory than the file's size.
class SegmentScanner {
  public:
    /// Scans from the batch boundary `from` to `end.position` or the end of the file, whichever is
    /// first. Offsets must be below `end.offset`.
    SegmentScanner(Offset segment, IndexEntry from, IndexEntry end);

    struct Batch {
        IndexedBatch place;
        record::BatchHeader header;
        std::optional<record::EndMarker> end_marker = {};  ///< set if the batch is an end marker
    };
    /// A batch or a corrupt range, in file order. Corruption that extends to the end has
    /// next_offset = first_offset if the end offset is unknown (INT64_MAX).
    using Event = std::variant<Batch, Corruption>;

    /// Returns nullopt at the end.
    [[nodiscard]] std::optional<NeedBytes> need() const;
    void feed(ByteView bytes);
    /// Returns nullopt if more bytes are needed, or at the end.
    [[nodiscard]] std::optional<Event> next();

    /// True if the latest corrupt range begins with a batch that a torn write could have left.
    [[nodiscard]] bool looks_torn() const { return looks_torn_; }
    /// The file's size, once the end is reached.
    [[nodiscard]] std::uint64_t end_position() const { return end_.position; }
    [[nodiscard]] std::uint64_t scanned_bytes() const { return position_ - begin_; }

  private:
    [[nodiscard]] std::optional<Event> next_batch();
    void begin_corruption(CorruptionReason reason);
    [[nodiscard]] std::optional<Event> next_after_corruption();
    [[nodiscard]] ByteView rest() const;
    [[nodiscard]] std::optional<Event> ask(std::size_t size_bytes);
    [[nodiscard]] Corruption corruption_to(std::uint64_t position, Offset next_offset) const;

    Offset segment_;
    IndexEntry end_;
    bool is_end_known_;
    std::uint64_t begin_;
    std::uint64_t position_;
    Offset expected_;
    std::optional<NeedBytes> need_;
    ByteView bytes_;  ///< from bytes_at_ on
    std::uint64_t bytes_at_ = 0;
    bool is_at_end_ = false;
    bool is_done_ = false;

    bool is_corrupt_ = false;
    bool looks_torn_ = false;
    std::uint64_t corruption_position_ = 0;
    CorruptionReason corruption_reason_ = CorruptionReason::kBadHeader;
    Offset claimed_end_ = kNoOffset;
    std::uint64_t resync_debt_ = 0;
    /// The end of the last invalid batch whose bits were examined, according to its length field.
    std::uint64_t examined_to_ = 0;
};

/// Rebuilds the index of a segment by scanning its batches.
class IndexBuilder {
  public:
    /// Extends `index` from its current end to `end`.
    IndexBuilder(SegmentIndex index, IndexEntry end, std::int64_t interval_bytes);

    /// Returns nullopt when the index is complete.
    [[nodiscard]] std::optional<NeedBytes> need() const { return scanner_.need(); }
    void feed(ByteView bytes);
    [[nodiscard]] SegmentIndex take() { return std::move(index_); }
    /// Returns the corrupt ranges found, for the log's VerifiedRanges.
    [[nodiscard]] const std::vector<Corruption>& damages() const { return damages_; }

  private:
    SegmentIndex index_;
    IndexEntry end_;
    std::int64_t interval_bytes_;
    SegmentScanner scanner_;
    std::vector<Corruption> damages_;
};

}  // namespace dlog::storage
