/// Column types as stored in a topic's schema. Distinctions such as TEXT versus VARCHAR are
/// preserved, because client tools compare them with their models.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "ddl/database.h"

namespace dlog::ddl {

/// Returns `VARCHAR(20)` for `character varying (20)`, and `INTEGER[]` for `int4[3]`.
/// For a domain it returns the base type, and sets `domain` as `find_user_type` does.
[[nodiscard]] Result<std::string> declared_type(Database& database, std::string_view written,
                                                std::string* domain = nullptr);

/// Maps a declared type to the engine's type: `VARCHAR` for `VARCHAR(20)`.
[[nodiscard]] std::string engine_type(std::string_view declared);

/// Returns an existing column's type in a form that is safe to embed in SQL. The declared text is
/// untrusted, so the engine parses and reprints it. An unknown type is VARCHAR, as in queries.
[[nodiscard]] std::string parsed_type(Database& database, const contract::Field& field);

/// Whether the type is `CHAR(20)`, `bpchar` or an array of them.
[[nodiscard]] bool is_padded(std::string_view declared);
/// Whether the type is `VARCHAR`, `VARCHAR(n)` or an array of them. `TEXT` does not count.
[[nodiscard]] bool is_varchar(std::string_view declared);

/// The maximum length of a `VARCHAR(20)` or `CHAR(20)`, or of an array's elements.
[[nodiscard]] std::optional<std::size_t> length_of(std::string_view declared);

/// The digits of a `TIME(3)`, `TIMESTAMP(3)` or `INTERVAL(3)`, or of an array of them.
[[nodiscard]] std::optional<std::int64_t> precision_of(std::string_view declared);

/// Whether a value of the engine's type has to be checked, trimmed or rounded to fit this one.
[[nodiscard]] bool has_modifier(std::string_view declared);

/// Returns SQL that applies the assignment cast for a column of this type.
[[nodiscard]] std::string assignment_cast(const std::string& value, const std::string& declared);

/// Returns `integer` for `serial` and `INTEGER`, and likewise `smallint` and `bigint`. Returns an
/// empty string for types that a sequence cannot have.
[[nodiscard]] std::string_view sequence_type(std::string_view type);

}  // namespace dlog::ddl
