/// PostgreSQL's casts of dates, times, intervals, booleans, bytes and UUIDs from and to text.
/// Records keep DuckDB's formats: its default casts, which take no session, are unchanged.
#pragma once

#include <string_view>

#include "contract/error.h"
#include "duck/duckdb.h"
#include "pgtypes/time_input.h"

namespace dlog::duck {

/// Registers the casts from text, and the time casts that need the session time zone. The first
/// registration of a cast wins, so this must run before the ICU extension is loaded.
void add_postgres_casts(duckdb::DatabaseInstance& database);

/// Whether `add_postgres_casts` replaces the cast from text to this type.
bool has_postgres_input(const duckdb::LogicalType& type);

/// Returns the error for text that is not a valid value of the type.
contract::Error input_error(pgtypes::TimeError fault, const duckdb::LogicalType& type,
                            std::string_view text);

/// Whether `number`, which DuckDB has cast from `text`, overflowed to Infinity or underflowed to 0.
bool is_float_out_of_range(double number, std::string_view text);

/// Replaces the casts to text in a plan. They are not registered, because DuckDB also uses the
/// registered ones for the members of nested values that go into records. Also makes casts from
/// text to `json[]`, and TRY_CAST to `json`, check their input.
void correct_text_casts(duckdb::ClientContext& context, duckdb::LogicalOperator& plan);

}  // namespace dlog::duck
