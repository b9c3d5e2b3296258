/// An expression of PromQL as a tree.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "promql/matcher.h"

namespace dlog::promql {

/// No time in a query is further from 1970. So sums of a time and durations do not overflow.
inline constexpr std::int64_t kTimeMsMax = std::int64_t{1} << 60;

enum class Type : std::uint8_t { kScalar, kVector, kMatrix, kString };

enum class Operator : std::uint8_t {
    kAdd,
    kSubtract,
    kMultiply,
    kDivide,
    kModulo,
    kPower,
    kAtan2,
    kEqual,
    kNotEqual,
    kLess,
    kLessOrEqual,
    kGreater,
    kGreaterOrEqual,
    kAnd,
    kOr,
    kUnless,
};

[[nodiscard]] constexpr bool is_comparison(Operator op) {
    return op >= Operator::kEqual && op <= Operator::kGreaterOrEqual;
}
[[nodiscard]] constexpr bool is_set_operator(Operator op) {
    return op >= Operator::kAnd;
}

/// A duration, which may be computed: `5m`, `max_of(step() * 4, 1m)`.
struct DurationExpr {
    enum class Kind : std::uint8_t { kNumber, kStep, kRange, kNegation, kBinary, kMin, kMax };

    Kind kind = Kind::kNumber;
    Operator op = Operator::kAdd;
    std::size_t position = 0;
    double seconds = 0;
    std::vector<DurationExpr> operands = {};
};

/// The times that a selector or subquery looks at.
struct Window {
    enum class At : std::uint8_t { kEachStep, kTime, kStart, kEnd };
    /// `anchored` and `smoothed`, which also use the samples beside a range.
    enum class Edges : std::uint8_t { kPlain, kAnchored, kSmoothed };

    std::optional<DurationExpr> range = {};
    std::optional<DurationExpr> step = {};  ///< of a subquery
    std::optional<DurationExpr> offset = {};
    At at = At::kEachStep;
    Edges edges = Edges::kPlain;
    std::int64_t at_ms = 0;
};

/// `by` and `on` keep these labels; `without` and `ignoring` keep the others.
struct Grouping {
    bool keeps = false;
    std::vector<std::string> labels = {};  ///< sorted
};

/// The side of an operator that may have several series for one of the other side.
enum class ManySide : std::uint8_t { kNone, kLeft, kRight };

struct Expr {
    enum class Kind : std::uint8_t {
        kNumber,
        kString,
        kSelector,  ///< a range vector if its window has a range
        kSubquery,
        kNegation,
        kPlus,
        kBinary,
        kAggregation,  ///< its last operand is the vector
        kCall,
    };

    Kind kind = Kind::kNumber;
    Type type = Type::kScalar;
    /// Its first byte in the text.
    std::size_t position = 0;
    /// Like `position`, but with the parentheses around it.
    std::size_t outer_position = 0;
    std::size_t depth = 1;
    std::vector<Expr> operands = {};

    double number = 0;
    /// The string, the name of the function or aggregation, or the operator as it is written.
    std::string text = {};
    Matchers matchers = {};
    Window window = {};
    Grouping grouping = {};

    Operator op = Operator::kAdd;
    std::size_t operator_position = 0;
    bool returns_bool = false;
    ManySide many = ManySide::kNone;
    /// The labels in `group_left(…)` or `group_right(…)`.
    std::vector<std::string> included = {};
};

/// Why a text is no expression.
struct SyntaxError {
    std::size_t position = 0;
    std::string message;
};

}  // namespace dlog::promql
