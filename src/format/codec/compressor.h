/// Compression in steps, for inputs and levels that take too long for one call.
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

/// Writes one stream, with the framing and levels of `compress`. For one thread at a time.
class Compressor {
  public:
    /// `plain` must outlive it.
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
