#include "schema/column_type.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <system_error>

#include "base/ascii.h"
#include "base/assert.h"
#include "schema/text_cast.h"

namespace dlog::schema {

namespace {

struct NamedType {
    std::string_view name;
    TypeKind kind;
    std::string_view shown;
    std::int64_t least = 0;
    std::uint64_t greatest = 0;
};

template <class T>
constexpr NamedType integer(std::string_view name, std::string_view shown) {
    return {name, TypeKind::kInteger, shown, std::numeric_limits<T>::min(),
            std::numeric_limits<T>::max()};
}

constexpr std::array kTypes{
    integer<std::int8_t>("tinyint", "TINYINT"),
    integer<std::int8_t>("int1", "TINYINT"),
    integer<std::int16_t>("smallint", "SMALLINT"),
    integer<std::int16_t>("int2", "SMALLINT"),
    integer<std::int16_t>("int16", "SMALLINT"),
    integer<std::int16_t>("short", "SMALLINT"),
    integer<std::int32_t>("integer", "INTEGER"),
    integer<std::int32_t>("int", "INTEGER"),
    integer<std::int32_t>("int4", "INTEGER"),
    integer<std::int32_t>("int32", "INTEGER"),
    integer<std::int32_t>("signed", "INTEGER"),
    integer<std::int64_t>("bigint", "BIGINT"),
    integer<std::int64_t>("int8", "BIGINT"),
    integer<std::int64_t>("int64", "BIGINT"),
    integer<std::int64_t>("long", "BIGINT"),
    integer<std::uint8_t>("utinyint", "UTINYINT"),
    integer<std::uint8_t>("uint8", "UTINYINT"),
    integer<std::uint16_t>("usmallint", "USMALLINT"),
    integer<std::uint16_t>("uint16", "USMALLINT"),
    integer<std::uint32_t>("uinteger", "UINTEGER"),
    integer<std::uint32_t>("uint32", "UINTEGER"),
    integer<std::uint64_t>("ubigint", "UBIGINT"),
    integer<std::uint64_t>("uint64", "UBIGINT"),
    NamedType{"float", TypeKind::kFloat, "FLOAT"},
    NamedType{"float4", TypeKind::kFloat, "FLOAT"},
    NamedType{"real", TypeKind::kFloat, "FLOAT"},
    NamedType{"double", TypeKind::kFloat, "DOUBLE"},
    NamedType{"double precision", TypeKind::kFloat, "DOUBLE"},
    NamedType{"float8", TypeKind::kFloat, "DOUBLE"},
    NamedType{"boolean", TypeKind::kBoolean, "BOOLEAN"},
    NamedType{"bool", TypeKind::kBoolean, "BOOLEAN"},
    NamedType{"logical", TypeKind::kBoolean, "BOOLEAN"},
    NamedType{"varchar", TypeKind::kText, "VARCHAR"},
    NamedType{"text", TypeKind::kText, "VARCHAR"},
    NamedType{"string", TypeKind::kText, "VARCHAR"},
    NamedType{"char", TypeKind::kText, "VARCHAR"},
    NamedType{"bpchar", TypeKind::kText, "VARCHAR"},
    NamedType{"json", TypeKind::kText, "JSON"},
    NamedType{"jsonb", TypeKind::kText, "JSON"},
    NamedType{"date", TypeKind::kDate, "DATE"},
    NamedType{"timestamp", TypeKind::kTimestamp, "TIMESTAMP"},
    NamedType{"datetime", TypeKind::kTimestamp, "TIMESTAMP"},
    NamedType{"timestamp without time zone", TypeKind::kTimestamp, "TIMESTAMP"},
    NamedType{"timestamptz", TypeKind::kTimestamp, "TIMESTAMP WITH TIME ZONE"},
    NamedType{"timestamp with time zone", TypeKind::kTimestamp, "TIMESTAMP WITH TIME ZONE"},
    NamedType{"uuid", TypeKind::kUuid, "UUID"},
};

constexpr std::uint8_t kWidthMax = 38;

/// Lowercases the name, collapses whitespace, and removes it around parentheses and commas.
std::string tidied(std::string_view text) {
    std::string tidy;
    bool is_behind_blank = false;
    for (const char c : text) {
        if (is_space(c)) {
            is_behind_blank = !tidy.empty();
            continue;
        }
        const bool joins = c == '(' || c == ')' || c == ',' ||
                           (!tidy.empty() && tidy.back() == '(') ||
                           (!tidy.empty() && tidy.back() == ',');
        if (is_behind_blank && !joins) tidy += ' ';
        is_behind_blank = false;
        tidy += lower_ascii(c);
    }
    return tidy;
}

/// Parses type modifiers such as `(18,2)`. Returns nothing if they are malformed.
std::optional<std::array<int, 2>> parse_numbers(std::string_view text) {
    DLOG_ASSERT(text.starts_with('('), text);
    std::array<int, 2> numbers{0, 0};
    const char* at = text.data() + 1;
    const char* const end = text.data() + text.size();
    for (int& number : numbers) {
        const auto [after, error] = std::from_chars(at, end, number);
        if (error != std::errc() || after == end || number < 0) return std::nullopt;
        if (*after == ')') return after + 1 == end ? std::optional(numbers) : std::nullopt;
        if (*after != ',') return std::nullopt;
        at = after + 1;
    }
    return std::nullopt;
}

std::optional<ColumnType> parse_decimal(std::string_view numbers) {
    // The default for NUMERIC and DECIMAL without a precision (duck/types/numeric.h).
    std::array<int, 2> width_and_scale{38, 18};
    if (!numbers.empty()) {
        const auto given = parse_numbers(numbers);
        if (!given) return std::nullopt;
        width_and_scale = *given;
    }
    const auto [width, scale] = width_and_scale;
    if (width < 1 || width > kWidthMax || scale > width) return std::nullopt;
    return ColumnType{
        .kind = TypeKind::kDecimal,
        .name = "DECIMAL(" + std::to_string(width) + "," + std::to_string(scale) + ")",
        .width = static_cast<std::uint8_t>(width),
        .scale = static_cast<std::uint8_t>(scale)};
}

}  // namespace

std::optional<ColumnType> parse_type(std::string_view text) {
    const std::string tidy = tidied(text);
    const std::size_t bracket = std::min(tidy.find('('), tidy.size());
    const std::string_view name = std::string_view(tidy).substr(0, bracket);
    const std::string_view numbers = std::string_view(tidy).substr(bracket);
    if (name == "decimal" || name == "numeric" || name == "dec") return parse_decimal(numbers);
    const auto found = std::ranges::find(kTypes, name, &NamedType::name);
    if (found == kTypes.end()) return std::nullopt;
    // String types accept a length, but it is not enforced.
    if (!numbers.empty() && (found->shown != "VARCHAR" || !parse_numbers(numbers))) {
        return std::nullopt;
    }
    return ColumnType{.kind = found->kind,
                      .name = std::string(found->shown),
                      .least = found->least,
                      .greatest = found->greatest};
}

bool fits_text(std::string_view text, const ColumnType& type) {
    switch (type.kind) {
        case TypeKind::kBoolean:
            return is_boolean(text);
        case TypeKind::kInteger:
            return is_integer(text, type.least, type.greatest);
        case TypeKind::kFloat:
            return is_float(text);
        case TypeKind::kDecimal:
            return is_decimal(text, type.width, type.scale);
        case TypeKind::kText:
            return true;
        case TypeKind::kDate:
            return is_date(text);
        case TypeKind::kTimestamp:
            return is_timestamp(text, type.name != "TIMESTAMP");
        case TypeKind::kUuid:
            return is_uuid(text);
    }
    return false;
}

}  // namespace dlog::schema
