/// Converts rows between column expressions and values. A row is a column, the columns of a struct,
/// or a tuple of these. Part of <dlog/query.h>.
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

#include "dlog/query/column.h"
#include "dlog/query/fields.h"
#include "dlog/query/select.h"

namespace dlog::query {

/// Instantiates a struct template with plain values instead of columns: `User<Plain>`.
template <class T>
using Plain = T;
/// Like `Plain`, with every field optional. Used for the right side of `left_join`.
template <class T>
using Maybe = sdk::OptionalType<T>;
template <class T>
using MaybeColumn = Column<sdk::OptionalType<T>>;

}  // namespace dlog::query

namespace dlog::sdk {

/// Describes a field's type, for the check against its column.
template <class T>
constexpr Field field_of(std::string_view name) {
    using Value = PresentType<T>;
    constexpr Family kFamily = kFamilyOf<Value>;
    if constexpr (kFamily == Family::kList) {
        Field field = field_of<typename Value::value_type>(name);
        field.is_list = true;
        return field;
    } else {
        static_assert(kFamily != Family::kOther && !std::is_pointer_v<Value> &&
                          !std::same_as<Value, std::string_view>,
                      "dlog: this field's type is not a supported column type");
        const FieldKind kind = kFamily == Family::kBool              ? FieldKind::kBool
                               : kFamily == Family::kText            ? FieldKind::kText
                               : kFamily == Family::kTime            ? FieldKind::kTime
                               : std::same_as<Value, query::Decimal> ? FieldKind::kDecimal
                               : std::floating_point<Value>          ? FieldKind::kFloat
                               : std::is_signed_v<Value>             ? FieldKind::kSigned
                                                                     : FieldKind::kUnsigned;
        return {.name = name, .kind = kind, .bytes = std::min<std::size_t>(sizeof(Value), 8)};
    }
}

template <class Struct>
using FieldTypes = decltype(tie_fields(std::declval<Struct&>()));
template <class Struct, std::size_t index>
using FieldType = std::remove_reference_t<std::tuple_element_t<index, FieldTypes<Struct>>>;

/// Calls `make` with the index of each field of the struct, as compile-time constants.
template <class Struct, class Make>
constexpr decltype(auto) for_fields(Make make) {
    return [&]<std::size_t... each>(std::index_sequence<each...>) -> decltype(auto) {
        return make(std::integral_constant<std::size_t, each>()...);
    }(std::make_index_sequence<std::tuple_size_v<FieldTypes<Struct>>>());
}

/// Converts one part of a row. `make` consumes its columns and advances `column`, `add` appends
/// them to a list, and `read` reads their values. `Types` is the tuple of column types.
template <class Part>
struct Shape;

template <class T>
struct Shape<query::Column<T>> {
    using Value = T;
    using Missing = query::Column<OptionalType<T>>;
    using Types = std::tuple<T>;

    static query::Column<T> make(const std::string*& column) { return {*column++}; }
    static void add(const query::Column<T>& part, std::vector<std::string>& columns) {
        columns.push_back(part.sql);
    }
    static T read(RowReader& reader) { return reader.read<T>(); }
};

template <class Struct>
struct Shape<Columns<Struct, false>> {
    using Value = Struct;
    using Missing = Columns<Struct, true>;
    using Types = decltype(for_fields<Struct>(
        [](auto... each) { return std::tuple<FieldType<Struct, each>...>(); }));

    static Columns<Struct, false> make(const std::string*& column) {
        const std::string* const first = column;
        column += std::tuple_size_v<Types>;
        return {.sql = std::vector<std::string>(first, column)};
    }
    static void add(const Columns<Struct, false>& part, std::vector<std::string>& columns) {
        columns.insert(columns.end(), part.sql.begin(), part.sql.end());
    }
    static Struct read(RowReader& reader) {
        return for_fields<Struct>(
            [&reader](auto... each) { return Struct{reader.read<FieldType<Struct, each>>()...}; });
    }
};

/// The nullable side of an outer join. An extra first column is NULL if the struct is absent.
template <class Struct>
struct Shape<Columns<Struct, true>> {
    using Present = Shape<Columns<Struct, false>>;
    using Value = std::optional<Struct>;
    using Missing = Columns<Struct, true>;
    using Types = decltype(std::tuple_cat(std::tuple<std::optional<bool>>(),
                                          std::declval<typename Present::Types>()));

    static Columns<Struct, true> make(const std::string*& column) {
        std::string presence = *column++;
        return {.sql = Present::make(column).sql, .presence = std::move(presence)};
    }
    static void add(const Columns<Struct, true>& part, std::vector<std::string>& columns) {
        columns.push_back(part.presence);
        columns.insert(columns.end(), part.sql.begin(), part.sql.end());
    }
    static Value read(RowReader& reader) {
        if (reader.read<std::optional<bool>>()) return Present::read(reader);
        reader.skip_values(std::tuple_size_v<typename Present::Types>);
        return std::nullopt;
    }
};

/// A struct whose fields are columns themselves.
template <template <template <class> class> class Struct, template <class> class Of>
struct Shape<Struct<Of>> {
    using Part = Struct<Of>;
    using Value = std::conditional_t<std::same_as<Of<int>, query::Column<int>>,
                                     Struct<query::Plain>, Struct<query::Maybe>>;
    using Missing = Struct<query::MaybeColumn>;
    using Types = decltype(for_fields<Part>(
        [](auto... each) { return std::tuple<typename FieldType<Part, each>::Value...>(); }));

    static Part make(const std::string*& column) {
        return for_fields<Part>(
            [&column](auto... each) { return Part{FieldType<Part, each>{*column++}...}; });
    }
    static void add(const Part& part, std::vector<std::string>& columns) {
        std::apply([&](const auto&... fields) { (columns.push_back(fields.sql), ...); },
                   tie_fields(part));
    }
    static Value read(RowReader& reader) {
        return for_fields<Part>([&reader](auto... each) {
            return Value{reader.read<typename FieldType<Part, each>::Value>()...};
        });
    }
};

template <class... Parts>
struct Shape<std::tuple<Parts...>> {
    using Value = std::tuple<typename Shape<Parts>::Value...>;
    using Missing = std::tuple<typename Shape<Parts>::Missing...>;
    using Types = decltype(std::tuple_cat(std::declval<typename Shape<Parts>::Types>()...));

    static std::tuple<Parts...> make(const std::string*& column) {
        return std::tuple<Parts...>{Shape<Parts>::make(column)...};
    }
    static void add(const std::tuple<Parts...>& row, std::vector<std::string>& columns) {
        std::apply([&](const auto&... parts) { (Shape<Parts>::add(parts, columns), ...); }, row);
    }
    static Value read(RowReader& reader) { return Value{Shape<Parts>::read(reader)...}; }
};

template <class Row>
[[nodiscard]] std::vector<std::string> columns_of(const Row& row) {
    std::vector<std::string> columns;
    Shape<Row>::add(row, columns);
    return columns;
}
/// The inverse of `columns_of`.
template <class Row>
[[nodiscard]] Row row_of(const std::vector<std::string>& columns) {
    const std::string* column = columns.data();
    return Shape<Row>::make(column);
}

/// The types of a row's columns.
template <class Row>
[[nodiscard]] std::vector<Field> output_of() {
    return []<class... Types>(std::type_identity<std::tuple<Types...>>) {
        return std::vector<Field>{field_of<Types>("")...};
    }(std::type_identity<typename Shape<Row>::Types>());
}

/// Prepares each struct for the nullable side of an outer join, with `presence` set to TRUE.
template <class Part>
[[nodiscard]] auto present(const Part& part) {
    return part;
}
template <class Struct>
[[nodiscard]] auto present(const Columns<Struct, false>& part) {
    return Columns<Struct, true>{.sql = part.sql, .presence = "TRUE"};
}
template <class... Parts>
[[nodiscard]] auto present(const std::tuple<Parts...>& row) {
    return std::apply([](const auto&... parts) { return std::tuple(present(parts)...); }, row);
}

template <class Part>
[[nodiscard]] std::tuple<Part> parts_of(const Part& part) {
    return {part};
}
template <class... Parts>
[[nodiscard]] std::tuple<Parts...> parts_of(const std::tuple<Parts...>& row) {
    return row;
}
/// The row of a join: the parts of both sides.
template <class Left, class Right>
using Joined =
    decltype(std::tuple_cat(parts_of(std::declval<Left>()), parts_of(std::declval<Right>())));

/// Converts a function's result to a row. Constants and aggregates become columns.
template <class T>
[[nodiscard]] auto as_row(const T& made) {
    if constexpr (kIsTotal<T> || kIsConstant<T>) {
        return query::Column<typename T::Value>{made.sql};
    } else if constexpr (kIsColumn<T> || kIsPart<T>) {
        return made;
    } else {
        return as_row(constant(made));
    }
}
[[nodiscard]] inline auto as_row(Nothing /*made*/) {
    return query::Column<bool>();
}
template <template <template <class> class> class Struct>
[[nodiscard]] auto as_row(const Struct<query::Total>& made) {
    return row_of<Struct<query::Column>>(columns_of(made));
}
template <class... Parts>
[[nodiscard]] auto as_row(const std::tuple<Parts...>& made) {
    return std::apply(
        [](const auto&... parts) { return std::tuple_cat(parts_of(as_row(parts))...); }, made);
}

/// Returns the names and types of the fields of a plain struct.
template <class Struct>
[[nodiscard]] std::vector<Field> topic_fields() {
    return for_fields<Struct>([](auto... each) {
        return std::vector<Field>{field_of<FieldType<Struct, each>>(kFieldNames<Struct>[each])...};
    });
}

/// Returns the row's columns with the presence columns that an outer join needs.
template <class Row>
[[nodiscard]] std::vector<std::string> with_presence(const std::vector<std::string>& columns) {
    return columns_of(present(row_of<Row>(columns)));
}

/// Whether a function's result contains per-row columns (`kHasColumns`) or aggregates.
template <class T>
inline constexpr bool kHasColumns = kIsColumn<T> || kIsPart<T>;
template <template <template <class> class> class Struct>
inline constexpr bool kHasColumns<Struct<query::Total>> = false;
template <class... Parts>
inline constexpr bool kHasColumns<std::tuple<Parts...>> = (kHasColumns<Parts> || ...);
template <class T>
inline constexpr bool kHasTotals = kIsTotal<T>;
template <template <template <class> class> class Struct>
inline constexpr bool kHasTotals<Struct<query::Total>> = true;
template <class... Parts>
inline constexpr bool kHasTotals<std::tuple<Parts...>> = (kHasTotals<Parts> || ...);

}  // namespace dlog::sdk
