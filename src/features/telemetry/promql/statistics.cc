#include "telemetry/promql/statistics.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "base/assert.h"

namespace dlog::promql {
namespace {

double sum(std::span<double> values, double /*parameter*/) {
    KahanSum all;
    for (const double value : values) all.add(value);
    return all.total();
}

double average(std::span<double> values, double /*parameter*/) {
    KahanSum all{.sum = values[0]};
    std::size_t count = 1;
    for (; count < values.size() && !std::isinf(all.sum + values[count]); ++count)
        all.add(values[count]);
    KahanSum mean{all.sum / static_cast<double>(count), all.lost / static_cast<double>(count)};
    // If the sum would overflow, continue with a running mean, which is less precise.
    for (const double value : values.subspan(count)) {
        const auto n = static_cast<double>(++count);
        mean = {mean.sum * ((n - 1) / n), mean.lost * ((n - 1) / n)};
        mean.add(value / n);
    }
    return mean.total();
}

/// Returns NaN only if all values are NaN.
double least(std::span<double> values, double /*parameter*/) {
    double found = values[0];
    for (const double value : values) found = value < found || std::isnan(found) ? value : found;
    return found;
}

double greatest(std::span<double> values, double /*parameter*/) {
    double found = values[0];
    for (const double value : values) found = value > found || std::isnan(found) ? value : found;
    return found;
}

double count_of(std::span<double> values, double /*parameter*/) {
    return static_cast<double>(values.size());
}

double one(std::span<double> /*values*/, double /*parameter*/) {
    return 1;
}

/// Computes the population variance with Welford's algorithm.
double variance(std::span<double> values, double /*parameter*/) {
    KahanSum mean;
    KahanSum squares;
    double count = 0;
    for (const double value : values) {
        const double distance = value - mean.total();
        mean.add(distance / ++count);
        squares.add(distance * (value - mean.total()));
    }
    return squares.total() / count;
}

double deviation(std::span<double> values, double parameter) {
    return std::sqrt(variance(values, parameter));
}

/// Interpolates between the two nearest values. NaN sorts first.
double quantile(std::span<double> values, double share) {
    DLOG_ASSERT(!values.empty());
    if (std::isnan(share)) return share;
    if (share < 0 || share > 1) return share < 0 ? -HUGE_VAL : HUGE_VAL;
    const auto is_less = [](double a, double b) {
        return a < b || (std::isnan(a) && !std::isnan(b));
    };
    const double rank = share * static_cast<double>(values.size() - 1);
    const auto below = values.begin() + static_cast<std::ptrdiff_t>(rank);
    std::nth_element(values.begin(), below, values.end(), is_less);
    const double weight = rank - std::floor(rank);
    if (weight == 0) return *below;
    return *below * (1 - weight) + *std::min_element(below + 1, values.end(), is_less) * weight;
}

}  // namespace

Statistic find_statistic(std::string_view name) {
    static constexpr std::pair<std::string_view, Statistic> kAll[] = {
        {"sum", sum},         {"avg", average},      {"min", least},         {"max", greatest},
        {"count", count_of},  {"group", one},        {"present", one},       {"absent", one},
        {"stdvar", variance}, {"stddev", deviation}, {"quantile", quantile},
    };
    for (const auto& [known, statistic] : kAll) {
        if (known == name) return statistic;
    }
    return nullptr;
}

}  // namespace dlog::promql
