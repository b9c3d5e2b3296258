/// The engine's values as clients get them, and the values of their parameters as the engine takes
/// them.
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

/// 0: the client leaves it to the server.
inline constexpr std::int32_t kUnspecifiedOid = 0;

/// As in `pg_type`.
[[nodiscard]] std::int32_t oid_of(const contract::Column& column);
/// Bytes of a value in binary; negative where it varies.
[[nodiscard]] std::int16_t size_of(const contract::Column& column);
/// A column of that type, without a name. Returns nothing for a type that the engine does not have.
[[nodiscard]] std::optional<contract::Column> type_of(std::int32_t oid);
/// In SQL: "BIGINT", "TEXT[]".
[[nodiscard]] std::string sql_name(const contract::Column& column);

/// The text of a value that is not null, in UTF-8.
void append_text(wire::Output& output, const contract::Column& column, const contract::Values& values,
                 std::size_t row, const pgtypes::Style& style = {});

/// The number of columns, and each value with its length, as DataRow and a binary COPY have them.
/// `formats` is as in a Bind. If it fails, a part of the row may have been written.
[[nodiscard]] contract::Result<void> append_row(wire::Output& output,
                                              std::span<const contract::Column> columns,
                                              const contract::Chunk& chunk, std::size_t row,
                                              const std::vector<bool>& formats,
                                              const pgtypes::Style& style);

/// The text, in UTF-8, of a value that came in binary.
[[nodiscard]] contract::Result<std::string> text_of_binary(std::int32_t oid, std::string_view bytes,
                                                         pgtypes::Encoding encoding);

}  // namespace dlog::backend
