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
[[nodiscard]] std::string parsed_type(Database& database, const contract::Field& field);

/// Whether the type is `CHAR(20)`, `bpchar` or an array of them.
[[nodiscard]] bool is_padded(std::string_view declared);
/// Whether it is `VARCHAR`, with a length or without, or an array of that. `TEXT` is not.
[[nodiscard]] bool is_varchar(std::string_view declared);

/// The most characters of a `VARCHAR(20)` or a `CHAR(20)`, or of an array's elements.
[[nodiscard]] std::optional<std::size_t> length_of(std::string_view declared);

/// The digits of a `TIME(3)`, `TIMESTAMP(3)` or `INTERVAL(3)`, or of an array of them.
[[nodiscard]] std::optional<std::int64_t> precision_of(std::string_view declared);

/// Whether a value of the engine's type has to be checked, trimmed or rounded to fit this one.
[[nodiscard]] bool has_modifier(std::string_view declared);

/// Returns SQL that converts a value as its assignment to a column of this type does.
[[nodiscard]] std::string assignment_cast(const std::string& value, const std::string& declared);

/// Returns `integer` for `serial` and `INTEGER`, and likewise for the other two types that a
/// sequence can have. Empty for all others.
[[nodiscard]] std::string_view sequence_type(std::string_view type);

}  // namespace dlog::ddl
