/// Converts engine values to PostgreSQL wire formats, and parameter values to the engine's input.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "contract/engine.h"
#include "pgtypes/style.h"
#include "wire/output.h"

namespace dlog::backend {

/// The client leaves the parameter type for the server to infer.
inline constexpr std::int32_t kUnspecifiedOid = 0;

/// Returns the column's type OID in `pg_type`.
[[nodiscard]] std::int32_t oid_of(const contract::Column& column);
/// Returns the binary size in bytes, or a negative value for variable-length types.
[[nodiscard]] std::int16_t size_of(const contract::Column& column);
/// Returns an unnamed column of this type, or nullopt if the engine does not support the type.
[[nodiscard]] std::optional<contract::Column> type_of(std::int32_t oid);
/// Returns the SQL type name, such as "BIGINT" or "TEXT[]".
[[nodiscard]] std::string sql_name(const contract::Column& column);

/// Appends a non-null value in text format, as UTF-8.
void append_text(wire::Output& output, const contract::Column& column,
                 const contract::Values& values, std::size_t row, const pgtypes::Style& style = {});

/// Appends the column count and the length-prefixed values, as in DataRow and binary COPY.
/// `formats` follows the Bind convention. On failure, part of the row may have been written.
[[nodiscard]] contract::Result<void> append_row(wire::Output& output,
                                                std::span<const contract::Column> columns,
                                                const contract::Chunk& chunk, std::size_t row,
                                                const std::vector<bool>& formats,
                                                const pgtypes::Style& style);

/// Converts a binary-format value to UTF-8 text.
[[nodiscard]] contract::Result<std::string> text_of_binary(std::int32_t oid, std::string_view bytes,
                                                           pgtypes::Encoding encoding);

}  // namespace dlog::backend
