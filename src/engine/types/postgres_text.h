/// Values as PostgreSQL writes and reads them where DuckDB does it otherwise: arrays, times, bytes.
#pragma once

#include <string>
#include <string_view>

#include "duck/duckdb.h"

namespace dlog::duck {

/// The text of a value that is not null, in PostgreSQL's default style and the session's zone.
std::string postgres_text(duckdb::ClientContext& context, const duckdb::Value& value);

/// Whether the text begins as PostgreSQL's arrays do, and not as DuckDB's lists.
bool is_array_text(std::string_view text);

/// Like `postgres_text`, but also prints a named STRUCT as a row (PostgreSQL 15 §8.16.6).
std::string composite_text(duckdb::ClientContext& context, const duckdb::Value& value);

}  // namespace dlog::duck
