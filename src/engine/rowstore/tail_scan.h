/// How plans read the `tail` of a view.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// `dlog_tail(partition, end, ...)` gives, for each such pair, each key's newest record before that
/// offset, also if it deletes the key, with the columns of `KeyedRows`. It is there only while a
/// keyed table is put into a plan.
constexpr const char* kTailFunction = "dlog_tail";

/// After the functions that statements may not call are gone.
void add_tail_function(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
