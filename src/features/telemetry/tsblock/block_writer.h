/// Writes a block from samples in any order.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>

#include "codec/error.h"
#include "telemetry/tsblock/block.h"
#include "telemetry/tsblock/chunk.h"

namespace dlog::tsblock {

/// One sample. Its kind determines which members count.
struct Sample {
    std::int64_t ms = 0;
    double value = 0;
    histograms::HistogramPtr histogram = nullptr;
    std::int64_t delta_id = 0;
};

/// Buffers samples by series. The caller bounds the memory by calling `flush`. A reader does not
/// depend on the order of pages, so the flushed runs are never merged.
class BlockWriter {
  public:
    struct Series {
        std::string name;
        std::size_t key_bytes = 0;
        Columns samples;
    };

    /// Returns the buffer for `add`, which is valid until the next `flush`. `key` is as in `Entry`.
    [[nodiscard]] Series& series(std::string_view name, std::string_view key, Kind kind);
    void add(Series& series, const Sample& sample);
    /// Adds all of `samples`, which must have the kind of `series`.
    void add(Series& series, const Columns& samples);

    /// Estimates the memory of the buffered samples, the keys of their chunks, and the directory.
    [[nodiscard]] std::size_t bytes() const { return buffered_bytes_ + directory_.capacity(); }
    /// Empties the buffers, and returns the next bytes of the block.
    [[nodiscard]] codec::Result<Bytes> flush();
    /// Returns the last bytes of the block. It must directly follow a `flush`.
    [[nodiscard]] Bytes finish() &&;

  private:
    class Run;

    /// By key, followed by one byte for the kind.
    std::unordered_map<std::string, Series> series_;
    std::string lookup_;
    std::size_t buffered_bytes_ = 0;
    Bytes directory_;
    std::uint64_t flushed_bytes_ = 0;
    TimeRange times_;
};

}  // namespace dlog::tsblock
