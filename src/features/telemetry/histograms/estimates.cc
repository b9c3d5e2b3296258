#include "telemetry/histograms/estimates.h"

#include <algorithm>
#include <cmath>

namespace dlog::histograms {
namespace {

bool is_linear(const Histogram& histogram, const Interval& bucket) {
    return histogram.layout.is_custom() || (bucket.lower <= 0 && bucket.upper >= 0);
}

/// Observations are assumed to have the sign of all other observations, if those agree.
Interval narrowed_zero_bucket(const Histogram& histogram, Interval bucket) {
    if (histogram.negative.empty() && !histogram.positive.empty()) bucket.lower = 0;
    if (histogram.positive.empty() && !histogram.negative.empty()) bucket.upper = 0;
    return bucket;
}

/// Returns the buckets with the bounds that interpolation assumes. The first custom bucket starts
/// at 0 if its upper bound is positive.
std::vector<Interval> assumed_intervals(const Histogram& histogram) {
    std::vector<Interval> all = histogram.intervals();
    for (Interval& bucket : all) {
        if (histogram.layout.is_custom()) {
            if (bucket.lower == -HUGE_VAL && bucket.upper > 0) bucket.lower = 0;
        } else if (is_linear(histogram, bucket)) {
            bucket = narrowed_zero_bucket(histogram, bucket);
        }
    }
    return all;
}

/// Returns the share of a bucket's observations that lie below `value`.
double share_below(const Interval& bucket, double value, bool is_linear) {
    if (is_linear) return (value - bucket.lower) / (bucket.upper - bucket.lower);
    return std::log2(value / bucket.lower) / std::log2(bucket.upper / bucket.lower);
}

/// The inverse of `share_below`.
double value_at(const Interval& bucket, double share, bool is_linear) {
    if (is_linear) return bucket.lower + (bucket.upper - bucket.lower) * share;
    const double from = std::log2(std::fabs(bucket.lower));
    const double to = std::log2(std::fabs(bucket.upper));
    return std::copysign(std::exp2(from + (to - from) * share), bucket.lower);
}

double middle(double lower, double upper, bool is_linear) {
    if (is_linear) return (lower + upper) / 2;
    return std::copysign(std::sqrt(lower * upper), lower);
}

double bucket_total(const Histogram& histogram) {
    double total = histogram.zero_count;
    for (const Buckets* side : {&histogram.negative, &histogram.positive}) {
        for (const Bucket& bucket : *side) total += bucket.count;
    }
    return total;
}

/// The observations of a bucket that remain after trimming.
struct Remainder {
    double count = 0;
    double mean = 0;
};

Remainder whole_bucket(const Interval& bucket, bool is_linear) {
    const auto [lower, upper, count] = bucket;
    if (std::isinf(lower) && std::isinf(upper)) return {count, 0};
    if (std::isinf(lower)) return {count, upper > 0 ? upper / 2 : upper};
    return {count, std::isinf(upper) ? lower : middle(lower, upper, is_linear)};
}

Remainder remainder_of(Interval bucket, double cut, bool keeps_below, bool is_linear) {
    if (keeps_below ? bucket.upper <= cut : bucket.lower >= cut)
        return whole_bucket(bucket, is_linear);
    if (!(bucket.lower < cut && cut < bucket.upper)) return {};
    // The observations of an unbounded bucket are assumed to lie beyond any finite cut.
    if (bucket.lower == -HUGE_VAL) {
        if (bucket.upper <= 0 && keeps_below) return {bucket.count, cut};
        if (cut < 0 || bucket.upper == HUGE_VAL) return {};
        bucket.lower = 0;
    }
    if (bucket.upper == HUGE_VAL) return keeps_below ? Remainder() : Remainder{bucket.count, cut};
    const double below = bucket.count * share_below(bucket, cut, is_linear);
    if (keeps_below) return {below, middle(bucket.lower, cut, is_linear)};
    return {bucket.count - below, middle(cut, bucket.upper, is_linear)};
}

}  // namespace

bool has_nan_observations(const Histogram& histogram) {
    return std::isnan(histogram.sum) && bucket_total(histogram) < histogram.count;
}

double quantile(const Histogram& histogram, double share) {
    if (share < 0 || share > 1) return share < 0 ? -HUGE_VAL : HUGE_VAL;
    std::vector<Interval> buckets = assumed_intervals(histogram);
    if (histogram.count == 0 || std::isnan(share) || buckets.empty()) return std::nan("");
    // Counting from the nearer end accumulates less rounding error.
    const bool is_from_top = share >= 0.5 && !std::isnan(histogram.sum);
    if (is_from_top) std::ranges::reverse(buckets);
    const double rank = (is_from_top ? 1 - share : share) * histogram.count;
    auto found = buckets.begin();
    double passed = found->count;
    while (!(passed >= rank) && found + 1 != buckets.end()) passed += (++found)->count;
    if (histogram.layout.is_custom()) {
        if (found->lower == -HUGE_VAL) return found->upper;
        if (found->upper == HUGE_VAL) return found->lower;
    }
    passed = std::min(passed, histogram.count);
    if (passed < rank) return std::isnan(histogram.sum) ? std::nan("") : found->upper;
    const double below = is_from_top ? passed - rank : rank - (passed - found->count);
    return value_at(*found, below / found->count, is_linear(histogram, *found));
}

double fraction(const Histogram& histogram, double lower, double upper) {
    if (histogram.count == 0 || std::isnan(lower) || std::isnan(upper)) return std::nan("");
    if (lower >= upper) return 0;
    const std::vector<Interval> buckets = assumed_intervals(histogram);
    const double total = std::isnan(histogram.sum) ? bucket_total(histogram) : histogram.count;
    const auto rank_of = [&](double value) {
        double rank = 0;
        for (const Interval& bucket : buckets) {
            if (value <= bucket.lower) return rank;
            if (value < bucket.upper && bucket.lower == -HUGE_VAL) return bucket.count;
            if (value < bucket.upper)
                return rank +
                       bucket.count * share_below(bucket, value, is_linear(histogram, bucket));
            rank += bucket.count;
        }
        return total;
    };
    return (std::min(rank_of(upper), total) - std::min(rank_of(lower), total)) / histogram.count;
}

double variance(const Histogram& histogram) {
    const double mean = histogram.sum / histogram.count;
    double squares = 0;
    for (const Interval& bucket : histogram.intervals()) {
        const double distance =
            middle(bucket.lower, bucket.upper, is_linear(histogram, bucket)) - mean;
        squares += bucket.count * distance * distance;
    }
    return squares / histogram.count;
}

void trim(Histogram& histogram, double cut, bool keeps_below) {
    const Layout& layout = histogram.layout;
    double count = 0;
    double sum = 0;
    bool is_changed = false;
    const auto keep = [&](const Interval& bucket, bool is_linear) {
        const Remainder rest = remainder_of(bucket, cut, keeps_below, is_linear);
        count += rest.count;
        sum += rest.count * rest.mean;
        is_changed = is_changed || rest.count != bucket.count;
        return rest.count;
    };
    const Interval zero{-layout.zero_threshold, layout.zero_threshold, histogram.zero_count};
    if (zero.count != 0) histogram.zero_count = keep(narrowed_zero_bucket(histogram, zero), true);
    for (Buckets* side : {&histogram.positive, &histogram.negative}) {
        for (Bucket& bucket : *side) {
            const double inner = layout.bound(bucket.index - 1);
            const double outer = layout.bound(bucket.index);
            bucket.count =
                keep(side == &histogram.positive ? Interval{inner, outer, bucket.count}
                                                 : Interval{-outer, -inner, bucket.count},
                     layout.is_custom());
        }
        std::erase_if(*side, [](const Bucket& bucket) { return bucket.count == 0; });
    }
    if (!is_changed) return;
    histogram.count = count;
    histogram.sum = sum;
}

}  // namespace dlog::histograms
