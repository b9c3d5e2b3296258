/// The nodes of a tree whose operands are scalars, strings and instant vectors. Each function gets
/// the values of the node's operands, which are empty for strings, and may change them.
#pragma once

#include <cstddef>
#include <vector>

#include "promql/rows.h"
#include "promql/tree.h"

namespace dlog::promql {

struct Operation {
    Context& context;
    const Expr& expr;
    const Grid& grid;
    std::vector<Rows>& operands;

    /// The values of an operand that is a scalar.
    [[nodiscard]] const std::vector<double>& scalar(std::size_t operand) const {
        return operands[operand].front().values;
    }
};

/// For the operators from + to atan2.
[[nodiscard]] double arithmetic(Operator op, double left, double right);

[[nodiscard]] Result<Rows> apply_operator(const Operation& operation);
[[nodiscard]] Result<Rows> aggregate(const Operation& operation);
/// All functions that take no range vector.
[[nodiscard]] Result<Rows> call_function(const Operation& operation);

// These are parts of `call_function`.
[[nodiscard]] Result<Rows> histogram_quantile(const Operation& operation);
[[nodiscard]] Result<Rows> histogram_fraction(const Operation& operation);
[[nodiscard]] Result<Rows> label_replace(const Operation& operation);
[[nodiscard]] Result<Rows> label_join(const Operation& operation);
/// It also serves `absent_over_time`.
[[nodiscard]] Result<Rows> absent(const Operation& operation);

}  // namespace dlog::promql
