/// A segment: one file of record batches, named by the offset of its first record.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/time.h"
#include "storage/record_count.h"

namespace dlog::storage {

/// The maximum base offset of a batch. It prevents overflow in offset arithmetic on corrupt files.
inline constexpr Offset kOffsetMax{INT64_MAX - (std::int64_t{1} << 33)};

/// The in-memory metadata of a segment. 100,000 of them fit in 6 MB.
struct Segment {
    Offset base_offset;
    Offset end_offset;  ///< one past the last record; base_offset while the segment is empty
    std::uint64_t size_bytes = 0;
    Timestamp max_timestamp = kNoTimestamp;
    /// The first record of the batch in which max_timestamp occurs first.
    Offset max_timestamp_offset = kNoOffset;
    /// The local time of the last append. Used instead of max_timestamp if the records have no
    /// timestamps.
    Timestamp last_append = kNoTimestamp;
    /// Includes aborted records. kNotCounted if the segment is empty, or had corruption.
    std::int64_t record_count = kNotCounted;

    /// Accounts for `batch`, which must start at the segment's end.
    void add(const record::BatchHeader& batch);
    /// Extends the segment past unreadable bytes.
    void skip_to(Offset offset, std::uint64_t position);

    bool operator==(const Segment&) const = default;
    [[nodiscard]] bool is_empty() const { return size_bytes == 0; }
    /// True if every offset in the segment has a record.
    [[nodiscard]] bool is_dense() const { return record_count == end_offset.since(base_offset); }
};

/// A log offset together with its segment and its byte position in that segment.
struct LogPosition {
    Offset offset;
    Offset segment;
    std::uint64_t position = 0;
    bool operator==(const LogPosition&) const = default;
};

enum class FileKind : std::uint8_t { kLog, kIndex, kTimeIndex };

/// "00000000000000004711.log": 20 digits of base offset and the kind's suffix.
[[nodiscard]] std::string segment_file_name(Offset base_offset, FileKind kind);

struct SegmentFileName {
    Offset base_offset;
    FileKind kind = FileKind::kLog;
    bool operator==(const SegmentFileName&) const = default;
};
/// The inverse of segment_file_name. Returns nullopt for other names.
[[nodiscard]] std::optional<SegmentFileName> parse_segment_file_name(std::string_view name);

/// Compaction writes a new segment to "<base offset>.log.cleaned", and renames it to "<base
/// offset>.<end offset>.swap" once it is complete and synced.
[[nodiscard]] std::string cleaned_file_name(Offset base_offset);
[[nodiscard]] std::string swap_file_name(Offset base_offset, Offset end_offset);
struct SwapFileName {
    Offset base_offset;
    Offset end_offset;
    bool operator==(const SwapFileName&) const = default;
};
/// The inverse of swap_file_name. Returns nullopt for other names.
[[nodiscard]] std::optional<SwapFileName> parse_swap_file_name(std::string_view name);
[[nodiscard]] bool is_cleaned_file_name(std::string_view name);

inline constexpr std::string_view kCheckpointFileName = "log.checkpoint";
/// An empty file that exists while some offsets are only in tiered storage. It tells a recovery
/// without a checkpoint that the first segment is not the log start.
inline constexpr std::string_view kTieredFileName = "log.tiered";

/// Why bytes of a segment cannot be served.
enum class CorruptionReason : std::uint8_t {
    kTruncated,    ///< the file ends inside a batch
    kBadHeader,    ///< the batch header is invalid
    kBadCrc,       ///< the batch's checksum does not match
    kBadOffset,    ///< the batch does not continue the one before it
    kMissingFile,  ///< the segment's file is missing
    kUnreadable,   ///< reading fails with an I/O error
};
[[nodiscard]] std::string_view corruption_reason_text(CorruptionReason reason);

/// A range of a segment that cannot be served. Offsets [first_offset, next_offset) are lost.
struct Corruption {
    Offset segment;
    std::uint64_t position = 0;
    std::uint64_t end_position = 0;
    Offset first_offset;
    Offset next_offset;
    CorruptionReason reason = CorruptionReason::kBadCrc;
    bool operator==(const Corruption&) const = default;
};

}  // namespace dlog::storage
