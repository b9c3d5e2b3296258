/// Reflection over the fields of a plain struct, so that users need not list them. Internal to
/// <dlog/query.h>.
#pragma once

#include <array>
#include <cstddef>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

namespace dlog::sdk {

/// Converts to any type. Used to count the fields of an aggregate.
struct AnyValue {
    template <class T>
    operator T() const;  // NOLINT(google-explicit-constructor): made to convert
};

template <class Struct, std::size_t... each>
constexpr bool takes_values(std::index_sequence<each...> /*values*/) {
    return requires { Struct{((void)each, AnyValue{})...}; };
}

inline constexpr std::size_t kFieldsMax = 26;

template <class Struct, std::size_t known = 0>
constexpr std::size_t count_fields() {
    if constexpr (known <= kFieldsMax &&
                  takes_values<Struct>(std::make_index_sequence<known + 1>{})) {
        return count_fields<Struct, known + 1>();
    } else {
        return known;
    }
}

/// References to the fields of an object, as a tuple.
template <class Struct>
constexpr auto tie_fields(Struct& object) {
    constexpr std::size_t kCount = count_fields<std::remove_const_t<Struct>>();
    static_assert(kCount > 0 && kCount <= kFieldsMax,
                  "dlog: a row is a struct of 1 to 26 fields, without constructors and bases");
// Structured bindings cannot be variadic before C++26.
// clang-format off
#define DLOG_TIE(count, ...)             \
    if constexpr (kCount == (count)) {   \
        auto& [__VA_ARGS__] = object;    \
        return std::tie(__VA_ARGS__);    \
    } else
    DLOG_TIE(1, a)
    DLOG_TIE(2, a, b)
    DLOG_TIE(3, a, b, c)
    DLOG_TIE(4, a, b, c, d)
    DLOG_TIE(5, a, b, c, d, e)
    DLOG_TIE(6, a, b, c, d, e, f)
    DLOG_TIE(7, a, b, c, d, e, f, g)
    DLOG_TIE(8, a, b, c, d, e, f, g, h)
    DLOG_TIE(9, a, b, c, d, e, f, g, h, i)
    DLOG_TIE(10, a, b, c, d, e, f, g, h, i, j)
    DLOG_TIE(11, a, b, c, d, e, f, g, h, i, j, k)
    DLOG_TIE(12, a, b, c, d, e, f, g, h, i, j, k, l)
    DLOG_TIE(13, a, b, c, d, e, f, g, h, i, j, k, l, m)
    DLOG_TIE(14, a, b, c, d, e, f, g, h, i, j, k, l, m, n)
    DLOG_TIE(15, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o)
    DLOG_TIE(16, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p)
    DLOG_TIE(17, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q)
    DLOG_TIE(18, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r)
    DLOG_TIE(19, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s)
    DLOG_TIE(20, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t)
    DLOG_TIE(21, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u)
    DLOG_TIE(22, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v)
    DLOG_TIE(23, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v, w)
    DLOG_TIE(24, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v, w, x)
    DLOG_TIE(25, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v, w, x, y)
    DLOG_TIE(26, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v, w, x, y, z)
    return std::tuple<>();
#undef DLOG_TIE
    // clang-format on
}

/// Storage for an object that is never constructed. Only the addresses of its fields are used.
template <class Struct>
union Unmade {
    char none;
    Struct object;
    constexpr Unmade() : none() {}
    constexpr ~Unmade() {}
};
template <class Struct>
inline Unmade<Struct> unmade;

/// Returns the name of the field that a pointer into `unmade` points to. The compiler puts it at
/// the end of this function's signature: `... value.age]` (Clang), `...::User::age); ...]` (GCC).
template <auto field>
constexpr std::string_view field_name() {
    std::string_view name = __PRETTY_FUNCTION__;
#ifdef __clang__
    name = name.substr(0, name.rfind(']'));
    return name.substr(name.rfind('.') + 1);
#else
    name = name.substr(0, name.rfind(')'));
    return name.substr(name.rfind("::") + 2);
#endif
}

template <class Struct, std::size_t... each>
constexpr auto field_names_of(std::index_sequence<each...> /*fields*/) {
    return std::array<std::string_view, sizeof...(each)>{
        field_name<&std::get<each>(tie_fields(unmade<Struct>.object))>()...};
}
template <class Struct>
inline constexpr auto kFieldNames =
    field_names_of<Struct>(std::make_index_sequence<count_fields<Struct>()>{});

/// Returns the index of a field in its struct.
template <class Struct, class Field>
std::size_t field_index(Field Struct::* member) {
    const void* const wanted = &(unmade<Struct>.object.*member);
    return std::apply(
        [wanted](const auto&... fields) {
            std::size_t index = 0;
            (void)((static_cast<const void*>(&fields) == wanted || (++index, false)) || ...);
            return index;
        },
        tie_fields(unmade<Struct>.object));
}

}  // namespace dlog::sdk
