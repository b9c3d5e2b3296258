/// The file `log.checkpoint` holds the log state that a restart needs, so that it does not have to
/// scan the segments. Format: docs/formats/checkpoint.md.
#pragma once

#include <optional>
#include <vector>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "storage/aborted_transactions.h"
#include "storage/error.h"
#include "storage/leader_epochs.h"
#include "storage/producers.h"
#include "storage/segment.h"
#include "storage/timestamps/commit_index.h"

namespace dlog::storage {

/// The state of a log at its recovery point. All data before that point is durable, and the
/// producer and epoch states reflect exactly those batches.
struct LogImage {
    Offset log_start_offset;
    /// If it is after the log start, the offsets between them are only in tiered storage.
    Offset remote_end{0};
    /// In ascending order; the last one is the active segment, and its end_offset and size_bytes
    /// are the recovery point. Never empty.
    std::vector<Segment> segments;
    /// Timestamp of the active segment's first batch, for segment.ms.
    Timestamp active_first_timestamp = kNoTimestamp;
    /// True after a clean shutdown, when the log ends at the recovery point. Informational only:
    /// recovery always checks the log end.
    bool is_clean = false;
    std::vector<EpochStart> epochs;
    ProducerMap producers;
    std::vector<AbortedTransaction> aborted;  ///< sorted by the offset of the end marker
    /// The log is compacted up to this offset.
    Offset cleaned_to{0};
    /// The base offset of a compacted segment that is being swapped in. Its file may still have its
    /// swap_file_name, and the segments that it replaces may still exist.
    std::optional<Offset> swapping;
    /// In a recovered image it may end before the log does, and has the scanned transactions.
    CommitIndex commit_index;

    [[nodiscard]] bool has_remote_range() const { return remote_end > log_start_offset; }
    [[nodiscard]] Offset local_log_start_offset() const {
        return has_remote_range() ? remote_end : log_start_offset;
    }
    [[nodiscard]] LogPosition recovery_point() const {
        const Segment& active = segments.back();
        return {active.end_offset, active.base_offset, active.size_bytes};
    }
};

/// The image of a log that has never had a record.
[[nodiscard]] LogImage empty_image(Offset start_offset = Offset{0});

[[nodiscard]] Buffer encode_checkpoint(const LogImage& image);
/// Fails if any byte is changed, missing or extra.
[[nodiscard]] Result<LogImage> decode_checkpoint(ByteView file);

}  // namespace dlog::storage
