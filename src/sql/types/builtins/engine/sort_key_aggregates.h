/// Aggregates that compare their input, for types that need a sort key (`duck/types/sort_key.h`).
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Distinguishes a cast that yields a sort key from one that the user wrote.
inline constexpr const char* kSortKeyAlias = "__sort_key";

/// Makes min(), max(), mode() and percentile_disc() compare by sort key. Needs a transaction.
void define_sort_key_aggregates(duckdb::ClientContext& context);

/// Makes count(DISTINCT) count sort keys. If a plan would output a group's sort key (of any type)
/// instead of its value, rewrites it to output the value, or throws.
void correct_sort_key_aggregates(duckdb::ClientContext& context, duckdb::LogicalOperator& plan);

}  // namespace dlog::duck
