/// Batches that are copied from one log to another and keep their offsets: by a mirror, or by the
/// restore of a backup.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "record/error.h"
#include "record/reader.h"
#include "record/run.h"
#include "record/validate.h"

namespace dlog::record {

/// The most offsets that one copy covers. Each 2^31 offsets without records cost a segment.
inline constexpr std::int64_t kCopiedOffsetsMost = std::int64_t{1} << 38;

/// Checks one whole batch of another log. Unlike a producer's batch it may be a transaction's
/// marker, have the type LogAppendTime, or be what compaction has left. Returns the size of its
/// records, decompressed. The observer sees all records except transaction markers.
[[nodiscard]] Result<std::size_t> validate_for_copy(ByteView batch, ReaderScratch& scratch,
                                                    RecordObserver* observer = nullptr);

/// Splits `bytes` into batches that cover exactly [from, to): empty batches fill the gaps that
/// compaction or retention has left. It reads headers only. A first batch without records may begin
/// before `from`. kBadOffsets if batches overlap or lie outside of the range; kTruncated, and what
/// read_batch_header refuses.
[[nodiscard]] Result<BatchRun> split_copy(Buffer bytes, Offset from, Offset to);

}  // namespace dlog::record
