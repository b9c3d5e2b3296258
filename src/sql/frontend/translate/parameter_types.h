/// Gives parameters the types that a client has declared.
#pragma once

#include <span>
#include <string>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Wraps $1, $2 and so on in casts, unless their type is empty. The casts have no position. Later
/// stages read a type's spelling at its position, so the types are appended to `statement.query`.
void cast_parameters(duckdb::SQLStatement& statement, std::span<const std::string> types);

}  // namespace dlog::duck
