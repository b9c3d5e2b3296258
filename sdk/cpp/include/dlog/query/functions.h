/// SQL functions on column expressions. Part of <dlog/query.h>.
#pragma once

#include <concepts>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>

#include "dlog/query/column.h"
#include "dlog/query/operators.h"

namespace dlog::sdk {

/// An SQL function that returns NULL only if an argument is NULL.
template <class Value>
struct Call {
    std::string_view name;

    template <class... Terms>
    [[nodiscard]] auto operator()(const Terms&... terms) const {
        std::string arguments;
        ((arguments += (arguments.empty() ? "" : ", ") + terms.sql), ...);
        return result<Carried<Value, Terms...>, Terms...>(std::string(name) + "(" + arguments +
                                                          ")");
    }
};

/// An SQL function whose arguments must all be strings.
template <class Value>
struct TextCall {
    std::string_view name;

    template <class... Terms>
    [[nodiscard]] auto operator()(const Terms&... terms) const {
        static_assert(((kFamilyOf<typename Terms::Value> == Family::kText) && ...),
                      "dlog: this function takes string arguments");
        return Call<Value>{name}(terms...);
    }
};

enum class Aggregate : std::uint8_t { kSum, kLeast, kGreatest, kMean, kCount, kCountDistinct };

template <Aggregate kind>
struct Gather {
    template <class T>
    [[nodiscard]] auto operator()(const T& term) const {
        using Value = PresentType<typename T::Value>;
        constexpr bool kIsNumber = kFamilyOf<Value> == Family::kNumber;
        static_assert(!kIsTotal<T>, "dlog: an aggregate or a grouping key cannot be aggregated");
        static_assert(kIsNumber || (kind != Aggregate::kSum && kind != Aggregate::kMean),
                      "dlog: sum and avg take a numeric argument");
        if constexpr (kind == Aggregate::kCount) {
            return query::Total<std::int64_t>{"count(" + term.sql + ")"};
        } else if constexpr (kind == Aggregate::kCountDistinct) {
            return query::Total<std::int64_t>{"count(DISTINCT " + term.sql + ")"};
        } else if constexpr (kind == Aggregate::kMean) {
            return query::Total<std::optional<double>>{"avg(" + term.sql + ")"};
        } else if constexpr (kind != Aggregate::kSum) {
            const std::string name = kind == Aggregate::kLeast ? "min(" : "max(";
            return query::Total<std::optional<Value>>{name + term.sql + ")"};
        } else if constexpr (std::integral<Value>) {
            return query::Total<std::int64_t>{"CAST(coalesce(sum(" + term.sql + "), 0) AS BIGINT)"};
        } else {
            using Sum = std::conditional_t<std::floating_point<Value>, double, Value>;
            return query::Total<Sum>{"coalesce(sum(" + term.sql + "), 0)"};
        }
    }
};

template <class Value>
struct NamedCall {
    std::string name;

    template <class... Terms>
    [[nodiscard]] auto operator()(const Terms&... terms) const {
        return result<Value, Terms...>(Call<Value>{name}(terms...).sql);
    }
};

struct IsNull {
    template <class T>
    [[nodiscard]] auto operator()(const T& term) const {
        return result<bool, T>("(" + term.sql + " IS NULL)");
    }
};

struct ValueOr {
    template <class T, class Other>
    [[nodiscard]] auto operator()(const T& term, const Other& other) const {
        check_comparable<T, Other>();
        using Value = PresentType<typename T::Value>;
        using Kept =
            std::conditional_t<kIsOptional<typename Other::Value>, std::optional<Value>, Value>;
        return result<Kept, T, Other>("coalesce(" + term.sql + ", " + other.sql + ")");
    }
};

template <class Value>
struct IsIn {
    std::string values;

    template <class T>
    [[nodiscard]] auto operator()(const T& term) const {
        check_comparable<T, query::Constant<Value>>();
        // An empty IN list is not valid SQL.
        return result<Carried<bool, T>, T>(values.empty()
                                               ? "(" + term.sql + " IS NULL AND FALSE)"
                                               : "(" + term.sql + " IN (" + values + "))");
    }
};

struct MakeRow {
    template <class... Terms>
    [[nodiscard]] auto operator()(const Terms&... terms) const {
        return std::tuple<Terms...>(terms...);
    }
};

template <class Term>
struct Descending {
    Term term;
};
template <class Term>
inline constexpr bool kIsPart<Descending<Term>> = true;
struct MakeDescending {
    template <class T>
    [[nodiscard]] auto operator()(const T& term) const {
        return Descending<T>{term};
    }
};

/// Returns the function name, quoted unless it is a plain identifier, to prevent SQL injection.
[[nodiscard]] std::string function_name(std::string_view name);

}  // namespace dlog::sdk

namespace dlog::query {

/// Combines several columns into a tuple: `map([](auto u) { return row(u.name, u.age + 1); })`.
template <class... Terms>
[[nodiscard]] auto row(const Terms&... terms) {
    return sdk::combine(sdk::MakeRow(), terms...);
}

/// Wraps a key of `order_by` to sort in descending order.
template <sdk::Given T>
[[nodiscard]] auto descending(const T& term) {
    return sdk::combine(sdk::MakeDescending(), term);
}

// Returns the sum, or 0 if there are no values. Integers sum to `std::int64_t`. All aggregate
// functions ignore NULL, and are valid only in `Query::aggregate` and `Groups::map`.

template <sdk::Given T>
[[nodiscard]] auto sum(const T& term) {
    return sdk::combine(sdk::Gather<sdk::Aggregate::kSum>(), term);
}
/// Returns the minimum as a `std::optional`, which is empty if there are no values.
template <sdk::Given T>
[[nodiscard]] auto min(const T& term) {
    return sdk::combine(sdk::Gather<sdk::Aggregate::kLeast>(), term);
}
/// Returns the maximum as a `std::optional`, which is empty if there are no values.
template <sdk::Given T>
[[nodiscard]] auto max(const T& term) {
    return sdk::combine(sdk::Gather<sdk::Aggregate::kGreatest>(), term);
}
/// Returns the mean as a `std::optional<double>`, which is empty if there are no values.
template <sdk::Given T>
[[nodiscard]] auto avg(const T& term) {
    return sdk::combine(sdk::Gather<sdk::Aggregate::kMean>(), term);
}
/// Counts the rows: count(*).
[[nodiscard]] inline Total<std::int64_t> count() {
    return {"count(*)"};
}
/// Counts the rows in which `term` is not NULL.
template <sdk::Given T>
[[nodiscard]] auto count(const T& term) {
    return sdk::combine(sdk::Gather<sdk::Aggregate::kCount>(), term);
}
/// Counts the distinct values other than NULL.
template <sdk::Given T>
[[nodiscard]] auto count_distinct(const T& term) {
    return sdk::combine(sdk::Gather<sdk::Aggregate::kCountDistinct>(), term);
}

// SQL's IS NULL. The result is never NULL.

template <sdk::Given T>
[[nodiscard]] auto is_null(const T& term) {
    return sdk::combine(sdk::IsNull(), term);
}
/// SQL's coalesce: returns `other` where `term` is NULL.
template <sdk::Given T, class Other>
[[nodiscard]] auto value_or(const T& term, const Other& other) {
    return sdk::combine(sdk::ValueOr(), term, other);
}

/// SQL's IN with a list of constants: `is_in(u.name, {"ann", "bob"})`.
template <sdk::Given T, class Value>
[[nodiscard]] auto is_in(const T& term, std::initializer_list<Value> values) {
    std::string list;
    for (const Value& value : values) list += (list.empty() ? "" : ", ") + sdk::constant(value).sql;
    return sdk::combine(sdk::IsIn<Value>{list}, term);
}

// Converts to lowercase. All string functions return NULL if an argument is NULL.

template <sdk::Given T>
[[nodiscard]] auto lower(const T& text) {
    return sdk::combine(sdk::TextCall<std::string>{"lower"}, text);
}
/// Converts to uppercase.
template <sdk::Given T>
[[nodiscard]] auto upper(const T& text) {
    return sdk::combine(sdk::TextCall<std::string>{"upper"}, text);
}
/// Counts characters, not bytes.
template <sdk::Given T>
[[nodiscard]] auto length(const T& text) {
    return sdk::combine(sdk::TextCall<std::int64_t>{"length"}, text);
}
/// Tests for a prefix. The match is case-sensitive and has no wildcards.
template <sdk::Given T, class Part>
[[nodiscard]] auto starts_with(const T& text, const Part& part) {
    return sdk::combine(sdk::TextCall<bool>{"starts_with"}, text, part);
}
/// Tests for a suffix, like `starts_with`.
template <sdk::Given T, class Part>
[[nodiscard]] auto ends_with(const T& text, const Part& part) {
    return sdk::combine(sdk::TextCall<bool>{"ends_with"}, text, part);
}
/// Tests for a substring, like `starts_with`.
template <sdk::Given T, class Part>
[[nodiscard]] auto contains(const T& text, const Part& part) {
    return sdk::combine(sdk::TextCall<bool>{"contains"}, text, part);
}

/// Calls any other SQL function: `call<std::string>("reverse", u.name)`. `Value` is the result
/// type, which the compiler cannot check.
template <class Value, class... Terms>
[[nodiscard]] auto call(std::string_view function, const Terms&... terms) {
    return sdk::combine(sdk::NamedCall<Value>{sdk::function_name(function)}, terms...);
}

}  // namespace dlog::query
