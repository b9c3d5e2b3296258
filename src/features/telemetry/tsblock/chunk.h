/// Encodes consecutive samples of one series. A chunk is self-contained and lossless. It is meant
/// to be compressed together with other chunks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "telemetry/histograms/histogram.h"
#include "telemetry/tsblock/fields.h"

namespace dlog::tsblock {

/// All samples of a chunk have one kind, so that a stale marker does not prevent the decimal
/// encoding of the floats around it.
enum class Kind : std::uint8_t { kFloat, kStale, kHistogram, kFloatDelta, kHistogramDelta };
inline constexpr std::size_t kKindCount = 5;

[[nodiscard]] constexpr bool has_floats(Kind kind) {
    return kind == Kind::kFloat || kind == Kind::kFloatDelta;
}
[[nodiscard]] constexpr bool has_histograms(Kind kind) {
    return kind == Kind::kHistogram || kind == Kind::kHistogramDelta;
}
[[nodiscard]] constexpr bool has_delta_ids(Kind kind) {
    return kind == Kind::kFloatDelta || kind == Kind::kHistogramDelta;
}
/// A chunk is decoded as a whole, and a histogram costs much more than a float.
[[nodiscard]] constexpr std::size_t chunk_samples_max(Kind kind) {
    return has_histograms(kind) ? 32 : 1024;
}

/// Samples of one kind, by column. The columns that the kind lacks are empty.
struct Columns {
    Kind kind = Kind::kFloat;
    std::vector<std::int64_t> times_ms = {};
    std::vector<double> floats = {};
    std::vector<histograms::HistogramPtr> histograms = {};
    std::vector<std::int64_t> delta_ids = {};
};

/// Appends a chunk with `count` samples from the index `first` on.
void encode_chunk(const Columns& samples, std::size_t first, std::size_t count, Bytes& out);
/// Replaces `samples`. Returns false if the chunk is malformed.
[[nodiscard]] bool decode_chunk(ByteView chunk, Columns& samples);

}  // namespace dlog::tsblock
