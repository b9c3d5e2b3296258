/// The syntax tree of a PromQL expression.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "telemetry/promql/matcher.h"

namespace dlog::promql {

/// Maximum distance of a query time from 1970, so that adding durations cannot overflow.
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
    kKeepBelow,  ///< `</` trims the observations of a histogram above a value
    kKeepAbove,  ///< `>/`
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
[[nodiscard]] constexpr bool is_trim(Operator op) {
    return op == Operator::kKeepBelow || op == Operator::kKeepAbove;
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

/// The time window that a selector or subquery reads.
struct Window {
    enum class At : std::uint8_t { kEachStep, kTime, kStart, kEnd };
    /// The modifiers `anchored` and `smoothed` also use samples just outside a range.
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

/// The "many" side of a many-to-one or one-to-many vector match.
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
    /// Byte offset of the expression in the query text.
    std::size_t position = 0;
    /// Like `position`, but includes enclosing parentheses.
    std::size_t outer_position = 0;
    std::size_t depth = 1;
    std::vector<Expr> operands = {};

    double number = 0;
    /// A string literal's value, a function or aggregation name, or an operator's source text.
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

/// A parse or type error, with its byte position in the query.
struct SyntaxError {
    std::size_t position = 0;
    std::string message;
};

}  // namespace dlog::promql
