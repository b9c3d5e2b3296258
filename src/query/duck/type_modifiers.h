/// The length or precision in a cast, as in `x::varchar(3)` and `x::time(0)`. DuckDB ignores it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include <duckdb/common/types/vector.hpp>
#include <duckdb/parser/expression/cast_expression.hpp>

namespace dlog::duck {

/// The `Builtin` that truncates or rounds the operand. It does not name a result column.
inline constexpr std::string_view kModifierFunction = "apply_modifier";

/// Wraps the operand in that function if the type has a modifier. `text` is the user's statement.
void apply_type_modifier(duckdb::CastExpression& cast, std::string_view text);

/// Copies texts, times or lists of them to an empty vector, truncated or rounded.
void copy_with_modifier(const duckdb::Vector& source, duckdb::Vector& result, std::size_t count,
                        std::int64_t modifier);

}  // namespace dlog::duck
