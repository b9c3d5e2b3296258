/// Applies type modifiers, as in `varchar(3)` and `time(0)`, in casts and assignments. DuckDB
/// ignores them. `char_padding.h` explains `char(n)`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "duck/plan_expressions.h"
#include "pgtypes/types.h"

#include <duckdb/common/types/data_chunk.hpp>
#include <duckdb/common/types/vector.hpp>
#include <duckdb/parser/expression/cast_expression.hpp>

namespace dlog::duck {

/// The `Builtin` that truncates or rounds the operand.
inline constexpr std::string_view kModifierFunction = "apply_modifier";

/// The `Builtin` that calls `copy_fitted`. `ColumnOrigins` also reads the type from its second
/// argument.
inline constexpr std::string_view kFitFunction = "fit_type";
/// The declared type `bpchar`: a `char(n)` of any length.
inline constexpr std::string_view kAnyChar = "CHAR";

/// Wraps the operand in these functions as the type requires. `text` is the user's statement.
/// Returns whether the result column needs an alias to keep its name.
bool translate_cast(duckdb::CastExpression& cast, std::string_view text);

/// Whether `translate_cast` inserts calls of this `Builtin`, which do not name a result column.
bool is_part_of_cast(std::string_view function);

/// Copies strings, times, bit strings or lists of them to an empty vector, coerced to the declared
/// column type. Throws 22001 for a value that is too long apart from trailing spaces, and 22026 for
/// a `bit(n)` of the wrong length.
void copy_fitted(const duckdb::Vector& source, duckdb::Vector& result, std::size_t count,
                 std::string_view declared);
duckdb::Value fit_value(const duckdb::Value& value, std::string_view declared);

/// Pads the columns whose length is not 0.
void pad_columns(duckdb::DataChunk& rows, std::span<const std::size_t> lengths);

struct DeclaredType {
    const pgtypes::PgType* type = nullptr;
    /// The modifiers in parentheses after the type name, or -1 if absent.
    std::int32_t first = -1;
    std::int32_t second = -1;
};

/// Parses the type at the start of `text`.
DeclaredType parse_declared_type(std::string_view text);
/// Returns the `pg_type` name of the type at the start of `declared`, or an empty string.
std::string_view postgres_name(std::string_view declared);

}  // namespace dlog::duck
