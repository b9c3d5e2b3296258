/// The SQL types that record values can be validated against, and the casts from text to them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dlog::schema {

enum class TypeKind : std::uint8_t {
    kBoolean,
    kInteger,
    kFloat,
    kDecimal,
    kText,  ///< Accepts any value. Also used for JSON.
    kDate,
    kTimestamp,
    kUuid,
};

struct ColumnType {
    TypeKind kind = TypeKind::kText;
    std::string name;            ///< The display name: `BIGINT`, `DECIMAL(18,2)`.
    std::int64_t least = 0;      ///< The minimum of an integer type.
    std::uint64_t greatest = 0;  ///< The maximum of an integer type.
    std::uint8_t width = 0;      ///< The precision of a decimal type.
    std::uint8_t scale = 0;      ///< The scale of a decimal type.
};

/// Parses a DuckDB type name such as `BIGINT`, `int8` or `decimal(18, 2)`. Returns nothing for
/// types that cannot be validated: lists, structs, blobs, times of day and less common types.
[[nodiscard]] std::optional<ColumnType> parse_type(std::string_view text);

/// Returns true if SQL can cast a record's string to the type. Most casts follow DuckDB 1.5.
[[nodiscard]] bool fits_text(std::string_view text, const ColumnType& type);

}  // namespace dlog::schema
