/// Limits the disk space that statements may use for spill files.
#pragma once

#include <cstdint>
#include <string>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Sets the limit to half of the currently free space, or to `bytes_max` if that is less. Call it
/// periodically, since the free space changes.
void limit_spill_space(duckdb::DatabaseInstance& database, const std::string& dir,
                       std::uint64_t bytes_max);

}  // namespace dlog::duck
