/// SQL shows bytes that are no UTF-8 with escapes. A continuous query that passes such a key, value
/// or header on has to write the bytes, and only the input's record knows them.
#pragma once

#include <vector>

#include "duck/duckdb.h"
#include "streaming/live_plan.h"
#include "contract/log.h"

namespace dlog::duck {

/// `records` were made of `rows`, an answer of a continuous query's `LivePlan::rows`. Each of their
/// parts that is the text of a part of the input's record gets the bytes of that part. A record is
/// removed if it needs an input that has been deleted since. Reads nothing if no text has an
/// escape. Throws.
void restore_bytes(contract::Log& log, const LivePlan& plan, duckdb::DataChunk& rows,
                   std::vector<contract::NewRecord>& records);

}  // namespace dlog::duck
