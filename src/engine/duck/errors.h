/// Errors on their way: the log's pass through DuckDB as its exceptions, and what DuckDB throws
/// leaves the engine as an `Error` with one of PostgreSQL's codes.
#pragma once

#include <string_view>

#include "duck/duckdb.h"
#include "contract/error.h"

namespace dlog::duck {

/// Throws a DuckDB exception that `error_from` turns back into this error.
[[noreturn]] void raise(const contract::Error& error);
/// `at` is the byte of the statement that the error is about.
[[noreturn]] void raise(const contract::Error& error, duckdb::optional_idx at);

template <class T>
T value_or_raise(contract::Result<T> result) {
    if (!result) raise(result.error());
    if constexpr (!std::is_void_v<T>) return std::move(*result);
}

/// `statement` is the text that DuckDB's positions point into.
contract::Error error_from(const duckdb::ErrorData& thrown, std::string_view statement);

/// The session's database is gone: DuckDB gives it up after an internal error (57P01).
contract::Error session_is_over();

/// For what is refused because topics cannot do it (0A000).
[[noreturn]] void refuse(std::string message, std::string hint = {});

/// For what no session may do (42501).
[[noreturn]] void forbid(const std::string& what, std::string hint = {});

/// For a text within a value that cannot be read: `message` says why, and byte `at` of the text is
/// the place.
[[noreturn]] void raise_unreadable(contract::Error error, std::string_view text, std::size_t at);

}  // namespace dlog::duck
