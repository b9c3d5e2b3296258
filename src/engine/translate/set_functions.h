/// Functions that return sets of rows, where PostgreSQL allows them (PostgreSQL 15 §7.2.1.4,
/// §38.5.9). Here they return lists, and `unnest` makes the rows.
#pragma once

#include <cstdint>
#include <string_view>

#include "translate/postgres_calls.h"

namespace dlog::duck {

/// Makes generate_series() of INTEGER arguments return INTEGER. Within a transaction.
void add_integer_series(duckdb::ClientContext& context);

/// Where an expression stands. Only among the outputs of a SELECT does a set give rows. Elsewhere
/// generate_series() is DuckDB's list, and regexp_matches() its condition.
/// In a filter, NULL has the same effect as FALSE.
enum class Place : std::uint8_t { kOutput, kFilter, kElsewhere };

/// The place of the parts of an expression.
Place place_within(const duckdb::ParsedExpression& expression, Place place);

/// Puts `unnest` around a function that returns a set. Returns false for any other expression.
/// `text` is the user's statement.
bool spread_set(ParsedPtr& expression, Place place, std::string_view text);

/// Translates a function behind FROM. In `FROM generate_series(1, 3) AS i`, the column is named `i`
/// too. Returns true if the column is named `value`, and the alias is to stand for it.
bool translate_table_function(duckdb::unique_ptr<duckdb::TableRef>& table, std::string_view text);

}  // namespace dlog::duck
