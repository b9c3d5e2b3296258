#include "telemetry/engine/logql/metrics.h"

#include <algorithm>
#include <cmath>
#include <string>
#include <tuple>
#include <utility>
#include <variant>

#include "base/assert.h"
#include "base/result.h"
#include "telemetry/engine/logql/lines.h"
#include "telemetry/engine/logql/values.h"
#include "wire/api/failure.h"

namespace dlog::logql {

namespace {

using contract::Result;

constexpr Duration kLengthMax = seconds(721 * 3'600);
/// Limits the total size of the series created by a query's selectors and `vector` calls. Operators
/// never output more series than they receive.
constexpr std::size_t kSeriesBytesMax = std::size_t{64} << 20;

Labels group_of(Labels labels, const Grouping& grouping) {
    std::erase_if(labels, [&grouping](const Labels::value_type& label) {
        const auto& names = grouping.names;
        return (std::ranges::find(names, label.first) != names.end()) == grouping.is_without;
    });
    return labels;
}

/// The points of the series in each group.
using Groups = std::map<Labels, std::vector<Points*>>;

Groups groups_of(Matrix& matrix, const Grouping& grouping) {
    Groups groups;
    for (auto& [labels, points] : matrix) groups[group_of(labels, grouping)].push_back(&points);
    return groups;
}

/// The change in a series' line count and bytes from one step to the next.
struct Change {
    std::int64_t line_count = 0;
    std::int64_t bytes = 0;
};

Points points_of(const std::vector<Change>& changes, const RangeAggregation& node) {
    Points points(changes.size() - 1);
    Change sum;
    for (std::size_t step = 0; step < points.size(); ++step) {
        sum.line_count += changes[step].line_count;
        sum.bytes += changes[step].bytes;
        if (sum.line_count == 0) continue;
        const auto value = static_cast<double>(node.counts_bytes ? sum.bytes : sum.line_count);
        points[step] =
            node.is_per_second ? value / (static_cast<double>(node.range.ns) / 1e9) : value;
    }
    return points;
}

contract::Error pipeline_error(std::string_view error) {
    const std::string name(error.substr(0, 100));
    return api::bad_request("pipeline error: '" + name +
                            "'. Use a label filter to intentionally skip this error "
                            "(e.g | __error__!=\"" +
                            name + "\"). To skip all potential errors, use | __error__=\"\"");
}

std::optional<double> aggregate(Aggregation::Kind kind, const std::vector<Points*>& group,
                                std::size_t step) {
    double count = 0;
    double result = 0;
    for (const Points* const points : group) {
        if (!(*points)[step]) continue;
        const double value = *(*points)[step];
        if (++count == 1) {
            result = value;
        } else if (kind == Aggregation::Kind::kMin) {
            result = std::fmin(result, value);
        } else if (kind == Aggregation::Kind::kMax) {
            result = std::fmax(result, value);
        } else {
            result += value;
        }
    }
    if (count == 0) return std::nullopt;
    if (kind == Aggregation::Kind::kCount) return count;
    return kind == Aggregation::Kind::kAvg ? result / count : result;
}

/// Keeps only the `k` largest or smallest values at a step. NaN sorts last.
void keep_best(const Aggregation& node, const std::vector<Points*>& group, std::size_t step) {
    // Ties are broken in favour of the earlier series.
    std::vector<std::tuple<bool, double, std::size_t>> ranks;
    for (std::size_t place = 0; place < group.size(); ++place) {
        const std::optional<double> value = (*group[place])[step];
        if (!value) continue;
        const double rank = node.kind == Aggregation::Kind::kTopK ? -*value : *value;
        ranks.emplace_back(std::isnan(rank), std::isnan(rank) ? 0 : rank, place);
    }
    std::ranges::sort(ranks);
    for (auto at = static_cast<std::size_t>(node.k); at < ranks.size(); ++at) {
        (*group[std::get<2>(ranks[at])])[step].reset();
    }
}

/// A comparison without `bool` is a filter, which keeps the value `kept`.
std::optional<double> combine(const Binary& node, double left, double right, double kept) {
    const double result = compute(node.sign, left, right);
    if (!is_comparison(node.sign) || node.returns_bool) return result;
    return result != 0 ? std::optional(kept) : std::nullopt;
}

/// Keeps the values that have a match in `others` if `needs_partner` is set, and otherwise the
/// values that have none.
void filter_by_partners(Matrix& matrix, Matrix& others, const Grouping& matching,
                        bool needs_partner) {
    Matrix partners;
    for (const auto& [labels, group] : groups_of(others, matching)) {
        Points& counts = partners[labels];
        for (std::size_t step = 0; step < group[0]->size(); ++step) {
            counts.push_back(aggregate(Aggregation::Kind::kCount, group, step));
        }
    }
    for (auto& [labels, points] : matrix) {
        const auto found = partners.find(group_of(labels, matching));
        for (std::size_t step = 0; step < points.size(); ++step) {
            const bool has_partner = found != partners.end() && found->second[step].has_value();
            if (has_partner != needs_partner) points[step].reset();
        }
    }
}

Matrix set_operation(const Binary& node, Matrix left, Matrix right) {
    if (node.sign != Operator::kOr) {
        filter_by_partners(left, right, node.matching, node.sign == Operator::kAnd);
        return left;
    }
    filter_by_partners(right, left, node.matching, false);
    left.merge(right);
    // After the merge, `right` holds only the series that exist on both sides.
    for (const auto& [labels, points] : right) {
        Points& own = left.at(labels);
        for (std::size_t step = 0; step < points.size(); ++step) {
            if (points[step]) own[step] = points[step];
        }
    }
    return left;
}

Result<Matrix> match_one_to_one(const Binary& node, Matrix left, Matrix right) {
    const Groups partners = groups_of(right, node.matching);
    Matrix result;
    for (const auto& [labels, group] : groups_of(left, node.matching)) {
        const auto found = partners.find(labels);
        if (found == partners.end()) continue;
        Points& points = result[labels] = Points(group[0]->size());
        for (std::size_t step = 0; step < points.size(); ++step) {
            const auto one = aggregate(Aggregation::Kind::kSum, group, step);
            const auto other = aggregate(Aggregation::Kind::kSum, found->second, step);
            if (!one || !other) continue;
            if (aggregate(Aggregation::Kind::kCount, group, step) > 1.0 ||
                aggregate(Aggregation::Kind::kCount, found->second, step) > 1.0) {
                return unexpected(api::bad_request(
                    "multiple matches for labels: matching labels must be unique on both sides"));
            }
            points[step] = combine(node, *one, *other, *one);
        }
    }
    return result;
}

class Evaluator {
  public:
    Evaluator(const Steps& steps, api::Source& source) : steps_(steps), source_(source) {}

    Result<Matrix> evaluate(const Expression& expression) {
        DLOG_TRY_ASSIGN(Matrix matrix, std::visit([this](const auto& node) { return run(node); },
                                                  expression.node));
        DLOG_TRY(api::check_cancelled(source_));
        std::erase_if(matrix, [](const Matrix::value_type& series) {
            return std::ranges::none_of(series.second, &std::optional<double>::has_value);
        });
        return matrix;
    }

  private:
    Result<void> count_series(const Labels& labels) {
        series_bytes_ += bytes_of(labels) + (steps_.count + 8) * sizeof(Change);
        if (series_bytes_ <= kSeriesBytesMax) return {};
        return unexpected(api::over_limit(
            "maximum of series reached for a single query: aggregate with sum by (), or keep fewer "
            "labels"));
    }

    Result<Matrix> run(const Number& node) {
        DLOG_TRY(count_series({}));
        return Matrix{{Labels(), Points(steps_.count, node.value)}};
    }

    Result<Matrix> run(const RangeAggregation& node) { return count_lines(node, {true, {}}); }

    /// The step at time t covers the lines in (t - range, t]. Lines in the same label group are
    /// counted as one series.
    Result<Matrix> count_lines(const RangeAggregation& node, const Grouping& grouping) {
        DLOG_TRY(check_length(node.range));
        const std::int64_t last_ns = steps_.time_ns(steps_.count - 1) - node.offset.ns;
        if (last_ns < 0) return Matrix();
        const std::int64_t first_ns = steps_.start_ns - node.offset.ns;
        // Returns the number of steps before `time_ns`.
        const auto steps_before = [&](std::int64_t time_ns) -> std::size_t {
            if (time_ns <= first_ns) return 0;
            const std::int64_t count = (time_ns - first_ns - 1) / steps_.step.ns + 1;
            return std::min(static_cast<std::size_t>(count), steps_.count);
        };
        std::map<Labels, std::vector<Change>> series;
        const auto take = [&](Line& line) -> Result<void> {
            const std::size_t first = steps_before(line.time_ns());
            const std::size_t end = steps_before(line.time_ns() + node.range.ns);
            if (first == end) return {};
            const std::string_view error = line.label(kErrorLabel);
            if (!error.empty()) return unexpected(pipeline_error(error));
            const auto [found, is_new] =
                series.try_emplace(group_of(std::move(line.labels()), grouping), steps_.count + 1);
            if (is_new) DLOG_TRY(count_series(found->first));
            std::vector<Change>& changes = found->second;
            ++changes[first].line_count;
            --changes[end].line_count;
            changes[first].bytes += std::ssize(line.text());
            changes[end].bytes -= std::ssize(line.text());
            return {};
        };
        const Names wanted(grouping.names.begin(), grouping.names.end());
        const TimeRange range{std::max<std::int64_t>(first_ns - node.range.ns + 1, 0), last_ns + 1};
        DLOG_TRY(
            read_lines(source_, node.query, range, grouping.is_without ? nullptr : &wanted, take));
        Matrix matrix;
        while (!series.empty()) {
            auto one = series.extract(series.begin());
            matrix.emplace(std::move(one.key()), points_of(one.mapped(), node));
        }
        return matrix;
    }

    Result<Matrix> run(const Aggregation& node) {
        DLOG_ASSERT(node.operands.size() == 1, node.operands.size());
        // Sum directly into the groups, because each line could otherwise create its own series.
        const auto* const lines = std::get_if<RangeAggregation>(&node.operands[0].node);
        if (lines != nullptr && node.kind == Aggregation::Kind::kSum) {
            return count_lines(*lines, node.grouping);
        }
        DLOG_TRY_ASSIGN(Matrix operand, evaluate(node.operands[0]));
        if (node.kind >= Aggregation::Kind::kTopK) return choose_best(node, std::move(operand));
        Matrix result;
        for (const auto& [labels, group] : groups_of(operand, node.grouping)) {
            Points& points = result[labels];
            for (std::size_t step = 0; step < steps_.count; ++step) {
                DLOG_TRY(api::check_cancelled(source_));
                points.push_back(aggregate(node.kind, group, step));
            }
        }
        return result;
    }

    /// `topk` and `bottomk` keep series with all their labels.
    Result<Matrix> choose_best(const Aggregation& node, Matrix matrix) {
        for (const auto& [labels, group] : groups_of(matrix, node.grouping)) {
            for (std::size_t step = 0; step < steps_.count; ++step) {
                DLOG_TRY(api::check_cancelled(source_));
                keep_best(node, group, step);
            }
        }
        return matrix;
    }

    Result<Matrix> run(const Binary& node) {
        DLOG_ASSERT(node.operands.size() == 2, node.operands.size());
        for (const std::size_t side : {0U, 1U}) {
            const auto* const number = std::get_if<Number>(&node.operands[side].node);
            if (number == nullptr || number->is_vector) continue;
            DLOG_TRY_ASSIGN(Matrix matrix, evaluate(node.operands[1 - side]));
            for (auto& [labels, points] : matrix) {
                std::ranges::transform(points, points.begin(), [&](std::optional<double> point) {
                    if (!point) return point;
                    return side == 0 ? combine(node, number->value, *point, *point)
                                     : combine(node, *point, number->value, *point);
                });
            }
            return matrix;
        }
        DLOG_TRY_ASSIGN(Matrix left, evaluate(node.operands[0]));
        DLOG_TRY_ASSIGN(Matrix right, evaluate(node.operands[1]));
        if (is_set_operator(node.sign))
            return set_operation(node, std::move(left), std::move(right));
        return match_one_to_one(node, std::move(left), std::move(right));
    }

    const Steps& steps_;
    api::Source& source_;
    std::size_t series_bytes_ = 0;
};

}  // namespace

Result<void> check_length(Duration length) {
    if (length <= kLengthMax) return {};
    return unexpected(api::over_limit("the query time range exceeds the limit (query length: " +
                                      std::to_string(length.ms() / 3'600'000) +
                                      "h, limit: 30d1h)"));
}

Result<Matrix> evaluate(const Expression& expression, const Steps& steps, api::Source& source) {
    DLOG_ASSERT(steps.count > 0 && steps.step.ns > 0, steps.count, steps.step.ns);
    return Evaluator(steps, source).evaluate(expression);
}

}  // namespace dlog::logql
