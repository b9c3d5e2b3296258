/// Typed column expressions: SQL fragments whose types the compiler knows. Part of <dlog/query.h>.
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "dlog/query/fields.h"
#include "dlog/time.h"

namespace dlog::query {

/// A DECIMAL value as a string of digits, so that no precision is lost.
struct Decimal {
    std::string text;

    /// Converts to `double`, which may lose precision.
    [[nodiscard]] double value() const;
    friend bool operator==(const Decimal&, const Decimal&) = default;
};

/// An expression with one value per row.
template <class T>
struct Column {
    using Value = T;
    std::string sql;
};

/// An expression with one value per group: a grouping key or an aggregate such as `sum`.
template <class T>
struct Total {
    using Value = T;
    std::string sql;
};

/// A literal value supplied by the program.
template <class T>
struct Constant {
    using Value = T;
    std::string sql;
};

/// An expression not yet bound to a row: `column(&User::age) > 25`. `find` binds it to the row's
/// parts.
template <class Find>
struct Later {
    Find find;
};

}  // namespace dlog::query

namespace dlog::sdk {

template <class T>
inline constexpr bool kIsOptional = false;
template <class T>
inline constexpr bool kIsOptional<std::optional<T>> = true;
template <class T>
struct Present {
    using Type = T;
};
template <class T>
struct Present<std::optional<T>> {
    using Type = T;
};
/// `T` with `std::optional` removed.
template <class T>
using PresentType = typename Present<T>::Type;
template <class T>
using OptionalType = std::optional<PresentType<T>>;

/// Groups column types into families. Only values of the same family can be compared.
enum class Family : std::uint8_t { kOther, kBool, kNumber, kText, kTime, kList };

template <class T>
inline constexpr Family kFamilyOf = std::same_as<T, bool>                      ? Family::kBool
                                    : std::is_arithmetic_v<T>                  ? Family::kNumber
                                    : std::same_as<T, query::Decimal>          ? Family::kNumber
                                    : std::convertible_to<T, std::string_view> ? Family::kText
                                    : std::convertible_to<T, TimePoint>        ? Family::kTime
                                                                               : Family::kOther;
template <class T>
inline constexpr Family kFamilyOf<std::optional<T>> = kFamilyOf<T>;
template <class T>
inline constexpr Family kFamilyOf<std::vector<T>> = Family::kList;

/// Whether `T` is a specialization of the template `Of`.
template <class T, template <class> class Of>
inline constexpr bool kIsMadeOf = false;
template <class T, template <class> class Of>
inline constexpr bool kIsMadeOf<Of<T>, Of> = true;

template <class T>
inline constexpr bool kIsColumn = kIsMadeOf<T, query::Column>;
template <class T>
inline constexpr bool kIsTotal = kIsMadeOf<T, query::Total>;
template <class T>
inline constexpr bool kIsConstant = kIsMadeOf<T, query::Constant>;
template <class T>
inline constexpr bool kIsLater = kIsMadeOf<T, query::Later>;

/// Whether `T` is a column expression, so that operators on it generate SQL.
template <class T>
concept Term = kIsColumn<T> || kIsTotal<T> || kIsConstant<T> || kIsLater<T>;
/// The arguments that functions such as `sum` take: terms, and pointers to the fields of a plain
/// struct.
template <class T>
concept Given = Term<T> || std::is_member_object_pointer_v<T>;

// Returns the value as a safely quoted SQL literal.
[[nodiscard]] std::string literal(bool value);
[[nodiscard]] std::string literal(std::int64_t value);
[[nodiscard]] std::string literal(std::uint64_t value);
[[nodiscard]] std::string literal(double value);
[[nodiscard]] std::string literal(std::string_view value);
[[nodiscard]] std::string literal(TimePoint value);
[[nodiscard]] std::string literal(const query::Decimal& value);

template <class T>
[[nodiscard]] auto constant(const T& value) {
    using Value = std::decay_t<T>;
    static_assert(kFamilyOf<Value> != Family::kOther && kFamilyOf<Value> != Family::kList &&
                      !kIsOptional<Value>,
                  "dlog: a constant must be a number, a bool, a string or a time");
    if constexpr (std::same_as<Value, bool> || std::same_as<Value, query::Decimal>) {
        return query::Constant<Value>{literal(value)};
    } else if constexpr (std::signed_integral<Value>) {
        return query::Constant<Value>{literal(static_cast<std::int64_t>(value))};
    } else if constexpr (std::unsigned_integral<Value>) {
        return query::Constant<Value>{literal(static_cast<std::uint64_t>(value))};
    } else if constexpr (std::floating_point<Value>) {
        return query::Constant<Value>{literal(static_cast<double>(value))};
    } else if constexpr (kFamilyOf<Value> == Family::kTime) {
        return query::Constant<TimePoint>{literal(TimePoint(value))};
    } else if constexpr (kFamilyOf<Value> == Family::kText && !kIsOptional<Value>) {
        return query::Constant<std::string>{literal(std::string_view(value))};
    } else {
        return query::Constant<int>();
    }
}

/// The columns of a plain struct: `u[&User::age]`. `may_miss` marks the nullable side of an outer
/// join.
template <class Struct, bool may_miss = false>
struct Columns {
    std::vector<std::string> sql;
    /// An SQL expression that is NULL in rows where an outer join found no match for this struct.
    std::string presence = {};

    template <class Field, class Owner>
    [[nodiscard]] auto operator[](Field Owner::* member) const {
        static_assert(std::same_as<Owner, Struct>, "dlog: this field belongs to another struct");
        using Value = std::conditional_t<may_miss, OptionalType<Field>, Field>;
        if constexpr (std::same_as<Owner, Struct>) {
            return query::Column<Value>{sql[field_index<Struct>(member)]};
        } else {
            return query::Column<Value>();
        }
    }
};

template <class Part, class Struct>
inline constexpr bool kIsRowOf =
    std::same_as<Part, Struct> || std::same_as<Part, Columns<Struct, false>> ||
    std::same_as<Part, Columns<Struct, true>>;

/// Finds a field's column in a row, which has one part for each joined struct.
template <class Field, class Struct, class Part, class... Parts>
[[nodiscard]] auto find_column(Field Struct::* member, const Part& part, const Parts&... others) {
    if constexpr (std::same_as<Part, Struct>) {
        return part.*member;
    } else if constexpr (kIsRowOf<Part, Struct>) {
        return part[member];
    } else if constexpr (sizeof...(Parts) > 0) {
        return find_column(member, others...);
    } else {
        static_assert(kIsRowOf<Part, Struct>, "dlog: the row does not contain this field's struct");
        return query::Column<Field>();
    }
}

/// Resolves an expression against a row, which has one part for each joined struct.
template <class T, class... Parts>
[[nodiscard]] auto resolve(const T& term, const Parts&... parts) {
    if constexpr (kIsLater<T>) {
        return term.find(parts...);
    } else if constexpr (std::is_member_object_pointer_v<T>) {
        return find_column(term, parts...);
    } else {
        return term;
    }
}

/// A placeholder for the result of an invalid function. It suppresses follow-up compiler errors.
struct Nothing {};

/// Whether `T` holds a struct's columns, which `row` accepts unchanged.
template <class T>
inline constexpr bool kIsPart = false;
template <class Struct, bool may_miss>
inline constexpr bool kIsPart<Columns<Struct, may_miss>> = true;
template <template <template <class> class> class Struct, template <class> class Of>
inline constexpr bool kIsPart<Struct<Of>> = true;

template <class T>
[[nodiscard]] auto as_term(const T& value) {
    if constexpr (Given<T> || kIsPart<T>) {
        return value;
    } else {
        return constant(value);
    }
}

/// Calls `make` with the terms. If a term is not yet bound to a row, the call is deferred.
template <class Make, class... Terms>
[[nodiscard]] auto combine(Make make, const Terms&... terms) {
    if constexpr ((kIsLater<Terms> || ...) || (std::is_member_object_pointer_v<Terms> || ...)) {
        return query::Later{[make, ... waiting = as_term(terms)](const auto&... parts) {
            return make(resolve(waiting, parts...)...);
        }};
    } else {
        return make(as_term(terms)...);
    }
}

/// `T`, or `std::optional<T>` if one of the terms can be NULL.
template <class T, class... Terms>
using Carried = std::conditional_t<(kIsOptional<typename Terms::Value> || ...), OptionalType<T>, T>;

/// The result of a function of these terms: a `Total` if one of them is a `Total`, else a `Column`.
template <class T, class... Terms>
[[nodiscard]] auto result(std::string sql) {
    static_assert(!((kIsTotal<Terms> || ...) && (kIsColumn<Terms> || ...)),
                  "dlog: a per-row column is mixed with an aggregate: wrap it in sum, min, max, "
                  "avg or count");
    if constexpr ((kIsTotal<Terms> || ...)) {
        return query::Total<T>{std::move(sql)};
    } else {
        return query::Column<T>{std::move(sql)};
    }
}

}  // namespace dlog::sdk
