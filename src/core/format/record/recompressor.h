/// An incremental version of `recompress`. builder.cc implements both.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/buffer.h"
#include "codec/compressor.h"
#include "record/batch.h"
#include "record/error.h"
#include "record/reader.h"

namespace dlog::record {

/// Recompresses one batch. Not thread-safe.
class Recompressor {
  public:
    /// Decompresses the batch. `batch` and `scratch` are in use until the last step.
    [[nodiscard]] Result<void> start(ByteView batch, Compression target, std::optional<int> level,
                                     ReaderScratch& scratch);
    /// Compresses up to `bytes_max` more bytes. The last step returns the new batch, and the
    /// others an empty buffer.
    [[nodiscard]] Result<Buffer> step(std::size_t bytes_max);

  private:
    BatchHeader header_;
    std::optional<codec::Compressor> compressor_;
    std::vector<std::uint8_t> compressed_;
};

}  // namespace dlog::record
