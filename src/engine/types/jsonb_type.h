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

/// Returns the equal interval whose fields share one sign, with 30 days to a month and 24 hours to
/// a day. DuckDB's `Normalize` keeps mixed signs, so `1 day -1 hour` would exceed `23:30`.
duckdb::interval_t normalized(duckdb::interval_t interval);
/// Whether DuckDB would compare values of this type incorrectly: it contains JSONB or intervals.
bool needs_sort_key(const duckdb::LogicalType& type);

/// Returns a byte-comparable sort key for values of one type. JSONB is ordered by value, not text.
std::string jsonb_sort_key(const duckdb::Value& value);
duckdb::unique_ptr<duckdb::Expression> bind_jsonb_sort_key(
    duckdb::ClientContext& context, duckdb::unique_ptr<duckdb::Expression> value);
/// Returns the sort key of a non-NULL value whose type `needs_sort_key`. Other values are
/// unchanged.
duckdb::Value comparable_value(duckdb::Value value);

/// Registers the type and its casts, and makes comparisons use its sort key. Needs a transaction.
/// Call it after `add_builtins`.
void add_jsonb_type(duckdb::ClientContext& context);

/// Removes trailing zeros from the fractions of JSONB numbers, also in arrays and rows, so that
/// equal values have equal text.
duckdb::Value with_canonical_numbers(const duckdb::Value& value);

/// Returns whether `with_canonical_numbers` leaves the value unchanged. Keys are compared as text.
bool is_canonical_key(const duckdb::Value& value);
/// Throws 0A000 unless `is_canonical_key`.
void expect_canonical_key(const duckdb::Value& value);

}  // namespace dlog::duck
