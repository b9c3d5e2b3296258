/// Evaluates expressions. This is the only definition of their semantics: both the generated SQL
/// and the interpreter call it for each row.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "graphs/cypher/error.h"
#include "graphs/cypher/temporal.h"
#include "graphs/cypher/tree.h"
#include "graphs/cypher/value.h"

namespace dlog::cypher {

/// A query's clock, time zones, random numbers and parameters. The default has no time zones, no
/// regular expressions and a fixed time.
struct Environment {
    std::int64_t now_seconds = 0;  ///< since 1970-01-01, in UTC
    std::int64_t now_nanos = 0;    ///< within that second
    const Zones* zones = nullptr;
    /// Returns a number in [0, 1).
    std::function<double()> random = {};
    /// Null if `bind` has replaced all parameters with their values.
    const Map* parameters = nullptr;
    /// Whether all of `text` matches the regular expression. Returns nullopt if `pattern` is
    /// invalid.
    std::function<std::optional<bool>(std::string_view text, std::string_view pattern)> matches =
        {};
    /// Called periodically during execution. It may throw to cancel the query.
    std::function<void()> look = {};
    /// Memory limit for strings. It applies separately to one clause's output rows, one
    /// expression's values, and all writes.
    std::size_t text_bytes_max = std::size_t{1} << 30;
};

/// The variables in scope for an expression. Inner variables shadow outer ones.
struct Scope {
    std::span<const std::string> names = {};
    std::span<const Value> values = {};
    const Scope* outer = nullptr;

    [[nodiscard]] const Value* find(std::string_view name) const;
};

/// Runs the patterns and subqueries that are nested in expressions.
class Subqueries {
  public:
    virtual ~Subqueries() = default;
    [[nodiscard]] virtual Result<bool> has_rows(const Query& query, const Scope& scope) = 0;
    /// Computes `value` for each match. The query consists of one MATCH.
    [[nodiscard]] virtual Result<List> list_matches(const Query& query, const Expression& value,
                                                    const Scope& scope) = 0;
};

class Evaluator {
  public:
    /// Maximum number of list elements that one expression may create.
    static constexpr std::size_t kElementsMax = 5'000'000;
    /// Limits on a value's `extent`. A list that contains another list twice is cheap to build, but
    /// comparing or serializing it traverses both copies.
    static constexpr std::size_t kValuesMax = 50'000'000;
    static constexpr std::size_t kDepthMax = 400;

    explicit Evaluator(const Environment& environment, Subqueries* subqueries = nullptr)
        : environment_(environment), subqueries_(subqueries) {}

    [[nodiscard]] Result<Value> evaluate(const Expression& expression, const Scope& scope);
    /// Whether a condition is true. Null counts as false, and any other non-boolean is an error.
    [[nodiscard]] Result<bool> holds(const Expression& condition, const Scope& scope);
    [[nodiscard]] const Environment& environment() const { return environment_; }
    /// Adds the string sizes of `values` to `bytes`. Fails if the total exceeds `text_bytes_max`.
    [[nodiscard]] Result<void> count_text(std::span<const Value> values, std::size_t& bytes) const;
    /// Checks periodically for cancellation. Call it at each step of a long-running loop.
    void look() {
        if (++looks_ % kStepsPerCheck == 0 && environment_.look) environment_.look();
    }

  private:
    static constexpr std::uint32_t kStepsPerCheck = 1024;

    Result<Value> compute(const Expression& expression, const Scope& scope);
    Result<Value> compute_form(const Expression& expression, const Scope& scope);
    Result<Value> compute_parts(const Expression& expression, const Scope& scope);
    Result<Value> compute_operator(const Expression& expression, const Scope& scope);
    Result<Value> compute_logic(const Expression& expression, const Scope& scope);
    Result<Value> compute_call(const Expression& expression, const Scope& scope);
    Result<Value> compute_case(const Expression& expression, const Scope& scope);
    Result<Value> compute_slice(const Expression& expression, const Scope& scope);
    Result<Value> compute_comprehension(const Expression& expression, const Scope& scope);
    Result<Value> compute_quantifier(const Expression& expression, const Scope& scope);
    Result<Value> compute_reduce(const Expression& expression, const Scope& scope);
    Result<void> spend(std::size_t elements, const Expression& expression);

    const Environment& environment_;
    Subqueries* subqueries_;
    std::size_t made_ = 0;
    std::size_t text_bytes_ = 0;  ///< string bytes in the expression's lists and maps
    std::uint32_t looks_ = 0;
    int depth_ = 0;
};

}  // namespace dlog::cypher
