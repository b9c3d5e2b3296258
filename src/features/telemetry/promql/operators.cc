// Binary operators, and how they match the series of two vectors.
// https://prometheus.io/docs/prometheus/latest/querying/operators/
#include <algorithm>
#include <cmath>
#include <iterator>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "telemetry/promql/native.h"
#include "telemetry/promql/operations.h"

namespace dlog::promql {
namespace {

/// A comparison without `bool` is a filter: it yields `kept` or nothing.
double combine(const Expr& expr, double left, double right, double kept) {
    if (!is_comparison(expr.op)) return arithmetic(expr.op, left, right);
    if (expr.returns_bool) return holds(expr.op, left, right) ? 1 : 0;
    return holds(expr.op, left, right) ? kept : kAbsent;
}

bool keeps_name(const Expr& expr) {
    return (is_comparison(expr.op) && !expr.returns_bool) || is_trim(expr.op);
}

/// Combines each value of `row` with the scalar of its step.
Result<void> combine_with_scalar(const Operation& operation, Row& row, bool is_scalar_right) {
    const Expr& expr = operation.expr;
    const std::vector<double>& scalar = operation.scalar(is_scalar_right ? 1 : 0);
    DLOG_TRY(operation.context.work(scalar.size()));
    for (std::size_t step = 0; step < scalar.size(); ++step) {
        double& value = row.values[step];
        if (is_absent(value)) continue;
        if (is_histogram(value) || is_trim(expr.op)) {
            Value left = row.at(step);
            Value right = scalar[step];
            if (!is_scalar_right) std::swap(left, right);
            DLOG_TRY(operation.context.work(kHistogramWork));
            DLOG_TRY(operation.context.set(
                row, step, combine_histograms(operation.context, expr, left, right)));
            continue;
        }
        value = is_scalar_right ? combine(expr, value, scalar[step], value)
                                : combine(expr, scalar[step], value, value);
    }
    return {};
}

Result<Rows> with_scalar(const Operation& operation) {
    const Expr& expr = operation.expr;
    const bool is_scalar_right = expr.operands[1].type == Type::kScalar;
    Rows rows = std::move(operation.operands[is_scalar_right ? 0 : 1]);
    for (Row& row : rows) DLOG_TRY(combine_with_scalar(operation, row, is_scalar_right));
    if (!keeps_name(expr)) DLOG_TRY(drop_names(rows));
    return rows;
}

void mark_steps(const Row& row, std::vector<bool>& has_value) {
    has_value.resize(row.values.size());
    for (std::size_t step = 0; step < row.values.size(); ++step) {
        if (!is_absent(row.values[step])) has_value[step] = true;
    }
}

/// Keeps the values of `rows` that have a match in `others` at the same step, or the values without
/// a match if `wants_match` is false.
Result<void> keep_matched(const Operation& operation, Rows& rows, const Rows& others,
                          bool wants_match) {
    const Grouping& grouping = operation.expr.grouping;
    std::unordered_map<std::string, std::vector<bool>> matches;
    for (const Row& other : others) {
        DLOG_TRY(operation.context.work(operation.grid.count));
        mark_steps(other, matches[group_labels(other.labels, grouping).key()]);
    }
    for (Row& row : rows) {
        DLOG_TRY(operation.context.work(operation.grid.count));
        const auto found = matches.find(group_labels(row.labels, grouping).key());
        for (std::size_t step = 0; step < row.values.size(); ++step) {
            const bool has_match = found != matches.end() && found->second[step];
            if (has_match != wants_match) row.values[step] = kAbsent;
        }
    }
    return {};
}

Result<Rows> set_operator(const Operation& operation) {
    Rows& left = operation.operands[0];
    Rows& right = operation.operands[1];
    if (operation.expr.op == Operator::kOr) {
        DLOG_TRY(keep_matched(operation, right, left, false));
        std::ranges::move(right, std::back_inserter(left));
        DLOG_TRY(merge_same_labels(left));
    } else {
        DLOG_TRY(keep_matched(operation, left, right, operation.expr.op == Operator::kAnd));
    }
    return std::move(left);
}

/// Matches each series of the "many" side with at most one series of the "one" side. Without
/// `group_left` or `group_right`, the left side is the "many" side. Matches can change from step to
/// step, and two series with the same matching labels are an error only at steps where both have
/// values.
class VectorMatch {
  public:
    explicit VectorMatch(const Operation& operation)
        : context_(operation.context),
          expr_(operation.expr),
          step_count_(operation.grid.count),
          is_many_right_(expr_.many == ManySide::kRight),
          many_(operation.operands[is_many_right_ ? 1 : 0]),
          ones_(operation.operands[is_many_right_ ? 0 : 1]),
          results_(context_, step_count_),
          has_many_(step_count_) {}

    Result<Rows> run() && {
        for (const Row& row : many_) mark_steps(row, has_many_);
        for (const Row& row : ones_) DLOG_TRY(add_one(row));
        for (const Row& row : many_) {
            DLOG_TRY(context_.work(step_count_));
            const auto group = groups_.find(group_labels(row.labels, expr_.grouping).key());
            if (group != groups_.end()) DLOG_TRY(match(row, group->second));
        }
        return std::move(results_).finish();
    }

  private:
    /// The series of the "one" side that have the same matching labels.
    struct Group {
        /// For each step, the series that has a value, or null.
        std::vector<const Row*> rows;
        std::vector<bool> is_matched;
    };

    Result<void> add_one(const Row& row) {
        DLOG_TRY(context_.work(step_count_));
        const Labels labels = group_labels(row.labels, expr_.grouping);
        Group& group = groups_[labels.key()];
        if (group.rows.empty()) {
            DLOG_TRY(context_.hold(step_count_ * sizeof(void*)));
            group = {std::vector<const Row*>(step_count_), std::vector<bool>(step_count_)};
        }
        for (std::size_t step = 0; step < step_count_; ++step) {
            if (is_absent(row.values[step]) || !has_many_[step]) continue;
            if (group.rows[step] != nullptr) return ambiguous(labels, row, *group.rows[step]);
            group.rows[step] = &row;
        }
        return {};
    }

    [[nodiscard]] std::unexpected<contract::Error> ambiguous(const Labels& group, const Row& one,
                                                             const Row& other) const {
        const std::string first = one.labels.text();
        const std::string second = other.labels.text();
        return execution_error(
            "found duplicate series for the match group " + group.text() + " on the " +
            (is_many_right_ ? "left" : "right") + " hand-side of the operation: [" +
            std::min(first, second) + ", " + std::max(first, second) +
            "];many-to-many matching not allowed: matching labels must be unique on one side");
    }

    [[nodiscard]] Labels result_labels(const Row& many, const Row& one) const {
        Labels labels = keeps_name(expr_) ? many.labels : many.labels.without_name();
        if (expr_.many == ManySide::kNone) {
            const Grouping& grouping = expr_.grouping;
            return grouping.keeps ? labels.only(grouping.labels) : labels.without(grouping.labels);
        }
        std::vector<Label> all = labels.all();
        for (const std::string& name : expr_.included) all.push_back({name, one.labels.get(name)});
        return Labels(all);
    }

    Result<void> match(const Row& many, Group& group) {
        const Row* one = nullptr;
        std::size_t result = 0;
        for (std::size_t step = 0; step < step_count_; ++step) {
            if (is_absent(many.values[step]) || group.rows[step] == nullptr) continue;
            if (group.rows[step] != one) {
                one = group.rows[step];
                DLOG_TRY(context_.work(expr_.included.size()));
                DLOG_TRY_ASSIGN(result, results_.find(result_labels(many, *one)));
                if (result == is_made_.size()) is_made_.emplace_back(step_count_);
            }
            DLOG_TRY(claim(group, result, step));
            const Value left = (is_many_right_ ? *one : many).at(step);
            const Value right = (is_many_right_ ? many : *one).at(step);
            const bool is_native = left.histogram || right.histogram || is_trim(expr_.op);
            if (is_native) DLOG_TRY(context_.work(kHistogramWork));
            Value value = is_native ? combine_histograms(context_, expr_, left, right)
                                    : combine(expr_, left.number, right.number, left.number);
            if (!value.exists()) continue;
            if (!is_absent(results_.values(result)[step])) return same_labels_error();
            DLOG_TRY(context_.set(results_.row(result), step, std::move(value)));
        }
        return {};
    }

    /// A second match is an error even if a comparison drops it.
    Result<void> claim(Group& group, std::size_t result, std::size_t step) {
        const bool is_one_to_one = expr_.many == ManySide::kNone;
        std::vector<bool>& is_taken = is_one_to_one ? group.is_matched : is_made_[result];
        if (!is_taken[step]) {
            is_taken[step] = true;
            return {};
        }
        return execution_error(
            std::string("multiple matches for labels: ") +
            (is_one_to_one ? "many-to-one matching must be explicit (group_left/group_right)"
                           : "grouping labels must ensure unique matches"));
    }

    Context& context_;
    const Expr& expr_;
    const std::size_t step_count_;
    const bool is_many_right_;
    const Rows& many_;
    const Rows& ones_;
    RowSet results_;
    std::vector<bool> has_many_;
    std::unordered_map<std::string, Group> groups_;
    std::vector<std::vector<bool>> is_made_;  ///< by result and step
};

}  // namespace

bool holds(Operator op, double left, double right) {
    switch (op) {
        case Operator::kEqual:
            return left == right;
        case Operator::kNotEqual:
            return left != right;
        case Operator::kLess:
            return left < right;
        case Operator::kLessOrEqual:
            return left <= right;
        case Operator::kGreater:
            return left > right;
        case Operator::kGreaterOrEqual:
            return left >= right;
        default:
            DLOG_UNREACHABLE();
    }
}

double arithmetic(Operator op, double left, double right) {
    switch (op) {
        case Operator::kAdd:
            return left + right;
        case Operator::kSubtract:
            return left - right;
        case Operator::kMultiply:
            return left * right;
        case Operator::kDivide:
            return left / right;
        case Operator::kModulo:
            return std::fmod(left, right);
        case Operator::kPower:
            return std::pow(left, right);
        case Operator::kAtan2:
            return std::atan2(left, right);
        default:
            DLOG_UNREACHABLE();
    }
}

Result<Rows> apply_operator(const Operation& operation) {
    const std::vector<Expr>& operands = operation.expr.operands;
    DLOG_ASSERT(operands.size() == 2, operands.size());
    if (operands[0].type == Type::kScalar || operands[1].type == Type::kScalar)
        return with_scalar(operation);
    if (is_set_operator(operation.expr.op)) return set_operator(operation);
    return VectorMatch(operation).run();
}

}  // namespace dlog::promql
