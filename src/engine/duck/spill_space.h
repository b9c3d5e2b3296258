/// How much of the disk statements may fill with what does not fit into memory.
#pragma once

#include <string>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Half of what is free now: the log needs the rest. To be called now and then, since others use
/// the disk too.
void limit_spill_space(duckdb::DatabaseInstance& database, const std::string& folder);

}  // namespace dlog::duck
