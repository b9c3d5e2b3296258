/// One number from several: across series for aggregations, and across time for `…_over_time`.
#pragma once

#include <cmath>
#include <span>
#include <string_view>

namespace dlog::promql {

/// A sum that keeps what rounding loses (Kahan, as improved by Neumaier).
struct KahanSum {
    double sum = 0;
    double lost = 0;

    void add(double value) {
        const double next = sum + value;
        if (std::isinf(next)) {
            lost = 0;
        } else {
            lost +=
                std::fabs(sum) >= std::fabs(value) ? (sum - next) + value : (value - next) + sum;
        }
        sum = next;
    }
    [[nodiscard]] double total() const { return sum + lost; }
};

/// Gets at least one value, and may reorder them. Only `quantile` has a parameter.
using Statistic = double (*)(std::span<double> values, double parameter);

/// Finds "sum", "avg", "quantile" and the like. Returns null for other names.
[[nodiscard]] Statistic find_statistic(std::string_view name);

}  // namespace dlog::promql
