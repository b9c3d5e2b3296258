/// Converts errors in both directions. DLog errors pass through DuckDB as exceptions, and DuckDB
/// exceptions leave the engine as an `Error` with a PostgreSQL SQLSTATE.
#pragma once

#include <string_view>

#include "contract/error.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// Throws a DuckDB exception that `error_from` turns back into this error.
[[noreturn]] void raise(const contract::Error& error);
[[noreturn]] void raise(std::string state, std::string message, std::string hint = {});
/// `at` is the byte offset of the error in the statement.
[[noreturn]] void raise(const contract::Error& error, duckdb::optional_idx at);

template <class T>
T value_or_raise(contract::Result<T> result) {
    if (!result) raise(result.error());
    if constexpr (!std::is_void_v<T>) return std::move(*result);
}

/// Converts a DuckDB error. `statement` is the SQL text that its position refers to.
contract::Error error_from(const duckdb::ErrorData& thrown, std::string_view statement);

/// Returns the error (57P01) for a database that DuckDB has invalidated after an internal error.
contract::Error engine_restart_error();

/// Throws 0A000 (feature not supported).
[[noreturn]] void reject(std::string message, std::string hint = {});

/// Throws 42501 for an operation that the SQL sandbox forbids to all sessions.
[[noreturn]] void forbid(const std::string& what, std::string hint = {});

/// Throws a parse error for a string value, and quotes `text` from byte `at` in the message.
[[noreturn]] void raise_parse_error(contract::Error error, std::string_view text, std::size_t at);

[[noreturn]] void raise_float_overflow();

}  // namespace dlog::duck
