/// Splits and validates a sequence of batches from another replica before any of it is appended.
#pragma once

#include <cstddef>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "record/batch.h"
#include "record/error.h"

namespace dlog::record {

struct RunBatch {
    Buffer bytes;  ///< one whole batch; a slice of the received buffer
    BatchHeader header;
};
/// Batches with contiguous offsets and non-decreasing leader epochs.
using BatchRun = std::vector<RunBatch>;

/// Splits `bytes` into whole batches with valid CRCs that cover exactly [from, end). The first may
/// start before `from` if it is a compacted batch without records or producer; it is then replaced
/// by an empty batch that starts at `from`. Fails with kTruncated, kBadCrc, an error of
/// read_batch_header, or kBadOffsets for unexpected offsets or epochs.
[[nodiscard]] Result<BatchRun> split_run(const Buffer& bytes, Offset from, Offset end);

/// Consecutive batches that are either all placeholder batches or all regular batches.
struct BatchSpan {
    bool has_placeholders = false;
    std::size_t size_bytes = 0;
    Offset next_offset;
};
/// Returns the longest prefix of `batches` of one kind. A partial last batch is ignored.
[[nodiscard]] BatchSpan first_uniform_span(ByteView batches);

/// The offset after the last of `batches`, which has at least one whole batch.
[[nodiscard]] Offset end_of(ByteView batches);

/// Drops the batches before `from`, like split_run. Fails with kBadOffsets, leaving the run
/// unusable, if a batch with records straddles `from`.
[[nodiscard]] Result<void> trim_run(BatchRun& run, Offset from);

}  // namespace dlog::record
