/// PostgreSQL functions and operators that DuckDB lacks or defines differently. Each overload is an
/// entry in a `Builtin` table. They have prefixed names in DuckDB's catalog, which `postgres_sql`
/// substitutes in user statements, so the engine's internal SQL keeps DuckDB's semantics.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "builtins/times.h"
#include "duck/duckdb.h"
#include "duck/errors.h"
#include "duck/plan_expressions.h"
#include "duck/types/time_zones.h"

namespace dlog::builtins {
class Regexp;
}

namespace dlog::duck {

/// The arguments of a function call for one row, cast to the types in the signature.
class Call {
  public:
    Call(duckdb::DataChunk& input, duckdb::ExpressionState& state, duckdb::LogicalType result);
    void move_to(std::size_t row) { row_ = row; }

    [[nodiscard]] std::size_t size() const { return cells_.size(); }
    [[nodiscard]] duckdb::ClientContext& context() const { return state_.GetContext(); }
    [[nodiscard]] const duckdb::LogicalType& type(std::size_t i) const {
        return input_.data[i].GetType();
    }
    [[nodiscard]] const duckdb::LogicalType& result_type() const { return result_; }

    /// Also returns true for an omitted argument.
    [[nodiscard]] bool is_null(std::size_t i) const;
    [[nodiscard]] duckdb::Value value(std::size_t i) const { return input_.GetValue(i, row_); }
    [[nodiscard]] std::string_view text(std::size_t i) const;
    [[nodiscard]] std::int64_t integer(std::size_t i) const { return at<std::int64_t>(i); }
    [[nodiscard]] double real(std::size_t i) const { return at<double>(i); }
    [[nodiscard]] builtins::Interval interval(std::size_t i) const;
    /// These accessors return `otherwise`, or nullopt, if the argument is NULL or omitted.
    [[nodiscard]] std::string_view text_or(std::size_t i, std::string_view otherwise) const {
        return is_null(i) ? otherwise : text(i);
    }
    [[nodiscard]] bool truth_or(std::size_t i, bool otherwise) const {
        return is_null(i) ? otherwise : at<bool>(i);
    }
    [[nodiscard]] std::optional<std::int64_t> optional_integer(std::size_t i) const {
        return is_null(i) ? std::nullopt : std::optional(integer(i));
    }
    /// Returns an argument of any type in PostgreSQL's text output format.
    [[nodiscard]] std::optional<std::string> printed(std::size_t i) const;
    /// Returns the elements of a `text[]` argument.
    [[nodiscard]] std::vector<std::optional<std::string>> texts(std::size_t i) const;
    /// Reads any date or time type, `timestamptz` in the session time zone. Infinity gives nullopt.
    [[nodiscard]] std::optional<builtins::Moment> moment(std::size_t i);
    /// Compiles the pattern. The last one is cached, since most rows use the same pattern.
    [[nodiscard]] const builtins::Regexp& regexp(std::string_view pattern, std::string_view flags);

    [[nodiscard]] ZoneLookup& zones();

    /// Runs the variadic function, with the elements of the last argument as its last arguments.
    [[nodiscard]] duckdb::Value run_variadic();

    /// Builds the result of a function that returns `time`, `timestamp` or `timestamptz`.
    [[nodiscard]] duckdb::Value time(std::int64_t micros) const;
    /// Builds the result of a function that returns a list.
    [[nodiscard]] duckdb::Value list(duckdb::vector<duckdb::Value> elements) const;

  private:
    template <class T>
    [[nodiscard]] const T& at(std::size_t i) const {
        return duckdb::UnifiedVectorFormat::GetData<T>(cells_[i])[cells_[i].sel->get_index(row_)];
    }

    duckdb::DataChunk& input_;
    duckdb::ExpressionState& state_;
    duckdb::LogicalType result_;
    std::vector<duckdb::UnifiedVectorFormat> cells_;
    std::optional<ZoneLookup> zones_;
    std::size_t row_ = 0;
};

struct Builtin {
    enum Trait : std::uint8_t {
        kTakesNull = 1,  ///< otherwise a NULL argument gives a NULL result
        kVolatile = 2,
        kStable = 4,     ///< the result is constant only within a statement
        kSet = 8,        ///< returns its rows as a list
        kOverload = 16,  ///< overloads DuckDB's function; no optional parameters
    };

    std::string_view name;
    /// PostgreSQL type names, as in "jsonb text[] bool? -> jsonb". `?` marks an optional parameter
    /// and `...` a variadic one. `int` is any integer, `numeric` any number, and `element` the
    /// common element type of the `array` parameters. The result `jsonb{}` is a list of (`key`,
    /// `value`) pairs. Among equally good overloads, the first wins. If none matches, DuckDB's
    /// function of the same name is used.
    std::string_view signature;
    duckdb::Value (*run)(Call& call);
    int traits = 0;
    /// Returns the name of a DuckDB function that should handle the call instead, or null. It may
    /// modify the arguments. An empty name replaces the call with its first argument.
    const char* (*delegate)(BoundArguments& arguments) = nullptr;
    /// A vectorized alternative to `run`, for when a `Value` per row would dominate the cost.
    void (*run_chunk)(duckdb::DataChunk&, duckdb::ExpressionState&, duckdb::Vector&) = nullptr;
};

using enum Builtin::Trait;

/// Ends the name of the entry for a call with the keyword VARIADIC.
inline constexpr std::string_view kVariadicSuffix = "_variadic";

std::span<const Builtin> json_builtins();
std::span<const Builtin> text_builtins();
std::span<const Builtin> time_builtins();
std::span<const Builtin> calendar_builtins();
std::span<const Builtin> modifier_builtins();
std::span<const Builtin> array_builtins();
std::span<const Builtin> number_builtins();

/// Returns the first entry with this name that is not a `kOverload`, or null.
const Builtin* find_builtin(std::string_view name);

/// Sets up `function` to run `builtin` with these arguments.
duckdb::unique_ptr<duckdb::FunctionData> bind_builtin(duckdb::ClientContext& context,
                                                      const Builtin& builtin,
                                                      duckdb::ScalarFunction& function,
                                                      BoundArguments& arguments);
/// Returns the value of a string literal, or of a parameter bound as text. Otherwise returns null.
const std::string* literal_in(const duckdb::Expression& expression);
/// Returns whether the expression's type must be inferred from its context.
bool is_untyped(const duckdb::Expression& expression);

/// Registers all `Builtin` tables, `builtin_operators.h` and the JSONB type. Needs a transaction.
void add_builtins(duckdb::ClientContext& context);

/// Converts a string to a function result. nullopt becomes NULL.
inline duckdb::Value text_value(std::optional<std::string_view> text) {
    return text ? duckdb::Value(std::string(*text)) : duckdb::Value();
}
template <class Text>
duckdb::Value text_value(contract::Result<Text> text) {
    return duckdb::Value(std::string(value_or_raise(std::move(text))));
}

inline duckdb::Value interval_value(const contract::Result<builtins::Interval>& result) {
    const builtins::Interval interval = value_or_raise(result);
    return duckdb::Value::INTERVAL(interval.months, interval.days, interval.micros);
}

inline duckdb::Value count_value(std::size_t count) {
    return duckdb::Value::INTEGER(static_cast<std::int32_t>(count));
}

}  // namespace dlog::duck
