// The functions of instant vectors.
// https://prometheus.io/docs/prometheus/latest/querying/functions/
#include <algorithm>
#include <cmath>
#include <numbers>
#include <numeric>
#include <tuple>

#include "base/assert.h"
#include "base/calendar.h"
#include "base/result.h"
#include "telemetry/histograms/estimates.h"
#include "telemetry/promql/operations.h"

namespace dlog::promql {
namespace {

template <class Function>
struct Named {
    std::string_view name;
    Function function;
};

template <class Function, std::size_t kCount>
Function find(const Named<Function> (&table)[kCount], std::string_view name) {
    const auto* found = std::ranges::find(table, name, &Named<Function>::name);
    return found == std::end(table) ? nullptr : found->function;
}

constexpr Named<double (*)(double)> kMath[] = {
    {"abs", std::fabs},
    {"ceil", std::ceil},
    {"floor", std::floor},
    {"exp", std::exp},
    {"sqrt", std::sqrt},
    {"ln", std::log},
    {"log2", std::log2},
    {"log10", std::log10},
    {"sin", std::sin},
    {"cos", std::cos},
    {"tan", std::tan},
    {"asin", std::asin},
    {"acos", std::acos},
    {"atan", std::atan},
    {"sinh", std::sinh},
    {"cosh", std::cosh},
    {"tanh", std::tanh},
    {"asinh", std::asinh},
    {"acosh", std::acosh},
    {"atanh", std::atanh},
    {"rad", [](double degrees) { return degrees * (std::numbers::pi / 180); }},
    {"deg", [](double radians) { return radians * (180 / std::numbers::pi); }},
    {"sgn", [](double value) { return value < 0   ? -1
                                      : value > 0 ? 1
                                                  : value; }},
};

/// A time in UTC.
struct Moment {
    std::int64_t days = 0;  ///< since 1970
    std::int64_t second_of_day = 0;
    CivilDate date;
};

constexpr Named<std::int64_t (*)(const Moment&)> kDateParts[] = {
    {"minute", [](const Moment& at) { return at.second_of_day / 60 % 60; }},
    {"hour", [](const Moment& at) { return at.second_of_day / 3600; }},
    {"day_of_month", [](const Moment& at) { return at.date.day; }},
    // Sunday is 0, and 1970 began on a Thursday.
    {"day_of_week", [](const Moment& at) { return (at.days % 7 + 11) % 7; }},
    {"day_of_year", [](const Moment& at) { return at.days - days_of({.year = at.date.year}) + 1; }},
    {"days_in_month", [](const Moment& at) { return days_in_month(at.date.year, at.date.month); }},
    {"month", [](const Moment& at) { return at.date.month; }},
    {"year", [](const Moment& at) { return at.date.year; }},
};

double seconds_at(const Operation& operation, std::size_t step) {
    return static_cast<double>(operation.grid.at(step)) / 1000;
}

constexpr Named<double (*)(const Histogram&)> kHistogramParts[] = {
    {"histogram_avg", [](const Histogram& one) { return one.sum / one.count; }},
    {"histogram_count", [](const Histogram& one) { return one.count; }},
    {"histogram_stddev", [](const Histogram& one) { return std::sqrt(histograms::variance(one)); }},
    {"histogram_stdvar", histograms::variance},
    {"histogram_sum", [](const Histogram& one) { return one.sum; }},
};

/// Replaces each float of the first operand by `change(value, step)`, and ignores histograms.
template <class Change>
Result<Rows> map_values(const Operation& operation, Change change) {
    Rows rows = std::move(operation.operands[0]);
    remove_histograms(rows);
    for (Row& row : rows) {
        DLOG_TRY(operation.context.work(row.values.size()));
        for (std::size_t step = 0; step < row.values.size(); ++step) {
            if (!is_absent(row.values[step])) row.values[step] = change(row.values[step], step);
        }
    }
    DLOG_TRY(drop_names(rows));
    return rows;
}

/// Builds a scalar: one row without labels.
template <class ValueAt>
Result<Rows> make_scalar(const Operation& operation, ValueAt value_at) {
    Rows rows(1);
    DLOG_TRY_ASSIGN(rows[0], operation.context.new_row({}, operation.grid.count));
    for (std::size_t step = 0; step < operation.grid.count; ++step)
        rows[0].values[step] = value_at(step);
    return rows;
}

Result<Rows> times(const Operation& operation) {
    return make_scalar(operation, [&](std::size_t step) { return seconds_at(operation, step); });
}

Result<Rows> date_part(const Operation& operation, std::int64_t (*part)(const Moment&)) {
    if (operation.operands.empty()) {
        DLOG_TRY_ASSIGN(operation.operands.emplace_back(), times(operation));
    }
    return map_values(operation, [part](double value, std::size_t /*step*/) {
        constexpr std::int64_t kDaySeconds = 86'400;
        if (!(std::fabs(value) < 0x1p62)) return std::nan("");
        const auto whole = static_cast<std::int64_t>(value);
        const std::int64_t days = whole / kDaySeconds - (whole % kDaySeconds < 0 ? 1 : 0);
        return static_cast<double>(part({days, whole - days * kDaySeconds, date_of(days)}));
    });
}

double clamped(double value, double least, double most) {
    if (most < least) return kAbsent;
    if (std::isnan(value) || std::isnan(least) || std::isnan(most)) return std::nan("");
    return std::clamp(value, least, most);
}

Result<Rows> clamp(const Operation& operation) {
    const bool has_least = operation.expr.text != "clamp_max";
    const bool has_max = operation.expr.text != "clamp_min";
    return map_values(operation, [&](double value, std::size_t step) {
        return clamped(value, has_least ? operation.scalar(1)[step] : -HUGE_VAL,
                       has_max ? operation.scalar(has_least ? 2 : 1)[step] : HUGE_VAL);
    });
}

Result<Rows> round_values(const Operation& operation) {
    return map_values(operation, [&](double value, std::size_t step) {
        // Dividing by the inverse avoids visible rounding errors for multiples of 0.1.
        const double inverse = operation.operands.size() == 2 ? 1 / operation.scalar(1)[step] : 1;
        return std::floor(value * inverse + 0.5) / inverse;
    });
}

Result<Rows> scalar(const Operation& operation) {
    return make_scalar(operation, [&](std::size_t step) {
        double only = kAbsent;
        for (const Row& row : operation.operands[0]) {
            if (!is_float(row.values[step])) continue;
            if (!is_absent(only)) return std::nan("");
            only = row.values[step];
        }
        return is_absent(only) ? std::nan("") : only;
    });
}

/// NaN comes last in both directions.
Result<Rows> sort(const Operation& operation) {
    Rows& rows = operation.operands[0];
    remove_histograms(rows);
    if (operation.grid.count > 1) {
        operation.context.warn(operation.expr,
                               "sort is ineffective for range queries since results are always "
                               "ordered by labels");
        return std::move(rows);
    }
    const double sign = operation.expr.text == "sort" ? 1 : -1;
    std::vector<std::size_t> order(rows.size());
    std::iota(order.begin(), order.end(), 0);
    std::ranges::sort(order, {}, [&](std::size_t index) {
        const double value = rows[index].values[0];
        return std::tuple(std::isnan(value), std::isnan(value) ? 0 : sign * value, index);
    });
    Rows sorted;
    for (const std::size_t index : order) sorted.push_back(std::move(rows[index]));
    return sorted;
}

/// The evaluator handles `timestamp` of a selector. Any other value has the time of its step.
Result<Rows> timestamp(const Operation& operation) {
    for (Row& row : operation.operands[0]) std::ranges::replace_if(row.values, is_histogram, 0);
    return map_values(
        operation, [&](double /*value*/, std::size_t step) { return seconds_at(operation, step); });
}

Result<Rows> pi(const Operation& operation) {
    return make_scalar(operation, [](std::size_t /*step*/) { return std::numbers::pi; });
}

Result<Rows> to_vector(const Operation& operation) {
    return std::move(operation.operands[0]);
}

/// Replaces each native histogram by `part` of it, and ignores floats.
Result<Rows> histogram_part(const Operation& operation, double (*part)(const Histogram&)) {
    Rows rows = std::move(operation.operands[0]);
    for (Row& row : rows) {
        for (std::size_t step = 0; step < row.values.size(); ++step) {
            const HistogramPtr histogram = row.at(step).histogram;
            DLOG_TRY(operation.context.set(row, step, histogram ? part(*histogram) : kAbsent));
        }
    }
    remove_histograms(rows);
    DLOG_TRY(drop_names(rows));
    return rows;
}

constexpr Named<Result<Rows> (*)(const Operation&)> kOthers[] = {
    {"absent", absent},
    {"clamp", clamp},
    {"clamp_max", clamp},
    {"clamp_min", clamp},
    {"histogram_fraction", histogram_fraction},
    {"histogram_quantile", histogram_quantile},
    {"label_join", label_join},
    {"label_replace", label_replace},
    {"pi", pi},
    {"round", round_values},
    {"scalar", scalar},
    {"sort", sort},
    {"sort_desc", sort},
    {"time", times},
    {"timestamp", timestamp},
    {"vector", to_vector},
};

}  // namespace

Result<Rows> call_function(const Operation& operation) {
    const std::string& name = operation.expr.text;
    if (const auto math = find(kMath, name))
        return map_values(operation,
                          [math](double value, std::size_t /*step*/) { return math(value); });
    if (const auto part = find(kDateParts, name)) return date_part(operation, part);
    if (const auto part = find(kHistogramParts, name)) return histogram_part(operation, part);
    const auto other = find(kOthers, name);
    DLOG_ASSERT(other != nullptr, name);
    return other(operation);
}

}  // namespace dlog::promql
