/// The type JSONB: a VARCHAR with that alias, whose text is what `builtins::to_jsonb` makes.
#pragma once

#include <cstddef>
#include <string_view>

#include "duck/duckdb.h"

namespace dlog::duck {

duckdb::LogicalType jsonb_type();
bool is_jsonb(const duckdb::LogicalType& type);
/// JSON or JSONB
inline bool holds_json(const duckdb::LogicalType& type) {
    return type.IsJSONType() || is_jsonb(type);
}
/// The type with JSON wherever it has JSONB, as files have it.
duckdb::LogicalType with_plain_json(const duckdb::LogicalType& type);

/// Returns false, and stores nothing, if the bytes are no JSON that the type has room for.
bool store_jsonb(std::string_view json, duckdb::Vector& vector, std::size_t row);
/// Values that the type has no room for become NULL.
void read_as_jsonb(duckdb::Vector& json, duckdb::Vector& result, std::size_t count);

/// Adds the type and its casts, and has its values compared by what they mean. Within a
/// transaction, after `add_builtins`.
void add_jsonb_type(duckdb::ClientContext& context);

}  // namespace dlog::duck
