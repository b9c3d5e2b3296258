/// Error messages for names that do not exist.
#pragma once

#include <string>

#include "duck/duckdb.h"
#include "contract/log.h"

namespace dlog::duck {

/// Throws 42501 if the user may not know whether there is such a topic, else `error`.
[[noreturn]] void raise_missing(contract::Log& log, const std::string& name,
                                const contract::Error& error,
                                duckdb::optional_idx at = duckdb::optional_idx());

/// Throws for a table, and for a function that DuckDB would have the user install. Returns if its
/// own words will do.
void explain_missing(contract::Log& log, const duckdb::EntryLookupInfo& lookup);

}  // namespace dlog::duck
