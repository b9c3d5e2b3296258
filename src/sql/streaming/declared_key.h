/// The declared key of a view, `WITH (key = '...')`: its record key and its primary key.
///
/// The key is maintained in the cheapest of three ways:
///
/// 1. If it has the values that already identify a row, such as those of GROUP BY, it is unique by
///    construction, and only its encoding changes.
/// 2. In an ungrouped query, it replaces the identity of the source records. A refresh checks that
///    its rows take no key of another row, and reruns the whole query if one might.
/// 3. Any other query is rerun as a whole, which fails with 23505 if two rows have the same key.
#pragma once

#include "session/streamsession/live_session.h"
#include "streaming/live_plan.h"
#include "streaming/live_rows.h"

namespace dlog::duck {

/// Makes the plan use the key of its options, if there is one. Throws if the key is invalid.
void declare_key(LivePlan& plan);

// Both functions apply only if `LivePlan::may_repeat_keys`. They take results of `LivePlan::rows`.

/// Whether the keys remain unique if `rows` replace `old`, which may be null.
[[nodiscard]] bool keeps_keys_unique(LiveSession& session, const LivePlan& plan, LiveStore& store,
                                     duckdb::ColumnDataCollection& rows,
                                     duckdb::ColumnDataCollection* old);
/// Throws 23505 if two rows of the whole result have the same key.
void check_unique_keys(LiveSession& session, const LivePlan& plan,
                       duckdb::ColumnDataCollection& rows);

}  // namespace dlog::duck
