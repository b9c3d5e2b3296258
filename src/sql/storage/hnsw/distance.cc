#include "hnsw/distance.h"

#include <cmath>
#include <limits>

#include "base/bytes.h"

namespace dlog::hnsw {
namespace {

using schema::VectorMetric;

template <VectorMetric kMetric>
[[gnu::always_inline]] inline float sum_terms(const std::uint8_t* a, const std::uint8_t* b,
                                              std::size_t dimensions) {
    // The compiler vectorizes a sum only if it may reorder the additions.
#pragma clang fp reassociate(on)
    float sum = 0;
    for (std::size_t i = 0; i < dimensions; ++i) {
        const auto x = load_little_endian<float>(a + i * sizeof(float));
        const auto y = load_little_endian<float>(b + i * sizeof(float));
        if constexpr (kMetric == VectorMetric::kL2)
            sum += (x - y) * (x - y);
        else if constexpr (kMetric == VectorMetric::kL1)
            sum += std::fabs(x - y);
        else
            sum -= x * y;
    }
    // Products of huge elements overflow to infinities of both signs.
    return std::isnan(sum) ? std::numeric_limits<float>::infinity() : sum;
}

template <VectorMetric kMetric>
[[gnu::target("avx2,fma")]] float sum_with_avx2(const std::uint8_t* a, const std::uint8_t* b,
                                                std::size_t dimensions) {
    return sum_terms<kMetric>(a, b, dimensions);
}

template <VectorMetric kMetric>
Distance fastest_sum() {
    const bool has_avx2 = __builtin_cpu_supports("avx2") && __builtin_cpu_supports("fma");
    return has_avx2 ? sum_with_avx2<kMetric> : sum_terms<kMetric>;
}

}  // namespace

Distance distance_of(VectorMetric metric) {
    if (metric == VectorMetric::kL2) return fastest_sum<VectorMetric::kL2>();
    if (metric == VectorMetric::kL1) return fastest_sum<VectorMetric::kL1>();
    return fastest_sum<VectorMetric::kInnerProduct>();
}

}  // namespace dlog::hnsw
