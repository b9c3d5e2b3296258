/// Decides where stored batches are decoded. Their size does not tell the work: a batch of some
/// kilobytes can inflate to 128 MiB, or to millions of records.
#pragma once

#include <cstddef>
#include <functional>

#include "base/bytes.h"
#include "port/task.h"
#include "record/reader.h"

namespace dlog::partition {

/// Decoding and hashing this many bytes of records takes up to about 20 ms.
inline constexpr std::size_t kDecodedOnLoopBytes = 2 << 20;

/// Whether the records of `batches` have at most `bytes_max` when decompressed. Each record counts
/// some bytes more. It decompresses no more than that, and is false if decompression fails.
[[nodiscard]] bool is_cheap_to_decode(ByteView batches, record::ReaderScratch& scratch,
                                      std::size_t bytes_max = kDecodedOnLoopBytes);

/// Runs a job in the compute pool, within the share of the user or service that it is for.
using Offload = std::function<port::Task<void>(std::move_only_function<void()>)>;

/// Calls `decode` at once with `scratch` if the batches are cheap to decode. Otherwise `offload`
/// runs it with a scratch of its own, so it may touch nothing that a core owns.
[[nodiscard]] port::Task<void> run_decoder(
    Offload offload, record::ReaderScratch* scratch, ByteView batches,
    std::move_only_function<void(record::ReaderScratch&)> decode);

}  // namespace dlog::partition
