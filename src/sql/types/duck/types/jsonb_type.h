/// The JSONB type: a VARCHAR with that alias, which holds text normalized by `builtins::to_jsonb`.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "duck/duckdb.h"

namespace dlog::duck {

duckdb::LogicalType jsonb_type();
bool is_jsonb(const duckdb::LogicalType& type);
/// Returns true for JSON and JSONB.
inline bool holds_json(const duckdb::LogicalType& type) {
    return type.IsJSONType() || is_jsonb(type);
}
/// Returns true for JSONB, and for an array or row type that contains it.
bool contains_jsonb(const duckdb::LogicalType& type);
/// Returns the type with every JSONB replaced by JSON, as used in files.
duckdb::LogicalType with_plain_json(const duckdb::LogicalType& type);

/// Returns false, and stores nothing, if the input is invalid JSON or not representable as JSONB.
bool store_jsonb(std::string_view json, duckdb::Vector& vector, std::size_t row);
/// Casts JSON to JSONB. Values that JSONB cannot represent become NULL.
void read_as_jsonb(duckdb::Vector& json, duckdb::Vector& result, std::size_t count);

/// Registers the type and its casts. Needs a transaction.
void add_jsonb_type(duckdb::ClientContext& context);

}  // namespace dlog::duck
