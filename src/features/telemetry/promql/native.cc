#include "telemetry/promql/native.h"

#include <algorithm>
#include <cmath>
#include <cstdint>

#include <map>

#include "telemetry/histograms/estimates.h"
#include "telemetry/promql/statistics.h"
#include "telemetry/promql/text.h"

namespace dlog::promql {
namespace {

/// Adds `other` times `sign`, and reports if that merged custom buckets.
bool add_reporting(Context& context, const Expr& about, Histogram& to, const Histogram& other,
                   double sign) {
    const bool has_same_bounds = to.layout.bounds == other.layout.bounds;
    if (!to.add(other, sign)) return false;
    if (!has_same_bounds) {
        context.inform(about, std::string("mismatched custom buckets were reconciled during ") +
                                  (sign < 0 ? "subtraction" : "addition"));
    }
    return true;
}

/// The compensated sums of the buckets on one side of zero.
class BucketSums {
  public:
    void add(const histograms::Buckets& buckets, double divisor) {
        // Histograms mostly have the same buckets, so the hint makes most lookups unnecessary.
        auto next = sums_.begin();
        for (const histograms::Bucket& bucket : buckets) {
            if (next == sums_.end() || next->first != bucket.index)
                next = sums_.try_emplace(next, bucket.index);
            (next++)->second.add(bucket.count / divisor);
        }
    }

    [[nodiscard]] histograms::Buckets totals() const {
        histograms::Buckets buckets;
        buckets.reserve(sums_.size());
        for (const auto& [index, sum] : sums_) {
            if (sum.total() != 0) buckets.push_back({index, sum.total()});
        }
        return buckets;
    }

  private:
    std::map<std::int64_t, KahanSum> sums_;
};

/// Adds up the histograms in their common layout, each divided by `divisor`.
Histogram sum_in(const histograms::Layout& layout, std::span<const Histogram* const> all,
                 double divisor) {
    KahanSum count;
    KahanSum sum;
    KahanSum zero_count;
    BucketSums negative;
    BucketSums positive;
    bool is_gauge = false;
    Histogram converted;
    for (const Histogram* one : all) {
        if (one->layout != layout) {
            converted = *one;
            converted.convert(layout);
            one = &converted;
        }
        is_gauge = is_gauge || one->is_gauge;
        count.add(one->count / divisor);
        sum.add(one->sum / divisor);
        zero_count.add(one->zero_count / divisor);
        negative.add(one->negative, divisor);
        positive.add(one->positive, divisor);
    }
    return {.layout = layout,
            .is_gauge = is_gauge,
            .count = count.total(),
            .sum = sum.total(),
            .zero_count = zero_count.total(),
            .negative = negative.totals(),
            .positive = positive.totals()};
}

Value scale_or_trim(Operator op, Histogram histogram, double number) {
    if (op == Operator::kMultiply) histogram.multiply(number);
    if (op == Operator::kDivide) histogram.divide(number);
    if (is_trim(op)) histograms::trim(histogram, number, op == Operator::kKeepBelow);
    return histogram;
}

Value add_or_subtract(Context& context, const Expr& expr, Histogram left, const Histogram& right) {
    const bool subtracts = expr.op == Operator::kSubtract;
    if (!add_reporting(context, expr, left, right, subtracts ? -1 : 1)) {
        context.warn(expr,
                     "incompatible bucket layout encountered for binary operator " + expr.text);
        return {};
    }
    left.is_gauge = left.is_gauge || subtracts;
    return left;
}

}  // namespace

bool HistogramMath::add(Histogram& to, const Histogram& other, double sign) {
    if (add_reporting(context_, about_, to, other, sign)) return true;
    warn_of_layouts();
    return false;
}

Value HistogramMath::total(std::span<const Histogram* const> all, bool is_mean) {
    const std::optional<histograms::Layout> layout = histograms::common_layout(all);
    if (!layout) {
        warn_of_layouts();
        return {};
    }
    const auto is_merged = [&](const Histogram* one) {
        return one->layout.bounds != layout->bounds;
    };
    if (std::ranges::any_of(all, is_merged))
        context_.inform(about_, "mismatched custom buckets were reconciled during aggregation");
    Histogram sum = sum_in(*layout, all, 1);
    if (!is_mean) return sum;
    const auto count = static_cast<double>(all.size());
    // Dividing first is less precise, but cannot overflow.
    if (std::isinf(sum.count) || std::isinf(sum.sum)) return sum_in(*layout, all, count);
    sum.divide(count);
    return sum;
}

void HistogramMath::warn(std::string_view text) {
    context_.warn(about_, std::string(text) + ' ' + quote(labels_.get(kNameLabel)));
}

void HistogramMath::inform(std::string_view text) {
    context_.inform(about_, std::string(text) + ' ' + quote(labels_.get(kNameLabel)));
}

void HistogramMath::warn_of_layouts() {
    warn(
        "vector contains a mix of histograms with exponential and custom buckets schemas for "
        "metric name");
}

Value combine_histograms(Context& context, const Expr& expr, const Value& left,
                         const Value& right) {
    const Operator op = expr.op;
    if (left.histogram && right.histogram) {
        if (op == Operator::kAdd || op == Operator::kSubtract)
            return add_or_subtract(context, expr, *left.histogram, *right.histogram);
        if (op == Operator::kEqual || op == Operator::kNotEqual) {
            const bool is_true =
                left.histogram->equals(*right.histogram) == (op == Operator::kEqual);
            if (expr.returns_bool) return is_true ? 1.0 : 0.0;
            return is_true ? left : Value();
        }
    } else if (left.histogram) {
        if (op == Operator::kMultiply || op == Operator::kDivide || is_trim(op))
            return scale_or_trim(op, *left.histogram, right.number);
    } else if (right.histogram && op == Operator::kMultiply) {
        return scale_or_trim(op, *right.histogram, left.number);
    }
    const auto type_of = [](const Value& value) { return value.histogram ? "histogram" : "float"; };
    context.inform(expr, "incompatible sample types encountered for binary operator " +
                             quote(expr.text) + ": " + type_of(left) + ' ' + expr.text + ' ' +
                             type_of(right));
    return {};
}

std::pair<bool, bool> closed_ends(const Histogram& histogram, const histograms::Interval& bucket) {
    if (histogram.layout.is_custom()) return {bucket.lower == -HUGE_VAL, true};
    const bool is_zero = -bucket.lower == bucket.upper;
    return {is_zero || bucket.lower < 0, is_zero || bucket.upper > 0};
}

std::string histogram_text(const Histogram& histogram) {
    std::string text =
        "{count:" + short_text(histogram.count) + ", sum:" + short_text(histogram.sum);
    for (const histograms::Interval& bucket : histogram.intervals()) {
        const auto [has_lower, has_upper] = closed_ends(histogram, bucket);
        text += (has_lower ? ", [" : ", (") + short_text(bucket.lower) + ',' +
                short_text(bucket.upper) + (has_upper ? "]:" : "):") + short_text(bucket.count);
    }
    return text + '}';
}

}  // namespace dlog::promql
