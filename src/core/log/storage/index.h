/// The sparse offset and time indexes of one segment: in memory while it grows, as two small files
/// once it is sealed. docs/formats/index.md and time-index.md describe the files.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "storage/error.h"
#include "storage/segment.h"

namespace dlog::storage {

/// The batch metadata that an index needs.
struct IndexedBatch {
    Offset base_offset;
    Offset next_offset;
    std::uint64_t position = 0;
    std::uint64_t size_bytes = 0;
    Timestamp max_timestamp = kNoTimestamp;
};

/// The base offset and file position of a batch.
struct IndexEntry {
    Offset offset;
    std::uint64_t position = 0;
    bool operator==(const IndexEntry&) const = default;
};

/// The sorted index entries for the bytes [covers_from, covers_to) of a segment. An offset entry
/// points to a batch about every index.interval.bytes. A time entry (t, o) means that the batch at
/// o has a record with timestamp t, and no earlier record has a later timestamp. Owned by one core;
/// sealed indexes are shared as const.
class SegmentIndex {
  public:
    explicit SegmentIndex(Offset base_offset);
    /// Creates an index that covers only later appends to `segment`.
    explicit SegmentIndex(const Segment& segment);

    /// Batches must be added in file order, without gaps except through skip_to.
    void add(const IndexedBatch& batch, std::int64_t interval_bytes);
    /// Skips the corrupt bytes before `to`, which must be a batch boundary.
    void skip_to(IndexEntry to);
    /// Drops all entries past the end of `segment`, which must be within the covered range.
    void truncate(const Segment& segment);
    /// Prepends the entries of `prefix`, which must cover at least [0, covers_from).
    void prepend(const SegmentIndex& prefix);

    [[nodiscard]] Offset base_offset() const { return base_offset_; }
    [[nodiscard]] IndexEntry covers_from() const { return covers_from_; }
    [[nodiscard]] IndexEntry covers_to() const { return covers_to_; }
    [[nodiscard]] bool is_complete() const { return covers_from_.position == 0; }
    /// Returns the size of the larger index file, for segment.index.bytes.
    [[nodiscard]] std::size_t file_bytes() const;
    [[nodiscard]] std::size_t memory_bytes() const;
    [[nodiscard]] std::size_t entry_count() const { return offsets_.size(); }

    /// The last entry at or before `offset`, covers_from when there is none.
    [[nodiscard]] IndexEntry floor(Offset offset) const;
    /// The last entry at or before `position`, covers_from when there is none.
    [[nodiscard]] IndexEntry floor_position(std::uint64_t position) const;
    /// The first entry after `position`, covers_to when there is none.
    [[nodiscard]] IndexEntry ceiling_position(std::uint64_t position) const;
    /// Returns a lower bound for the offset of the first record with a timestamp of at least
    /// `time`.
    [[nodiscard]] Offset time_floor(Timestamp time) const;

    [[nodiscard]] Buffer encode_offsets() const;
    [[nodiscard]] Buffer encode_times() const;
    /// Decodes both index files of a segment. Fails if any byte is changed or missing, or if the
    /// files do not belong together.
    [[nodiscard]] static Result<SegmentIndex> decode(ByteView offset_file, ByteView time_file);

  private:
    /// Allocates an index file and writes its header, except for the checksum.
    [[nodiscard]] Buffer start_file(std::uint32_t magic, std::size_t entry_size,
                                    std::size_t entry_count) const;

    struct OffsetEntry {
        std::uint32_t relative_offset;
        std::uint32_t position;
    };
    struct TimeEntry {
        std::int64_t timestamp_ms;
        std::uint32_t relative_offset;
    };

    Offset base_offset_;
    IndexEntry covers_from_;
    IndexEntry covers_to_;
    std::uint64_t bytes_since_entry_ = 0;
    /// The largest timestamp so far and the batch where it occurs first.
    Timestamp max_timestamp_ = kNoTimestamp;
    Offset max_timestamp_offset_ = kNoOffset;
    std::vector<OffsetEntry> offsets_;
    std::vector<TimeEntry> times_;
};

}  // namespace dlog::storage
