/// Incremental compression, for inputs and levels that would take too long in one call.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "codec/compression.h"
#include "codec/error.h"

namespace dlog::codec {

/// Writes one stream, with the framing and levels of `compress`. Not thread-safe.
class Compressor {
  public:
    /// `plain` must outlive the compressor.
    Compressor(Compression compression, ByteView plain, std::optional<int> level);
    ~Compressor();

    /// Compresses up to `bytes_max` more bytes, and appends the output to `out`. Returns whether
    /// another step is needed. No step may follow an error.
    [[nodiscard]] Result<bool> step(std::size_t bytes_max, std::vector<std::uint8_t>& out);

  private:
    struct Stream;
    std::unique_ptr<Stream> stream_;
};

}  // namespace dlog::codec
