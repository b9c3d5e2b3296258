/// Finds the names of tables, functions and types in DuckDB's parse trees, and binds them
/// (statements/names/binding.h).
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "duck/duckdb.h"
#include "statements/names/binding.h"

namespace dlog::duck {

/// Gives the objects of a fresh parse tree their full names. Positions refer to `statement.query`.
/// `binder` is called only if the statement has a name. Throws PostgreSQL's errors.
void bind_object_names(duckdb::SQLStatement& statement,
                       const std::function<names::Binder&()>& binder);

/// Returns a query or expression in the form in which it is stored: with full names, and otherwise
/// as written. An error has its position in `sql`.
///
///     SELECT orders.id FROM staging.orders
///     SELECT orders.id FROM "staging.orders" AS "orders"
[[nodiscard]] contract::Result<std::string> stored_form(std::string_view sql,
                                                        names::Binder& binder);

/// Returns the references of a stored query or expression. It has none if it does not parse.
[[nodiscard]] names::ReferencingSql find_references(std::string_view sql);

}  // namespace dlog::duck
