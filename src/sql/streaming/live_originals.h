/// SQL displays bytes that are not valid UTF-8 as escapes. A continuous query that passes such a
/// key, value or header through must write the original bytes, which only the input record has.
#pragma once

#include <vector>

#include "contract/log.h"
#include "duck/duckdb.h"
#include "streaming/live_plan.h"

namespace dlog::duck {

/// `records` were encoded from `rows`, a result of a continuous query's `LivePlan::rows`. Replaces
/// each key, value or header that is the escaped form of part of the input record with the original
/// bytes. Drops a record whose input is needed but has been deleted. Reads nothing if there are no
/// escapes. Throws on error.
void restore_bytes(contract::Log& log, const LivePlan& plan, duckdb::DataChunk& rows,
                   std::vector<contract::NewRecord>& records);

}  // namespace dlog::duck
