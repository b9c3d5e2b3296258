/// The types of columns as a topic keeps them. A type keeps what only tools care about, such as the
/// difference between TEXT and VARCHAR: they compare it with their models.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "ddl/database.h"

namespace dlog::ddl {

/// Returns `VARCHAR(20)` for `character varying (20)`, and `INTEGER[]` for `int4[3]`.
[[nodiscard]] Result<std::string> declared_type(Database& database, std::string_view written);

/// Returns the type that the engine has for a declared one: `VARCHAR` for `VARCHAR(20)`.
[[nodiscard]] std::string engine_type(std::string_view declared);

/// Returns an existing column's type for use in a statement. Any client may have written the
/// declared text, so the engine parses and prints it. An unknown type is VARCHAR, as in queries.
[[nodiscard]] std::string parsed_type(Database& database, const engine::Field& field);

/// The most characters of a `VARCHAR(20)` or a `CHAR(20)`. Nothing for other types.
[[nodiscard]] std::optional<std::size_t> length_of(std::string_view declared);

/// The digits of a `TIME(3)`, `TIMESTAMP(3)` or `INTERVAL(3)`, or of an array of them.
[[nodiscard]] std::optional<std::int64_t> precision_of(std::string_view declared);

/// Returns `integer` for `serial` and `INTEGER`, and likewise for the other two types that a
/// sequence can have. Empty for all others.
[[nodiscard]] std::string_view sequence_type(std::string_view type);

}  // namespace dlog::ddl
