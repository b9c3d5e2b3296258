// Each tree node is evaluated once, for all steps together. Labels are therefore compared once per
// series, and a selector needs only one storage request.
#include "telemetry/promql/evaluator.h"

#include <algorithm>
#include <cmath>
#include <functional>

#include "base/assert.h"
#include "base/calendar.h"
#include "base/result.h"
#include "telemetry/promql/deltas.h"
#include "telemetry/promql/native_ranges.h"
#include "telemetry/promql/operations.h"
#include "telemetry/promql/range_functions.h"
#include "telemetry/promql/text.h"
#include "wire/api/failure.h"

namespace dlog::promql {
namespace {

constexpr std::string_view kRelativeFunctions[] = {
    "absent_over_time", "changes", "count_over_time",   "delta", "deriv", "idelta",
    "increase",         "irate",   "present_over_time", "rate",  "resets"};

/// The time windows that a selector or subquery reads. Each window excludes its start.
struct Windows {
    /// The end of each step's window. With `@`, the grid's step is 0.
    Grid ends;
    /// 0 for an instant vector.
    std::int64_t range_ms = 0;
    /// The time range of samples needed before and after each window's end.
    std::int64_t before_ms = 0;
    std::int64_t after_ms = 0;
    bool keeps_deltas = false;  ///< as in `Selection`
    /// False if adding a constant to all samples would not change the result.
    bool needs_totals = true;
};

/// Computes the value of a step from the points in its window. There is at least one point.
using ValueOf =
    std::function<Value(const Series& series, std::span<const Point> points, std::size_t step)>;

void remove_stale_markers(std::vector<Series>& all) {
    for (Series& series : all)
        std::erase_if(series.points, [](const Point& point) { return is_absent(point.value); });
}

/// Converts rows to series, freeing each row after its conversion.
std::vector<Series> series_of(Rows rows, const Grid& grid) {
    std::vector<Series> all;
    for (Row& row : rows) {
        const std::vector<double> values = std::move(row.values);
        Series& series = all.emplace_back(Series{std::move(row.labels)});
        series.histograms = std::move(row.histograms);
        series.points.reserve(values.size() -
                              static_cast<std::size_t>(std::ranges::count_if(values, is_absent)));
        for (std::size_t step = 0; step < values.size(); ++step) {
            if (!is_absent(values[step])) series.points.push_back({grid.at(step), values[step]});
        }
    }
    return all;
}

class Evaluator {
  public:
    Evaluator(const Query& query, Storage& storage)
        : query_(query), storage_(storage), context_(query.text, storage, query.bytes_max) {}

    Result<QueryResult> answer(const Expr& expr) {
        const bool is_instant = query_.step_ms == 0;
        Grid grid{query_.start_ms, query_.step_ms};
        if (!is_instant)
            grid.count +=
                static_cast<std::size_t>((query_.end_ms - query_.start_ms) / grid.step_ms);
        QueryResult result{.type = is_instant ? expr.type : Type::kMatrix};
        if (expr.type == Type::kString) {
            result.text = expr.text;
        } else if (expr.type == Type::kMatrix) {
            DLOG_TRY_ASSIGN(result.series, matrix(expr, grid));
        } else {
            DLOG_TRY_ASSIGN(result.series, evaluate_as_series(expr, grid));
        }
        if (result.type == Type::kMatrix)
            std::ranges::sort(result.series, std::less(), &Series::labels);
        result.notes = std::move(context_.notes());
        return result;
    }

  private:
    /// On return, only the result's memory remains charged to the query.
    Result<Rows> evaluate(const Expr& expr, const Grid& grid) {
        const std::size_t held_before = context_.held_bytes();
        DLOG_TRY_ASSIGN(Rows rows, compute(expr, grid));
        remove_empty_rows(rows);
        DLOG_ASSERT(expr.type != Type::kScalar || rows.size() == 1, rows.size());
        context_.release_to(held_before);
        DLOG_TRY(context_.hold(bytes_of(rows)));
        return rows;
    }

    Result<std::vector<Series>> evaluate_as_series(const Expr& expr, const Grid& grid) {
        DLOG_TRY_ASSIGN(Rows rows, evaluate(expr, grid));
        DLOG_TRY(context_.hold(rows.size() * grid.count * (sizeof(Point) - sizeof(double))));
        return series_of(std::move(rows), grid);
    }

    Result<Rows> compute(const Expr& expr, const Grid& grid) {
        DLOG_ASSERT(expr.type != Type::kMatrix && grid.count > 0);
        if (expr.kind == Expr::Kind::kString) return Rows();
        if (expr.kind == Expr::Kind::kNumber) return constant(expr.number, grid);
        if (expr.kind == Expr::Kind::kSelector) return instant_vector(expr, grid);
        if (expr.kind == Expr::Kind::kCall) {
            const auto range = std::ranges::find(expr.operands, Type::kMatrix, &Expr::type);
            if (range != expr.operands.end()) return call_with_range(expr, *range, grid);
            if (expr.text == "timestamp" && expr.operands[0].kind == Expr::Kind::kSelector)
                return timestamps(expr.operands[0], grid);
        }
        std::vector<Rows> operands;
        for (const Expr& operand : expr.operands) {
            DLOG_TRY_ASSIGN(Rows rows, evaluate(operand, grid));
            operands.push_back(std::move(rows));
        }
        const Operation operation{context_, expr, grid, operands};
        switch (expr.kind) {
            case Expr::Kind::kPlus:
                return std::move(operands[0]);
            case Expr::Kind::kNegation:
                return negate(std::move(operands[0]));
            case Expr::Kind::kBinary:
                return apply_operator(operation);
            case Expr::Kind::kAggregation:
                return aggregate(operation);
            case Expr::Kind::kCall:
                return call_function(operation);
            default:
                DLOG_UNREACHABLE();
        }
    }

    Result<Rows> constant(double value, const Grid& grid) {
        Rows rows(1);
        DLOG_TRY_ASSIGN(rows[0], context_.new_row({}, grid.count));
        std::ranges::fill(rows[0].values, value);
        return rows;
    }

    Result<Rows> negate(Rows rows) {
        for (Row& row : rows) {
            for (double& value : row.values) value = is_float(value) ? -value : value;
            for (std::size_t step = 0; step < row.histograms.size(); ++step) {
                if (!is_histogram(row.values[step])) continue;
                Histogram negated = *row.histograms[step];
                negated.multiply(-1);
                DLOG_TRY(context_.set(row, step, std::move(negated)));
            }
        }
        DLOG_TRY(drop_names(rows));
        return rows;
    }

    // ---- Evaluation of times and durations

    [[nodiscard]] double seconds_of(const DurationExpr& duration) const {
        using Kind = DurationExpr::Kind;
        const double left = duration.operands.empty() ? 0 : seconds_of(duration.operands[0]);
        const double right = duration.operands.size() < 2 ? 0 : seconds_of(duration.operands[1]);
        switch (duration.kind) {
            case Kind::kNumber:
                return duration.seconds;
            case Kind::kStep:
                return static_cast<double>(query_.step_ms) / 1000;
            case Kind::kRange:
                return static_cast<double>(query_.end_ms - query_.start_ms) / 1000;
            case Kind::kNegation:
                return -left;
            case Kind::kBinary:
                return arithmetic(duration.op, left, right);
            case Kind::kMin:
                return std::isnan(right) ? right : std::min(left, right);
            case Kind::kMax:
                return std::isnan(right) ? right : std::max(left, right);
        }
        DLOG_UNREACHABLE();
    }

    [[nodiscard]] Result<std::int64_t> ms_of(const DurationExpr& duration,
                                             bool must_be_positive) const {
        const auto wrong = [&](const char* problem) {
            return std::unexpected(api::bad_request(position_text(query_.text, duration.position) +
                                                    ": duration " + problem));
        };
        // Round to nanoseconds first, because 1.001 * 1000 is slightly less than 1001.
        const double ms = std::trunc(std::round(seconds_of(duration) * 1e9) / 1e6);
        if (!std::isfinite(ms)) return wrong("is NaN or infinite");
        if (must_be_positive && ms <= 0) return wrong("must be greater than 0");
        if (std::fabs(ms) > static_cast<double>(kDurationMsMax)) return wrong("is out of range");
        return static_cast<std::int64_t>(ms);
    }

    [[nodiscard]] Result<Windows> windows_of(const Window& window, const Grid& grid) const {
        Windows windows{.ends = grid};
        if (window.at != Window::At::kEachStep) windows.ends.step_ms = 0;
        if (window.at == Window::At::kTime) windows.ends.start_ms = window.at_ms;
        if (window.at == Window::At::kStart) windows.ends.start_ms = query_.start_ms;
        if (window.at == Window::At::kEnd) windows.ends.start_ms = query_.end_ms;
        if (window.offset) {
            DLOG_TRY_ASSIGN(const std::int64_t offset_ms, ms_of(*window.offset, false));
            windows.ends.start_ms -= offset_ms;
        }
        if (window.range) {
            DLOG_TRY_ASSIGN(windows.range_ms, ms_of(*window.range, true));
        }
        const bool looks_back = !window.range || window.edges != Window::Edges::kPlain;
        windows.before_ms = windows.range_ms + (looks_back ? query_.lookback_ms : 0);
        if (window.edges == Window::Edges::kSmoothed) windows.after_ms = query_.lookback_ms;
        return windows;
    }

    // ---- Evaluation of selectors and subqueries

    /// Computes the values of the steps in [`first`, `end`) and stores them in `results`.
    Result<void> slide(const std::vector<Series>& all, const Windows& windows, std::size_t first,
                       std::size_t end, const ValueOf& value_of, RowSet& results) {
        for (const Series& series : all) {
            Row* row = nullptr;
            const std::size_t weight = series.histograms.empty() ? 1 : kHistogramWork;
            const std::vector<Point>& points = series.points;
            std::size_t from = 0;
            std::size_t to = 0;
            for (std::size_t step = first; step < end && from < points.size(); ++step) {
                const std::int64_t end_ms = windows.ends.at(step);
                while (to < points.size() && points[to].ms <= end_ms + windows.after_ms) ++to;
                while (from < to && points[from].ms <= end_ms - windows.before_ms) ++from;
                DLOG_TRY(context_.work((to - from) * weight));
                if (from == to) continue;
                Value value = value_of(series, {&points[from], to - from}, step);
                if (!value.exists()) continue;
                if (row == nullptr) {
                    DLOG_TRY_ASSIGN(const std::size_t index, results.find(series.labels));
                    row = &results.row(index);
                }
                // The range also has cumulative samples if the sender changed its temporality.
                if (series.is_delta) value = add_increases(row->at(step), std::move(value));
                DLOG_TRY(context_.set(*row, step, std::move(value)));
            }
        }
        return {};
    }

    static Result<Filter> filter_of(const Expr& selector) {
        auto filter = Filter::make(selector.matchers);
        if (!filter) return execution_error(std::move(filter).error());
        return *std::move(filter);
    }

    static Selection selection_of(const Filter& filter, const Windows& windows, std::size_t first,
                                  std::size_t end) {
        const std::int64_t window_ms = windows.before_ms + windows.after_ms;
        const std::int64_t last_ms = windows.ends.at(end - 1) + windows.after_ms;
        return {.filter = filter,
                .first_ms = windows.ends.at(first) - windows.before_ms + 1,
                .last_ms = last_ms,
                .step_ms = window_ms < windows.ends.step_ms ? windows.ends.step_ms : 0,
                .window_ms = window_ms,
                .window_end_ms = last_ms,
                .keeps_deltas = windows.keeps_deltas};
    }

    /// Reads the steps in batches if their samples do not all fit in memory.
    Result<Rows> over_selector(const Expr& selector, const Windows& windows, bool keeps_stale,
                               const ValueOf& value_of) {
        DLOG_TRY_ASSIGN(const Filter filter, filter_of(selector));
        const std::size_t step_count = windows.ends.count;
        RowSet results(context_, step_count);
        for (std::size_t first = 0, part = step_count; first < step_count;) {
            const std::size_t end = std::min(first + part, step_count);
            const bool can_split = end - first > 1 && windows.ends.step_ms > 0;
            // Samples may use only part of the free memory, because the results need the rest.
            SeriesSet found(context_.free_bytes() / 4 * (can_split ? 2 : 3));
            const auto read = storage_.select(selection_of(filter, windows, first, end), found);
            if (!read && found.is_full() && can_split) {
                part = (end - first + 3) / 4;
                continue;
            }
            DLOG_TRY(read);
            if (found.has_partial_totals && windows.needs_totals)
                context_.warn(selector, std::string(kPartialTotals));
            const std::size_t bytes = found.bytes();
            DLOG_TRY(context_.hold(bytes));
            std::vector<Series> all = std::move(found).finish();
            if (!keeps_stale) remove_stale_markers(all);
            separate_deltas(all);
            DLOG_TRY(slide(all, windows, first, end, value_of, results));
            context_.release_to(context_.held_bytes() - bytes);
            first = end;
        }
        Rows rows = std::move(results).finish();
        std::ranges::sort(rows, std::less(), &Row::labels);
        return rows;
    }

    /// A subquery is evaluated at multiples of its step, independent of the query's start time.
    Result<std::vector<Series>> subquery(const Expr& expr, const Windows& windows) {
        std::int64_t step_ms = kDefaultStepMs;
        if (expr.window.step) {
            DLOG_TRY_ASSIGN(step_ms, ms_of(*expr.window.step, true));
        }
        const std::int64_t first =
            floor_divide(windows.ends.start_ms - windows.range_ms, step_ms) + 1;
        const std::int64_t last = floor_divide(windows.ends.last_ms(), step_ms);
        if (last < first) return std::vector<Series>();
        const Grid grid{first * step_ms, step_ms, static_cast<std::size_t>(last - first + 1)};
        if (grid.count > kSubqueryStepsMax) {
            contract::Error error = too_many_samples();
            error.hint = "A subquery is limited to " + std::to_string(kSubqueryStepsMax) +
                         " steps: increase its step.";
            return std::unexpected(std::move(error));
        }
        return evaluate_as_series(expr.operands[0], grid);
    }

    Result<Rows> over_range(const Expr& range, const Windows& windows, const ValueOf& value_of) {
        if (range.kind == Expr::Kind::kSelector)
            return over_selector(range, windows, false, value_of);
        DLOG_ASSERT(range.kind == Expr::Kind::kSubquery, range.kind);
        DLOG_TRY_ASSIGN(const std::vector<Series> all, subquery(range, windows));
        RowSet results(context_, windows.ends.count);
        DLOG_TRY(slide(all, windows, 0, windows.ends.count, value_of, results));
        return std::move(results).finish();
    }

    Result<Rows> instant_vector(const Expr& selector, const Grid& grid) {
        DLOG_TRY_ASSIGN(const Windows windows, windows_of(selector.window, grid));
        if (selector.window.edges != Window::Edges::kSmoothed) {
            // A stale marker is the same as no value.
            return over_selector(selector, windows, true,
                                 [](const Series& series, auto points, auto /*step*/) {
                                     return Value(points.back().value, series.histograms);
                                 });
        }
        const auto smoothed = [&](const Series& series, auto points, std::size_t step) -> Value {
            const std::int64_t ms = windows.ends.at(step);
            if (has_histograms(series, points))
                return HistogramRange(context_, selector, series).smoothed(points, ms);
            const auto after = std::ranges::upper_bound(points, ms, {}, &Point::ms);
            if (after == points.begin()) return kAbsent;
            const Point& before = *(after - 1);
            if (before.ms == ms || after == points.end()) return before.value;
            return interpolate(before, *after, ms, false);
        };
        return over_selector(selector, windows, false, smoothed);
    }

    Result<Rows> timestamps(const Expr& selector, const Grid& grid) {
        DLOG_TRY_ASSIGN(Windows windows, windows_of(selector.window, grid));
        windows.after_ms = 0;
        const auto time_of = [](const Series& /*series*/, auto points, std::size_t /*step*/) {
            const Point& last = points.back();
            return is_absent(last.value) ? kAbsent : static_cast<double>(last.ms) / 1000;
        };
        DLOG_TRY_ASSIGN(Rows rows, over_selector(selector, windows, true, time_of));
        DLOG_TRY(drop_names(rows));
        return rows;
    }

    Result<Rows> call_with_range(const Expr& call, const Expr& range, const Grid& grid) {
        RangeFunction function(call.text);
        DLOG_TRY(function.check(range.window.edges));
        Rows parameter;
        for (const Expr& operand : call.operands) {
            if (&operand == &range) continue;
            DLOG_TRY_ASSIGN(parameter, evaluate(operand, grid));
        }
        DLOG_TRY_ASSIGN(Windows windows, windows_of(range.window, grid));
        windows.keeps_deltas = (call.text == "rate" || call.text == "increase") &&
                               range.window.edges == Window::Edges::kPlain;
        windows.needs_totals = std::ranges::count(kRelativeFunctions, call.text) == 0;
        RangeFunction sum("sum_over_time");
        const double seconds =
            call.text == "rate" ? static_cast<double>(windows.range_ms) / 1000 : 1;
        const auto value_of = [&](const Series& series, auto points, std::size_t step) -> Value {
            const std::int64_t end_ms = windows.ends.at(step);
            const Range window{.points = points,
                               .start_ms = end_ms - windows.range_ms,
                               .end_ms = end_ms,
                               .edges = range.window.edges,
                               .now_ms = grid.at(step),
                               .parameter = parameter.empty() ? 0 : parameter[0].values[step]};
            RangeFunction& used = series.is_delta ? sum : function;
            Value value = has_histograms(series, points)
                              ? HistogramRange(context_, range, series).apply(used, window)
                              : Value(used(window));
            if (series.is_delta) return increase_of(value, seconds);
            return value;
        };
        std::vector<Rows> results(1);
        DLOG_TRY_ASSIGN(results[0], over_range(range, windows, value_of));
        Rows& rows = results[0];
        if (call.text == "absent_over_time") return absent({context_, call, grid, results});
        if (call.text == "rate" || call.text == "increase") check_counters(range, rows);
        if (call.text == "quantile_over_time" && !rows.empty()) {
            for (const double share : parameter[0].values)
                context_.check_quantile(call.operands[0], share);
        }
        if (call.text != "first_over_time" && call.text != "last_over_time")
            DLOG_TRY(drop_names(rows));
        return std::move(rows);
    }

    void check_counters(const Expr& range, const Rows& rows) {
        std::string_view last_name;
        for (const Row& row : rows) {
            const std::string_view name = row.labels.get(kNameLabel);
            if (name.empty() || name == last_name || name.ends_with("_total") ||
                name.ends_with("_sum") || name.ends_with("_count") || name.ends_with("_bucket") ||
                std::ranges::none_of(row.values, is_float))
                continue;
            last_name = name;
            context_.inform(range,
                            "metric might not be a counter, name does not end in "
                            "_total/_sum/_count/_bucket: " +
                                quote(name));
        }
    }

    /// Evaluates a range vector as the result of an instant query.
    Result<std::vector<Series>> matrix(const Expr& range, const Grid& grid) {
        DLOG_ASSERT(query_.step_ms == 0, query_.step_ms);
        DLOG_TRY_ASSIGN(const Windows windows, windows_of(range.window, grid));
        if (range.kind == Expr::Kind::kSubquery) return subquery(range, windows);
        DLOG_TRY_ASSIGN(const Filter filter, filter_of(range));
        SeriesSet found(context_.free_bytes());
        DLOG_TRY(storage_.select(selection_of(filter, windows, 0, 1), found));
        if (found.has_partial_totals) context_.warn(range, std::string(kPartialTotals));
        std::vector<Series> all = std::move(found).finish();
        remove_stale_markers(all);
        for (Series& series : all) {
            if (range.window.edges == Window::Edges::kPlain) break;
            if (has_histograms(series, series.points)) {
                const bool is_anchored = range.window.edges == Window::Edges::kAnchored;
                return execution_error(std::string(is_anchored ? "anchored" : "smoothed") +
                                       " modifier is not supported with histograms");
            }
            const std::int64_t end_ms = windows.ends.start_ms;
            series.points = points_with_edges(
                {series.points, end_ms - windows.range_ms, end_ms, range.window.edges}, false);
        }
        std::erase_if(all, [](const Series& series) { return series.points.empty(); });
        return all;
    }

    const Query& query_;
    Storage& storage_;
    Context context_;
};

}  // namespace

Result<QueryResult> evaluate(const Expr& expr, const Query& query, Storage& storage) {
    DLOG_ASSERT(query.start_ms <= query.end_ms && query.step_ms >= 0 && query.lookback_ms > 0);
    DLOG_ASSERT(query.start_ms >= -kTimeMsMax && query.end_ms <= kTimeMsMax);
    DLOG_ASSERT(query.step_ms == 0 || expr.type == Type::kScalar || expr.type == Type::kVector);
    return Evaluator(query, storage).answer(expr);
}

}  // namespace dlog::promql
