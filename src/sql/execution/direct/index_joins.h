/// Reads and joins the tables of a direct plan through their ordered indexes.
#pragma once

#include <span>

#include "direct/chunk_operators.h"
#include "direct/direct_plan.h"
#include "tables/keyed_table.h"

namespace dlog::duck {

/// Returns the joined rows that pass all conditions. If the plan has a LIMIT, it may omit rows that
/// sort after it. Returns null if no index applies, the rows do not fit into one chunk, or an
/// expression fails. `tables` has the current entry for each of the plan's tables. Throws if one
/// cannot be read.
[[nodiscard]] ChunkPtr read_joined_rows(duckdb::ClientContext& context, DirectPlan& plan,
                                        std::span<KeyedTable* const> tables);

}  // namespace dlog::duck
