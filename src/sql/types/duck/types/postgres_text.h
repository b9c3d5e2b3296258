/// PostgreSQL's text format for the types where DuckDB's differs: arrays, times and bytea.
#pragma once

#include <string>
#include <string_view>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Formats a non-NULL value in PostgreSQL's default style and the session time zone.
std::string postgres_text(duckdb::ClientContext& context, const duckdb::Value& value);

/// Returns whether the string starts like a PostgreSQL array rather than a DuckDB list.
bool is_array_text(std::string_view text);

/// Like `postgres_text`, but also prints a named STRUCT as a row (PostgreSQL 15 §8.16.6).
std::string composite_text(duckdb::ClientContext& context, const duckdb::Value& value);

inline std::string_view without_padding(std::string_view text) {
    return text.substr(0, text.find_last_not_of(' ') + 1);
}

}  // namespace dlog::duck
