/// Operators on column expressions. They generate SQL, and follow its rules for NULL: the result is
/// a `std::optional` if an operand is. Operands of incompatible types do not compile. `+` also
/// concatenates strings. Part of <dlog/query.h>.
#pragma once

#include <concepts>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>

#include "dlog/query/column.h"

namespace dlog::sdk {

template <class A, class B>
constexpr void check_comparable() {
    constexpr Family kA = kFamilyOf<typename A::Value>;
    constexpr Family kB = kFamilyOf<typename B::Value>;
    constexpr bool kHasText = kA == Family::kText || kB == Family::kText;
    constexpr bool kHasNumber = kA == Family::kNumber || kB == Family::kNumber;
    static_assert(kA == kB || !kHasText || !kHasNumber,
                  "dlog: cannot compare a string with a number");
    static_assert(kA == kB || (kHasText && kHasNumber),
                  "dlog: cannot compare values of different types");
}

struct Compare {
    std::string_view sign;

    template <class A, class B>
    [[nodiscard]] auto operator()(const A& a, const B& b) const {
        check_comparable<A, B>();
        return result<Carried<bool, A, B>, A, B>("(" + a.sql + std::string(sign) + b.sql + ")");
    }
};

struct Logic {
    std::string_view word;

    template <class A, class B>
    [[nodiscard]] auto operator()(const A& a, const B& b) const {
        static_assert(kFamilyOf<typename A::Value> == Family::kBool &&
                          kFamilyOf<typename B::Value> == Family::kBool,
                      "dlog: && and || take conditions, such as u.age > 25");
        return result<Carried<bool, A, B>, A, B>("(" + a.sql + std::string(word) + b.sql + ")");
    }
};

struct Negate {
    template <class A>
    [[nodiscard]] auto operator()(const A& a) const {
        static_assert(kFamilyOf<typename A::Value> == Family::kBool,
                      "dlog: ! negates a condition, such as u.age > 25");
        return result<typename A::Value, A>("(NOT " + a.sql + ")");
    }
};

template <class A, class B>
constexpr auto sum_type() {
    using X = PresentType<A>;
    using Y = PresentType<B>;
    if constexpr (std::is_arithmetic_v<X> && std::is_arithmetic_v<Y>) {
        return std::type_identity<decltype(X() + Y())>();
    } else if constexpr (std::floating_point<X> || std::floating_point<Y>) {
        return std::type_identity<double>();
    } else {
        return std::type_identity<X>();
    }
}
template <class A, class B>
using SumType = typename decltype(sum_type<A, B>())::type;

struct Calculate {
    char sign;

    template <class A, class B>
    [[nodiscard]] auto operator()(const A& a, const B& b) const {
        static_assert(kFamilyOf<typename A::Value> == Family::kNumber &&
                          kFamilyOf<typename B::Value> == Family::kNumber,
                      "dlog: arithmetic operators take numbers");
        using Value = SumType<typename A::Value, typename B::Value>;
        return result<Carried<Value, A, B>, A, B>("(" + a.sql + " " + sign + " " + b.sql + ")");
    }
};

struct Add {
    template <class A, class B>
    [[nodiscard]] auto operator()(const A& a, const B& b) const {
        if constexpr (kFamilyOf<typename A::Value> == Family::kText &&
                      kFamilyOf<typename B::Value> == Family::kText) {
            return result<Carried<std::string, A, B>, A, B>("(" + a.sql + " || " + b.sql + ")");
        } else {
            return Calculate{'+'}(a, b);
        }
    }
};

/// Integer division truncates, as in C++. Division by zero returns NULL.
struct Divide {
    bool wants_rest;

    template <class A, class B>
    [[nodiscard]] auto operator()(const A& a, const B& b) const {
        using Value = SumType<typename A::Value, typename B::Value>;
        using Quotient = std::conditional_t<std::is_arithmetic_v<Value>, Value, double>;
        using Safe = std::conditional_t<kIsConstant<B>, Quotient, std::optional<Quotient>>;
        static_assert(kFamilyOf<typename A::Value> == Family::kNumber &&
                          kFamilyOf<typename B::Value> == Family::kNumber,
                      "dlog: arithmetic operators take numbers");
        const std::string sign = wants_rest ? " % " : std::integral<Value> ? " // " : " / ";
        return result<Carried<Safe, A, B>, A, B>("(" + a.sql + sign + b.sql + ")");
    }
};

}  // namespace dlog::sdk

namespace dlog::query {

/// Refers to a field of a plain struct without a lambda: `column(&User::age) > 25`.
template <class Field, class Struct>
[[nodiscard]] auto column(Field Struct::* member) {
    return Later{[member](const auto&... parts) { return sdk::find_column(member, parts...); }};
}

template <class A, class B>
concept WithTerm = sdk::Term<A> || sdk::Term<B>;

template <class A, class B>
    requires WithTerm<A, B>
[[nodiscard]] auto operator==(const A& a, const B& b) {
    return sdk::combine(sdk::Compare{" = "}, a, b);
}
template <class A, class B>
    requires WithTerm<A, B>
[[nodiscard]] auto operator!=(const A& a, const B& b) {
    return sdk::combine(sdk::Compare{" <> "}, a, b);
}
template <class A, class B>
    requires WithTerm<A, B>
[[nodiscard]] auto operator<(const A& a, const B& b) {
    return sdk::combine(sdk::Compare{" < "}, a, b);
}
template <class A, class B>
    requires WithTerm<A, B>
[[nodiscard]] auto operator>(const A& a, const B& b) {
    return sdk::combine(sdk::Compare{" > "}, a, b);
}
template <class A, class B>
    requires WithTerm<A, B>
[[nodiscard]] auto operator<=(const A& a, const B& b) {
    return sdk::combine(sdk::Compare{" <= "}, a, b);
}
template <class A, class B>
    requires WithTerm<A, B>
[[nodiscard]] auto operator>=(const A& a, const B& b) {
    return sdk::combine(sdk::Compare{" >= "}, a, b);
}
template <class A, class B>
    requires WithTerm<A, B>
[[nodiscard]] auto operator&&(const A& a, const B& b) {
    return sdk::combine(sdk::Logic{" AND "}, a, b);
}
template <class A, class B>
    requires WithTerm<A, B>
[[nodiscard]] auto operator||(const A& a, const B& b) {
    return sdk::combine(sdk::Logic{" OR "}, a, b);
}
template <sdk::Term A>
[[nodiscard]] auto operator!(const A& a) {
    return sdk::combine(sdk::Negate(), a);
}
template <class A, class B>
    requires WithTerm<A, B>
[[nodiscard]] auto operator+(const A& a, const B& b) {
    return sdk::combine(sdk::Add(), a, b);
}
template <class A, class B>
    requires WithTerm<A, B>
[[nodiscard]] auto operator-(const A& a, const B& b) {
    return sdk::combine(sdk::Calculate{'-'}, a, b);
}
template <class A, class B>
    requires WithTerm<A, B>
[[nodiscard]] auto operator*(const A& a, const B& b) {
    return sdk::combine(sdk::Calculate{'*'}, a, b);
}
/// Integer division truncates, as in C++. Division by zero returns NULL, so the results of `/` and
/// `%` are `std::optional` unless the divisor is a constant.
template <class A, class B>
    requires WithTerm<A, B>
[[nodiscard]] auto operator/(const A& a, const B& b) {
    return sdk::combine(sdk::Divide{.wants_rest = false}, a, b);
}
template <class A, class B>
    requires WithTerm<A, B>
[[nodiscard]] auto operator%(const A& a, const B& b) {
    return sdk::combine(sdk::Divide{.wants_rest = true}, a, b);
}

}  // namespace dlog::query
