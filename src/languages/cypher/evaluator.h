/// Computes expressions. It is the one place that says what they mean: SQL calls it for each row,
/// and so does the interpreter.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "cypher/error.h"
#include "cypher/temporal.h"
#include "cypher/tree.h"
#include "cypher/value.h"

namespace dlog::cypher {

/// The time, the time zones, the random numbers and the parameters that a query sees. The default
/// has no time zones and no regular expressions, and its time stands still.
struct Environment {
    std::int64_t now_seconds = 0;  ///< since 1970-01-01, in UTC
    std::int64_t now_nanos = 0;    ///< of that second
    const Zones* zones = nullptr;
    /// Returns numbers from 0 to 1, but never 1.
    std::function<double()> random = {};
    /// Null if `bind` has put values in place of all parameters.
    const Map* parameters = nullptr;
    /// Whether all of `text` matches a regular expression; nothing if `pattern` is none.
    std::function<std::optional<bool>(std::string_view text, std::string_view pattern)> matches =
        {};
    /// Called every now and then. An exception of it ends the query.
    std::function<void()> look = {};
    /// The memory that texts may take: those of the rows that one clause makes, of the values in
    /// one expression, and of all changes.
    std::size_t text_bytes_most = std::size_t{1} << 30;
};

/// The variables that an expression sees. Inner ones hide outer ones of the same name.
struct Scope {
    std::span<const std::string> names = {};
    std::span<const Value> values = {};
    const Scope* outer = nullptr;

    [[nodiscard]] const Value* find(std::string_view name) const;
};

/// Finds the patterns that stand within expressions.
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
    /// Elements of lists that one expression may make.
    static constexpr std::size_t kElementsMost = 5'000'000;
    /// Limits of a value's `extent`. A list that holds another one twice costs little to make, but
    /// whoever compares or writes it walks through all of it.
    static constexpr std::size_t kValuesMost = 50'000'000;
    static constexpr std::size_t kDepthMost = 400;

    explicit Evaluator(const Environment& environment, Subqueries* subqueries = nullptr)
        : environment_(environment), subqueries_(subqueries) {}

    [[nodiscard]] Result<Value> evaluate(const Expression& expression, const Scope& scope);
    /// Whether a condition is true. Null counts as false; other values but booleans are errors.
    [[nodiscard]] Result<bool> holds(const Expression& condition, const Scope& scope);
    [[nodiscard]] const Environment& environment() const { return environment_; }
    /// Adds the texts of values that are kept to `bytes`, and fails if there are too many.
    [[nodiscard]] Result<void> count_text(std::span<const Value> values, std::size_t& bytes) const;
    /// To be called at each step of what may take long.
    void look() {
        if (++looks_ % kStepsPerLook == 0 && environment_.look) environment_.look();
    }

  private:
    static constexpr std::uint32_t kStepsPerLook = 1024;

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
    std::size_t text_bytes_ = 0;  ///< in the lists and maps of the expression
    std::uint32_t looks_ = 0;
    int depth_ = 0;
};

}  // namespace dlog::cypher
