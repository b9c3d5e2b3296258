/// PostgreSQL's functions and operators that DuckDB lacks, or has with another meaning. Each is a
/// line of a table. In DuckDB's catalog they have names of their own, which `postgres_sql` puts
/// into a user's statements, so the SQL that the engine writes itself keeps DuckDB's meanings.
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
#include "types/time_zones.h"

namespace dlog::builtins {
class Regexp;
}

namespace dlog::duck {

using BoundArguments = duckdb::vector<duckdb::unique_ptr<duckdb::Expression>>;

/// The arguments of a function in one row. Each has the type that the signature names.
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

    /// True for an argument that was left out, too.
    [[nodiscard]] bool is_null(std::size_t i) const;
    [[nodiscard]] duckdb::Value value(std::size_t i) const { return input_.GetValue(i, row_); }
    [[nodiscard]] std::string_view text(std::size_t i) const;
    [[nodiscard]] std::int64_t integer(std::size_t i) const { return at<std::int64_t>(i); }
    [[nodiscard]] double real(std::size_t i) const { return at<double>(i); }
    [[nodiscard]] builtins::Interval interval(std::size_t i) const;
    /// These four return `otherwise`, or nothing, if `is_null`.
    [[nodiscard]] std::string_view text_or(std::size_t i, std::string_view otherwise) const {
        return is_null(i) ? otherwise : text(i);
    }
    [[nodiscard]] bool truth_or(std::size_t i, bool otherwise) const {
        return is_null(i) ? otherwise : at<bool>(i);
    }
    [[nodiscard]] std::optional<std::int64_t> optional_integer(std::size_t i) const {
        return is_null(i) ? std::nullopt : std::optional(integer(i));
    }
    /// The value as PostgreSQL prints it, whatever its type is.
    [[nodiscard]] std::optional<std::string> printed(std::size_t i) const;
    /// The elements of a `text[]`.
    [[nodiscard]] std::vector<std::optional<std::string>> texts(std::size_t i) const;
    /// Any date or time; a `timestamptz` in the session's zone. Nothing for an infinity.
    [[nodiscard]] std::optional<builtins::Moment> moment(std::size_t i);
    /// The last pattern is kept, since rows ask for the same one.
    [[nodiscard]] const builtins::Regexp& regexp(std::string_view pattern, std::string_view flags);

    [[nodiscard]] ZoneLookup& zones();

    /// The result of a function that returns a `time`, a `timestamp` or a `timestamptz`.
    [[nodiscard]] duckdb::Value time(std::int64_t micros) const;
    /// The result of a function that returns a list.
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
        kTakesNull = 1,  ///< without it, a NULL argument makes the result NULL
        kVolatile = 2,
        kStable = 4,     ///< the result stays the same within a statement only
        kSet = 8,        ///< returns its rows as a list
        kOverload = 16,  ///< joins DuckDB's function of this name; its parameters are all required
    };

    std::string_view name;
    /// PostgreSQL's types, as in "jsonb text[] bool? -> jsonb". A parameter with `?` may be left
    /// out, and one with `...` stands for any number. `int` is any integer, `numeric` any number,
    /// and `element` is what all parameters of the type `array` hold. The result `jsonb{}` is a
    /// list of a `key` and a `value`. Of the lines that fit a call equally well, the first is
    /// taken. If none fits, DuckDB's function of that name is.
    std::string_view signature;
    duckdb::Value (*run)(Call& call);
    int traits = 0;
    /// Returns the name of DuckDB's function if that is to take the call, else null. It may change
    /// the arguments for it. An empty name replaces the call by its first argument.
    const char* (*delegate)(BoundArguments& arguments) = nullptr;
    /// Replaces `run` where a `Value` for each row would cost much more than the function.
    void (*run_chunk)(duckdb::DataChunk&, duckdb::ExpressionState&, duckdb::Vector&) = nullptr;
};

using enum Builtin::Trait;

std::span<const Builtin> json_builtins();
std::span<const Builtin> text_builtins();
std::span<const Builtin> time_builtins();
std::span<const Builtin> calendar_builtins();
std::span<const Builtin> modifier_builtins();
std::span<const Builtin> array_builtins();
std::span<const Builtin> number_builtins();

/// Returns the first line with this name that is no `kOverload`, or null.
const Builtin* find_builtin(std::string_view name);
/// The name in DuckDB's catalog, and the way back. Other names come back as they are.
std::string builtin_name(std::string_view name);
std::string_view plain_name(std::string_view name);

/// Makes `function` one that runs this line, for these arguments.
duckdb::unique_ptr<duckdb::FunctionData> bind_builtin(duckdb::ClientContext& context,
                                                      const Builtin& builtin,
                                                      duckdb::ScalarFunction& function,
                                                      BoundArguments& arguments);
/// Binds a call of a scalar function in the system's catalog. Throws if none fits.
duckdb::unique_ptr<duckdb::Expression> bind_function(duckdb::ClientContext& context,
                                                     const std::string& name,
                                                     BoundArguments arguments);
/// The text of a literal in quotes, or of a parameter that was taken for a text; else null.
const std::string* literal_in(const duckdb::Expression& expression);
/// Whether only what stands around the expression can give it a type.
bool is_untyped(const duckdb::Expression& expression);

/// Adds the tables, the operators of `builtin_operators.h` and the type JSONB.
void add_builtins(duckdb::DatabaseInstance& database);

/// A text as a function's result. Nothing is NULL.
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
