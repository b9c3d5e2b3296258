/// Decompresses a gzip or zstd file that arrives in chunks.
#pragma once

#include <cstddef>
#include <memory>

#include "base/bytes.h"
#include "codec/compression.h"
#include "codec/error.h"

namespace dlog::codec {

/// Returns kGzip, kZstd or kNone for the first four bytes of a file.
[[nodiscard]] Compression file_compression(ByteView head);

/// Reads any number of members or frames, and verifies their checksums. Working memory is bounded
/// as for `Decompressor`. The caller bounds the output.
class StreamDecompressor {
  public:
    /// `compression` is kGzip or kZstd.
    explicit StreamDecompressor(Compression compression);
    ~StreamDecompressor();

    /// Consumes bytes of `input`, and returns how many it wrote to `window`. Call it again while
    /// input remains or the window is full.
    [[nodiscard]] Result<std::size_t> read(ByteView& input, MutableBytes window);
    /// Fails with kTruncated if the input so far ends inside a member or frame.
    [[nodiscard]] Result<void> finish() const;

  private:
    struct Libraries;
    std::unique_ptr<Libraries> libraries_;
    bool is_in_frame_ = false;
};

}  // namespace dlog::codec
