// Quantiles and fractions of native histograms, and of classic ones, whose buckets are series with
// the label `le`.
// https://prometheus.io/docs/prometheus/latest/querying/functions/#histogram_quantile
#include <algorithm>
#include <cmath>
#include <span>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "telemetry/histograms/estimates.h"
#include "telemetry/promql/operations.h"
#include "telemetry/promql/text.h"

namespace dlog::promql {
namespace {

struct Bucket {
    double bound = 0;
    /// Cumulative count of the observations up to the bound.
    double count = 0;
};

/// The series of one histogram.
struct Family {
    Labels labels;
    std::vector<std::pair<double, const Row*>> buckets = {};  ///< sorted by bound
    const Row* native = nullptr;
};

std::string for_metric(const Labels& labels) {
    const std::string_view name = labels.get(kNameLabel);
    return name.empty() ? "" : " for metric name " + quote(name);
}

Result<std::vector<Family>> families_of(const Operation& operation) {
    std::vector<Family> families;
    std::unordered_map<std::string, std::size_t> indexes;
    const auto family_of = [&](Labels labels) -> Family& {
        const auto [found, is_new] = indexes.try_emplace(labels.key(), families.size());
        if (is_new) families.push_back({std::move(labels)});
        return families[found->second];
    };
    for (const Row& row : operation.operands.back()) {
        DLOG_TRY(operation.context.work(row.labels.key().size()));
        if (!row.histograms.empty()) family_of(row.labels).native = &row;
        if (std::ranges::none_of(row.values, is_float)) continue;
        const std::optional<double> bound = parse_value(row.labels.get("le"));
        if (!bound || std::isnan(*bound)) {
            operation.context.warn(operation.expr.operands.back(),
                                   "bucket label \"le\" is missing or has a malformed value of " +
                                       quote(row.labels.get("le")) + for_metric(row.labels));
            continue;
        }
        family_of(row.labels.with("le", "")).buckets.emplace_back(*bound, &row);
    }
    for (Family& family : families) std::ranges::sort(family.buckets);
    return families;
}

/// Buckets with equal bounds, such as `le="1"` and `le="1.0"`, are merged by adding their counts.
void read_buckets(const Family& family, std::size_t step, std::vector<Bucket>& buckets) {
    buckets.clear();
    for (const auto& [bound, row] : family.buckets) {
        if (!is_float(row->values[step])) continue;
        if (buckets.empty() || buckets.back().bound != bound) buckets.push_back({bound});
        buckets.back().count += row->values[step];
    }
}

/// Calls `of_classic(labels, buckets, step)` or `of_native(labels, histogram, step)` for each step
/// at which a histogram has a value.
template <class OfClassic, class OfNative>
Result<Rows> for_histograms(const Operation& operation, OfClassic of_classic, OfNative of_native) {
    DLOG_TRY_ASSIGN(const std::vector<Family> families, families_of(operation));
    Context& context = operation.context;
    Rows rows;
    std::vector<Bucket> buckets;
    for (const Family& family : families) {
        DLOG_TRY_ASSIGN(Row result, context.new_row(family.labels, operation.grid.count));
        for (std::size_t step = 0; step < operation.grid.count; ++step) {
            const HistogramPtr native = family.native ? family.native->at(step).histogram : nullptr;
            DLOG_TRY(context.work(family.buckets.size() + (native ? kHistogramWork : 0)));
            read_buckets(family, step, buckets);
            if (native && !buckets.empty()) {
                context.warn(operation.expr.operands.back(),
                             "vector contains a mix of classic and native histograms" +
                                 for_metric(family.labels));
            } else if (native) {
                result.values[step] = of_native(family.labels, *native, step);
            } else if (!buckets.empty()) {
                result.values[step] = of_classic(family.labels, buckets, step);
            }
        }
        rows.push_back(std::move(result));
    }
    DLOG_TRY(drop_names(rows));
    return rows;
}

/// Makes the bucket counts non-decreasing and removes rounding errors. Returns true if a count
/// decreased by more than a rounding error.
bool make_monotonic(std::span<Bucket> buckets) {
    constexpr double kRoundingShare = 1e-12;
    bool has_fallen = false;
    for (std::size_t i = 1; i < buckets.size(); ++i) {
        const double before = buckets[i - 1].count;
        double& count = buckets[i].count;
        const bool is_rounding =
            std::fabs(count - before) < kRoundingShare * (std::fabs(count) + std::fabs(before));
        has_fallen = has_fallen || (count < before && !is_rounding);
        if (count < before || is_rounding) count = before;
    }
    return has_fallen;
}

double quantile_of(std::span<const Bucket> buckets, double share) {
    DLOG_ASSERT(buckets.back().bound == HUGE_VAL);
    if (buckets.size() < 2 || buckets.back().count == 0) return std::nan("");
    const double rank = share * buckets.back().count;
    std::size_t found = 0;
    while (found + 1 < buckets.size() && !(buckets[found].count >= rank)) ++found;
    if (found + 1 == buckets.size()) return buckets[found - 1].bound;
    if (found == 0 && buckets[0].bound <= 0) return buckets[0].bound;
    // The first bucket begins at 0.
    const Bucket below = found == 0 ? Bucket() : buckets[found - 1];
    return below.bound + (buckets[found].bound - below.bound) *
                             ((rank - below.count) / (buckets[found].count - below.count));
}

/// Estimates how many observations are at most `value`.
double rank_of(std::span<const Bucket> buckets, double value) {
    const double all = buckets.back().count;
    Bucket below{.bound = buckets[0].bound <= 0 ? -HUGE_VAL : 0};
    for (const Bucket& bucket : buckets) {
        if (value <= below.bound) return std::min(below.count, all);
        if (value < bucket.bound) {
            if (below.bound == -HUGE_VAL) return std::min(bucket.count, all);
            const double more =
                (bucket.count - below.count) * (value - below.bound) / (bucket.bound - below.bound);
            return std::min(below.count + more, all);
        }
        below = bucket;
    }
    return all;
}

}  // namespace

Result<Rows> histogram_quantile(const Operation& operation) {
    const std::vector<double>& shares = operation.scalar(0);
    for (const double share : shares)
        operation.context.check_quantile(operation.expr.operands[0], share);
    const auto of_native = [&](const Labels& labels, const Histogram& one, std::size_t step) {
        const double value = histograms::quantile(one, shares[step]);
        if (shares[step] >= 0 && shares[step] <= 1 && histograms::has_nan_observations(one)) {
            operation.context.inform(
                operation.expr.operands[1],
                std::string("input to histogram_quantile has NaN observations, result is ") +
                    (std::isnan(value) ? "NaN" : "skewed higher") + for_metric(labels));
        }
        return value;
    };
    const Labels* reported = nullptr;
    const auto of_classic = [&](const Labels& labels, std::span<Bucket> buckets, std::size_t step) {
        const double share = shares[step];
        if (share < 0 || share > 1) return share < 0 ? -HUGE_VAL : HUGE_VAL;
        if (std::isnan(share) || buckets.back().bound != HUGE_VAL) return std::nan("");
        if (make_monotonic(buckets) && std::exchange(reported, &labels) != &labels) {
            operation.context.inform(
                operation.expr.operands[1],
                "input to histogram_quantile needed to be fixed for monotonicity (see "
                "https://prometheus.io/docs/prometheus/latest/querying/functions/"
                "#histogram_quantile)" +
                    for_metric(labels));
        }
        return quantile_of(buckets, share);
    };
    return for_histograms(operation, of_classic, of_native);
}

Result<Rows> histogram_fraction(const Operation& operation) {
    const auto of_native = [&](const Labels& labels, const Histogram& one, std::size_t step) {
        if (histograms::has_nan_observations(one)) {
            operation.context.inform(operation.expr.operands[2],
                                     "input to histogram_fraction has NaN observations, which are "
                                     "excluded from all fractions" +
                                         for_metric(labels));
        }
        return histograms::fraction(one, operation.scalar(0)[step], operation.scalar(1)[step]);
    };
    const auto of_classic = [&](const Labels& /*labels*/, std::span<Bucket> buckets,
                                std::size_t step) {
        const double lower = operation.scalar(0)[step];
        const double upper = operation.scalar(1)[step];
        const Bucket& last = buckets.back();
        if (last.bound != HUGE_VAL || last.count == 0 || std::isnan(lower) || std::isnan(upper))
            return std::nan("");
        if (lower >= upper) return 0.0;
        return (rank_of(buckets, upper) - rank_of(buckets, lower)) / last.count;
    };
    return for_histograms(operation, of_classic, of_native);
}

}  // namespace dlog::promql
