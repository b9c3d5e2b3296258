/// Limits the disk space that statements may use for spill files.
#pragma once

#include <string>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Sets the limit to half of the currently free space, and leaves the rest to the log. Call it
/// periodically, since the free space changes.
void limit_spill_space(duckdb::DatabaseInstance& database, const std::string& dir);

}  // namespace dlog::duck
