/// Stored enums: DuckDB's ENUM, with an alias that spells out the definition (schema/user_types.h).
/// The alias keeps string literals from turning a comparison into one of text, and lets the
/// result of `ToString` be parsed anywhere.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "duck/duckdb.h"
#include "schema/user_types.h"

namespace dlog::duck {

/// Throws 22023 if the enum has too many labels, or a duplicate one.
duckdb::LogicalType enum_type(const schema::UserType& type);
bool is_stored_enum(const duckdb::LogicalType& type);
/// Returns nothing unless the type is a stored enum.
std::optional<schema::UserType> enum_in(const duckdb::LogicalType& type);
/// Returns the type with each stored enum replaced by VARCHAR, as used in files and for clients.
duckdb::LogicalType with_plain_enums(const duckdb::LogicalType& type);

/// Stores a value in a flat vector of a stored enum. Returns false if the enum has no such label.
bool store_label(std::string_view label, duckdb::Vector& vector, std::size_t row);

/// DuckDB compares an enum with NULL instead of an invalid label. This makes that an error.
void check_compared_labels(duckdb::LogicalOperator& plan);

/// Registers the type DLOG_ENUM and its casts. Needs a transaction.
void add_enum_type(duckdb::ClientContext& context);

}  // namespace dlog::duck
