/// Chooses between decoding batches on the event loop and in the thread pool. Stored size does not
/// predict the cost: a few kilobytes can decompress to 128 MiB or to millions of records.
#pragma once

#include <cstddef>
#include <functional>

#include "base/bytes.h"
#include "port/task.h"
#include "record/reader.h"

namespace dlog::partition {

/// Decoding and hashing this many bytes of records takes up to about 20 ms.
inline constexpr std::size_t kDecodedOnLoopBytes = 2 << 20;

/// True if `batches` decompress to at most `bytes_max`, including a fixed overhead per record.
/// Decompresses no more than that, and returns false if decompression fails.
[[nodiscard]] bool is_cheap_to_decode(ByteView batches, record::ReaderScratch& scratch,
                                      std::size_t bytes_max = kDecodedOnLoopBytes);

/// Runs a job in the compute pool, charged to the share of the requesting user or service.
using Offload = std::function<port::Task<void>(std::move_only_function<void()>)>;

/// Calls `decode` inline with `scratch` if the batches are cheap to decode. Otherwise `offload`
/// runs it with a separate scratch buffer, so it must not access state that a core owns.
[[nodiscard]] port::Task<void> run_decoder(
    Offload offload, record::ReaderScratch* scratch, ByteView batches,
    std::move_only_function<void(record::ReaderScratch&)> decode);

}  // namespace dlog::partition
