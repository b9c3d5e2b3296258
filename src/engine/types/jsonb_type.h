/// The type JSONB: a VARCHAR with that alias, whose text is what `builtins::to_jsonb` makes.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "duck/duckdb.h"

namespace dlog::duck {

duckdb::LogicalType jsonb_type();
bool is_jsonb(const duckdb::LogicalType& type);
/// JSON or JSONB
inline bool holds_json(const duckdb::LogicalType& type) {
    return type.IsJSONType() || is_jsonb(type);
}
/// JSONB, or an array or a row that contains it.
bool contains_jsonb(const duckdb::LogicalType& type);
/// The type with JSON wherever it has JSONB, as files have it.
duckdb::LogicalType with_plain_json(const duckdb::LogicalType& type);

/// Returns false, and stores nothing, if the bytes are no JSON that the type has room for.
bool store_jsonb(std::string_view json, duckdb::Vector& vector, std::size_t row);
/// Values that the type has no room for become NULL.
void read_as_jsonb(duckdb::Vector& json, duckdb::Vector& result, std::size_t count);

/// Bytes that compare as the values of one type do, with the JSONB in them compared by meaning.
std::string jsonb_sort_key(const duckdb::Value& value);
duckdb::unique_ptr<duckdb::Expression> bind_jsonb_sort_key(
    duckdb::ClientContext& context, duckdb::unique_ptr<duckdb::Expression> value);
/// Returns the sort key if the value contains JSONB and is not NULL, and else the value.
duckdb::Value comparable_value(duckdb::Value value);

/// Adds the type and its casts, and has its values compared by what they mean. Within a
/// transaction, after `add_builtins`.
void add_jsonb_type(duckdb::ClientContext& context);

/// Removes trailing zeros from the fractions of JSONB numbers, also in arrays and rows, so that
/// equal values have equal texts.
duckdb::Value with_canonical_numbers(const duckdb::Value& value);

/// Whether `with_canonical_numbers` leaves the value as it is. Keys are compared as text.
bool is_canonical_key(const duckdb::Value& value);
/// Throws 0A000 unless `is_canonical_key`.
void expect_canonical_key(const duckdb::Value& value);

}  // namespace dlog::duck
