/// Distances between single-precision vectors, for the instruction set of this processor.
#pragma once

#include <cstddef>
#include <cstdint>

#include "schema/indexes.h"

namespace dlog::hnsw {

/// Both vectors are arrays of `float` and need no alignment. The result is never NaN.
using Distance = float (*)(const std::uint8_t* a, const std::uint8_t* b, std::size_t dimensions);

/// The function orders vectors as the metric does, but omits work that does not affect the order:
/// the L2 distance is squared, and the cosine distance is the negative inner product, so its
/// vectors must have length 1.
[[nodiscard]] Distance distance_of(schema::VectorMetric metric);

}  // namespace dlog::hnsw
