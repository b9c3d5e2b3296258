/// Estimates that interpolate within buckets: linearly in custom buckets and the zero bucket, and
/// logarithmically in exponential buckets.
/// https://prometheus.io/docs/specs/native_histograms/#interpolation-within-a-bucket
#pragma once

#include "telemetry/histograms/histogram.h"

namespace dlog::histograms {

/// Returns true if some observations were NaN. They are counted, but are in no bucket.
[[nodiscard]] bool has_nan_observations(const Histogram& histogram);

/// Returns the value below which `share` of the observations lie. NaN observations rank highest.
/// Returns NaN for an empty histogram, and an infinity if `share` is not between 0 and 1.
[[nodiscard]] double quantile(const Histogram& histogram, double share);

/// Returns the share of the observations between `lower` and `upper`, or NaN if there are none.
[[nodiscard]] double fraction(const Histogram& histogram, double lower, double upper);

/// Returns the population variance, as if each observation were in the middle of its bucket.
[[nodiscard]] double variance(const Histogram& histogram);

/// Keeps only the observations below `cut`, or only those above it. If any are removed, the sum is
/// estimated from the remaining buckets.
void trim(Histogram& histogram, double cut, bool keeps_below);

}  // namespace dlog::histograms
