/// Evaluates tree nodes whose operands are scalars, strings or instant vectors. Each function
/// receives the operands' values (empty for strings) and may modify them.
#pragma once

#include <cstddef>
#include <vector>

#include "telemetry/promql/rows.h"
#include "telemetry/promql/tree.h"

namespace dlog::promql {

struct Operation {
    Context& context;
    const Expr& expr;
    const Grid& grid;
    std::vector<Rows>& operands;

    /// Returns the per-step values of a scalar operand.
    [[nodiscard]] const std::vector<double>& scalar(std::size_t operand) const {
        return operands[operand].front().values;
    }
};

/// Applies a comparison operator.
[[nodiscard]] bool holds(Operator op, double left, double right);
/// Applies an arithmetic operator: + - * / % ^ or atan2.
[[nodiscard]] double arithmetic(Operator op, double left, double right);

[[nodiscard]] Result<Rows> apply_operator(const Operation& operation);
[[nodiscard]] Result<Rows> aggregate(const Operation& operation);
/// Evaluates any function that does not take a range vector.
[[nodiscard]] Result<Rows> call_function(const Operation& operation);

// `call_function` dispatches to the following functions.
[[nodiscard]] Result<Rows> histogram_quantile(const Operation& operation);
[[nodiscard]] Result<Rows> histogram_fraction(const Operation& operation);
[[nodiscard]] Result<Rows> label_replace(const Operation& operation);
[[nodiscard]] Result<Rows> label_join(const Operation& operation);
/// Also implements `absent_over_time`.
[[nodiscard]] Result<Rows> absent(const Operation& operation);

}  // namespace dlog::promql
