/// Comparison of the types whose equal values can differ in text: JSONB (1 and 1.0), intervals
/// (1 day and 24 hours) and floating-point numbers (0 and -0), also within arrays and rows.
#pragma once

#include <string>

#include "duck/duckdb.h"

namespace dlog::duck {

/// The elements or fields of a non-NULL value of a nested type.
const duckdb::vector<duckdb::Value>& parts_of(const duckdb::Value& nested);

/// Returns the equal interval whose fields share one sign, with 30 days to a month and 24 hours to
/// a day. DuckDB's `Normalize` keeps mixed signs, so `1 day -1 hour` would exceed `23:30`.
duckdb::interval_t normalized(duckdb::interval_t interval);
/// Whether DuckDB would compare values of this type incorrectly: it contains JSONB, intervals or
/// network addresses.
bool needs_sort_key(const duckdb::LogicalType& type);

/// Returns a byte-comparable sort key for values of one type. JSONB is ordered by value, not text.
std::string sort_key_of(const duckdb::Value& value);
duckdb::unique_ptr<duckdb::Expression> bind_sort_key(duckdb::ClientContext& context,
                                                     duckdb::unique_ptr<duckdb::Expression> value);
/// Returns the sort key of a non-NULL value whose type `needs_sort_key`. Other values are
/// unchanged.
duckdb::Value comparable_value(duckdb::Value value);

/// Makes comparisons use sort keys. Call it after `add_builtins`.
void add_sort_keys(duckdb::ClientContext& context);

/// Whether DuckDB's own equality holds for values that a query can distinguish.
bool has_inexact_equality(const duckdb::LogicalType& type);

/// Returns an equal value, whose text is the same for all equal values.
duckdb::Value canonical_value(const duckdb::Value& value);
/// Returns whether `canonical_value` leaves the value unchanged. Keys are compared as text.
bool is_canonical_key(const duckdb::Value& value);
/// Throws 0A000 unless `is_canonical_key`.
void expect_canonical_key(const duckdb::Value& value);

}  // namespace dlog::duck
