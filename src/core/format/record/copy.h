/// Validation of batches that mirroring or a backup restore copies between logs, preserving
/// offsets.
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

/// The maximum offset range of one mirror or restore append. It is limited because every 2^31
/// offsets need a log segment, even without records.
inline constexpr std::int64_t kCopiedOffsetsMax = std::int64_t{1} << 38;

/// Validates one whole batch from another log. Unlike a produced batch, it may be a transaction
/// marker, use LogAppendTime, or be compacted. Returns the decompressed size of its records. The
/// observer receives all records except transaction markers.
[[nodiscard]] Result<std::size_t> validate_for_copy(ByteView batch, ReaderScratch& scratch,
                                                    RecordObserver* observer = nullptr);

/// Splits `bytes` into batches that cover exactly [from, to), filling gaps from compaction or
/// retention with empty batches. Reads only headers. The first batch may start before `from` if it
/// has no records. Fails with kBadOffsets if batches overlap or are out of range, with kTruncated,
/// or with an error of read_batch_header.
[[nodiscard]] Result<BatchRun> split_copy(Buffer bytes, Offset from, Offset to);

}  // namespace dlog::record
