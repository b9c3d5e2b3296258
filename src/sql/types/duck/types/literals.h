/// Parses string literals of other types as PostgreSQL does, where DuckDB differs.
#pragma once

#include <string>
#include <string_view>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Returns whether the string is a number with a decimal point or exponent. PostgreSQL rejects that
/// as integer input, and DuckDB rounds it.
bool has_fraction(std::string_view text);
/// Throws 22P02 for the forms that only DuckDB reads as this type: `1_000`, and for an integer also
/// `0x10`, `0b1` and `has_fraction`.
void check_number_text(std::string_view text, const duckdb::LogicalType& type);

/// Returns a value whose DuckDB cast to `type` gives PostgreSQL's result, usually `text` itself.
/// Throws if PostgreSQL rejects the string and DuckDB would not.
duckdb::Value literal_of(duckdb::ClientContext& context, const duckdb::Value& text,
                         const duckdb::LogicalType& type);

/// Applies `literal_of` to each string constant that a plan casts to another type.
void read_literals(duckdb::ClientContext& context, duckdb::LogicalOperator& plan);

/// Throws 0A000 if the plan reads a literal such as 'now' as a time. In stored SQL, PostgreSQL
/// would replace it with the time of the definition.
void reject_relative_times(duckdb::LogicalOperator& plan);

/// Throws 22003 for a numeric literal with so many digits that DuckDB would read it as a DOUBLE.
void reject_long_numbers(const std::string& statement);

/// Applies `normalize_sql`, as required for all user SQL that DuckDB parses. Throws on invalid
/// input.
std::string normalized(std::string_view statement);

}  // namespace dlog::duck
