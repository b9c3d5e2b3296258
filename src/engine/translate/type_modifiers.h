/// The length or precision of a type, as in `varchar(3)` and `time(0)`, in casts and assignments.
/// DuckDB ignores it. `char_padding.h` explains `char(n)`.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>

#include <duckdb/common/types/data_chunk.hpp>
#include <duckdb/common/types/vector.hpp>
#include <duckdb/parser/expression/cast_expression.hpp>

namespace dlog::duck {

/// The `Builtin` that truncates or rounds the operand.
inline constexpr std::string_view kModifierFunction = "apply_modifier";

/// The `Builtin` of `copy_fitted`. Its second argument also tells `ColumnOrigins` the type.
inline constexpr std::string_view kFitFunction = "fit_type";
/// The `Builtin` that pads a text, or the elements of an array, to a length.
inline constexpr std::string_view kPadFunction = "pad_char";
/// The `Builtin` that rejects a text, or an array's element, that is not JSON. If its second
/// argument is true, it returns NULL for them instead.
inline constexpr std::string_view kJsonTextFunction = "json_texts";
/// The declared type `bpchar`: a `char(n)` of any length.
inline constexpr std::string_view kAnyChar = "CHAR";

/// Wraps the operand in these functions as the type requires. `text` is the user's statement.
/// Returns whether the result column needs an alias to keep its name.
bool translate_cast(duckdb::CastExpression& cast, std::string_view text);

/// Whether `translate_cast` inserts calls of this `Builtin`, which do not name a result column.
bool is_part_of_cast(std::string_view function);

inline std::string_view without_padding(std::string_view text) {
    return text.substr(0, text.find_last_not_of(' ') + 1);
}

/// Copies texts, times, bit strings or lists of them to an empty vector, as a column of the
/// declared type stores them. Throws 22001 for a value that is too long by more than trailing
/// spaces, and 22026 for a `bit(n)` of another length.
void copy_fitted(const duckdb::Vector& source, duckdb::Vector& result, std::size_t count,
                 std::string_view declared);
duckdb::Value fit_value(const duckdb::Value& value, std::string_view declared);

/// Pads the columns whose length is not 0.
void pad_columns(duckdb::DataChunk& rows, std::span<const std::size_t> lengths);

}  // namespace dlog::duck
