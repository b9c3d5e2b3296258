/// Error messages for names that do not exist.
#pragma once

#include <string>

#include "contract/log.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// Throws 42501 if the user may not learn whether the topic exists. Otherwise throws `error`.
[[noreturn]] void raise_missing(contract::Log& log, const std::string& name,
                                const contract::Error& error,
                                duckdb::optional_idx at = duckdb::optional_idx());

/// Throws a better error for a missing table, or for a function for which DuckDB would suggest an
/// extension. Returns if DuckDB's own message is adequate.
void explain_missing(contract::Log& log, const duckdb::EntryLookupInfo& lookup);

}  // namespace dlog::duck
