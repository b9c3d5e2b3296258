/// Arithmetic on native histograms, with the annotations that Prometheus adds.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "telemetry/promql/rows.h"
#include "telemetry/promql/tree.h"

namespace dlog::promql {

/// Computes with the histograms of one series or group. Annotations refer to `about` and to the
/// metric name in `labels`.
class HistogramMath {
  public:
    HistogramMath(Context& context, const Expr& about, const Labels& labels)
        : context_(context), about_(about), labels_(labels) {}

    /// Adds `other` times `sign`. Returns false, with a warning, if their layouts are incompatible.
    [[nodiscard]] bool add(Histogram& to, const Histogram& other, double sign);
    /// Returns the sum or the mean of at least one histogram. Returns nothing, with a warning, if
    /// their layouts are incompatible.
    [[nodiscard]] Value total(std::span<const Histogram* const> all, bool is_mean);

    /// Adds an annotation that consists of `text` and the quoted metric name.
    void warn(std::string_view text);
    void inform(std::string_view text);
    void warn_of_layouts();

  private:
    Context& context_;
    const Expr& about_;
    const Labels& labels_;
};

/// Applies the binary operator of `expr` if an operand is a histogram or the operator trims.
/// Returns nothing, with an annotation, if the operator is not defined for these operands.
[[nodiscard]] Value combine_histograms(Context& context, const Expr& expr, const Value& left,
                                       const Value& right);

/// Returns whether a bucket includes its lower bound and its upper bound.
[[nodiscard]] std::pair<bool, bool> closed_ends(const Histogram& histogram,
                                                const histograms::Interval& bucket);
/// Formats a histogram for `count_values`: `{count:3, sum:4.5, (0.5,1]:1, (1,2]:2}`.
[[nodiscard]] std::string histogram_text(const Histogram& histogram);

}  // namespace dlog::promql
