/// The parts of a log that precede its first local record: offsets that are only in tiered storage,
/// and the state that a follower needs to begin its log after them. Formats:
/// docs/formats/checkpoint.md and docs/formats/segment.md.
#pragma once

#include <cstddef>
#include <span>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "record/batch.h"
#include "storage/checkpoint.h"
#include "storage/error.h"
#include "storage/fwd.h"
#include "storage/producers.h"
#include "storage/timestamps/commit_page.h"

namespace dlog::storage {

/// Builds a batch without records for [first, next), at most 2^31 offsets. It tells every log that
/// receives it that all offsets before `next` are only in tiered storage.
[[nodiscard]] Buffer make_remote_batch(Offset first, Offset next);
[[nodiscard]] bool is_remote_batch(const record::BatchHeader& header);

/// Returns what `producers`, the state at the end of a log, tell about the state at the earlier
/// batch boundary `offset`. Replaying the log from there restores the rest: a producer is omitted
/// only if later batches have replaced all of its state.
[[nodiscard]] ProducerMap producers_before(const ProducerMap& producers, Offset offset);

/// An install image omits older leader epochs.
inline constexpr std::size_t kInstalledEpochsMax = 100'000;

/// Returns the image of a log without records that continues `log` at `start`, a segment's base
/// offset. If `has_remote_range`, the offsets from the log start to there are in tiered storage.
/// `last` is the commit index entry of the offset before `start`, or empty. `spanning` are the
/// transactions in the commit index that began before `start` and ended at or after it.
[[nodiscard]] LogImage install_image(const Log& log, Offset start, bool has_remote_range,
                                     CommitPage last, std::span<const CommitTransaction> spanning);

/// Decodes an install image from another node, encoded as a checkpoint. Empty `bytes` are the image
/// of a log without history. Fails unless it is an image without records at `start`.
[[nodiscard]] Result<LogImage> decode_install_image(ByteView bytes, Offset start);

}  // namespace dlog::storage
