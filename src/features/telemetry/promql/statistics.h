/// Reduces values to one number: across series for aggregations, and across time for `…_over_time`.
#pragma once

#include <cmath>
#include <span>
#include <string_view>

namespace dlog::promql {

/// Compensated summation (Kahan's algorithm, with Neumaier's improvement).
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

/// Takes at least one value, and may reorder the values. Only `quantile` uses the parameter.
using Statistic = double (*)(std::span<double> values, double parameter);

/// Looks up a statistic such as "sum", "avg" or "quantile". Returns null for an unknown name.
[[nodiscard]] Statistic find_statistic(std::string_view name);

}  // namespace dlog::promql
