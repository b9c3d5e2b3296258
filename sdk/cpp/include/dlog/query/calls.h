/// Calls the functions passed to query steps, and checks their results. Internal to <dlog/query.h>.
#pragma once

#include <concepts>
#include <cstddef>
#include <optional>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "dlog/query/column.h"
#include "dlog/query/functions.h"
#include "dlog/query/rows.h"
#include "dlog/query/select.h"

namespace dlog::sdk {

// These are also reached if a function's body does not compile. The compiler reports calls to them
// only if there is no other error, so the user sees the original mistake.
[[gnu::error("dlog: a function in this query returns nothing")]] void refuse_nothing();
[[gnu::error("dlog: a function in this query must take an argument for each part of the row")]]
void refuse_arguments();

/// Evaluates a step's argument (a function, a field pointer or an expression) on a row.
template <class Function, class... Parts>
[[nodiscard]] auto call_with(const Function& function, const std::tuple<Parts...>& parts) {
    return [&]<std::size_t... each>(std::index_sequence<each...>) {
        if constexpr (Given<Function>) {
            return resolve(function, std::get<each>(parts)...);
        } else if constexpr (!std::invocable<const Function&, const Parts&...>) {
            refuse_arguments();
            return Nothing();
        } else if constexpr (std::is_void_v<
                                 std::invoke_result_t<const Function&, const Parts&...>>) {
            refuse_nothing();
            return Nothing();
        } else {
            return function(std::get<each>(parts)...);
        }
    }(std::index_sequence_for<Parts...>());
}

template <class Row, class Function>
[[nodiscard]] auto call_on(const Function& function, const Select& select) {
    return call_with(function, parts_of(row_of<Row>(select.columns())));
}

[[nodiscard]] inline std::string condition_of(Nothing /*made*/) {
    return "";
}
/// Returns the SQL of a boolean expression. Any other type does not compile.
template <class T>
[[nodiscard]] std::string condition_of(const T& condition) {
    static_assert(
        !kIsTotal<T>,
        "dlog: aggregate functions are not allowed in a condition; filter after group_by and map");
    constexpr bool kIsCondition = kIsColumn<T> || kIsTotal<T>;
    static_assert(kIsCondition, "dlog: a condition was expected here, such as u.age > 25");
    if constexpr (kIsCondition) {
        static_assert(kFamilyOf<typename T::Value> == Family::kBool,
                      "dlog: a condition was expected here, such as u.age > 25");
        return condition.sql;
    } else {
        return "";
    }
}

template <class T>
void add_key(const T& key, std::vector<OrderKey>& keys) {
    constexpr bool kIsKey = kIsColumn<T> || kIsTotal<T>;
    static_assert(kIsKey || std::same_as<T, Nothing>,
                  "dlog: order_by takes columns, such as u.age");
    if constexpr (kIsKey) keys.push_back({.sql = key.sql});
}
template <class T>
void add_key(const Descending<T>& key, std::vector<OrderKey>& keys) {
    keys.push_back({.sql = key.term.sql, .is_descending = true});
}
template <class... Terms>
void add_key(const std::tuple<Terms...>& all, std::vector<OrderKey>& keys) {
    std::apply([&keys](const auto&... each) { (add_key(each, keys), ...); }, all);
}

template <class T>
[[nodiscard]] std::tuple<query::Total<T>> as_totals(const query::Column<T>& key) {
    return {{key.sql}};
}
template <class... Terms>
[[nodiscard]] auto as_totals(const std::tuple<Terms...>& keys) {
    return std::apply([](const auto&... each) { return std::tuple_cat(as_totals(each)...); }, keys);
}

/// Whether a field of type `To` can hold every value of a column of type `From`.
template <class From, class To>
inline constexpr bool kFitsField =
    std::same_as<From, To> || std::same_as<std::optional<From>, To> ||
    (std::integral<From> && std::integral<To> && !std::same_as<From, bool> &&
     !std::same_as<To, bool> && std::is_signed_v<From> == std::is_signed_v<To> &&
     sizeof(From) <= sizeof(To));

template <class Types, class Struct>
constexpr bool fits_struct() {
    if constexpr (std::tuple_size_v<Types> != std::tuple_size_v<FieldTypes<Struct>>) {
        return false;
    } else {
        return for_fields<Struct>([](auto... each) {
            return (kFitsField<std::tuple_element_t<each, Types>, FieldType<Struct, each>> && ...);
        });
    }
}

}  // namespace dlog::sdk
