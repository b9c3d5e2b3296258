/// Aggregates that can be updated from the new records alone: count, sum, min, max, avg, bool_and
/// and bool_or.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "duck/sql_trees.h"
#include "session/streamsession/live_session.h"

namespace dlog::duck {

/// A *state* is an aggregate value stored in the group's record. Most states are columns of the
/// view. Hidden states, such as the sum and count of an average, are extra JSON members of the
/// record.
struct MergePlan {
    /// Selects the grouping keys and then the partial aggregates from the query's FROM.
    SelectTree partials;
    /// Like `partials` with negated states, for removed rows. Null unless all states are counts or
    /// exact sums. If it is set, `merged` has a last column that is true for an empty group.
    SelectTree negated;
    /// Combines several rows of `partials` into one row per key. The caller supplies its FROM.
    SelectTree regrouped;
    /// Computes the view's rows: its columns, its keys and the hidden states. The caller supplies a
    /// FROM with the columns `merged_names`.
    SelectTree merged;
    /// The JSON members of the record that hold the states.
    std::vector<std::string> state_names;
    duckdb::vector<duckdb::LogicalType> state_types;
    /// The hidden states, and the names of their JSON members.
    ExpressionTrees hidden;
    std::vector<std::string> hidden_names;
    /// The columns of `partials`, followed by the stored states.
    duckdb::vector<std::string> merged_names;
};

/// Whether equal values of the type have equal text forms, and compare the same after a round trip
/// through text. Intervals and JSONB do not: '1 day' equals '24 hours', and 1 equals 1.0.
bool compares_as_text(const duckdb::LogicalType& type);

struct MergeOptions {
    bool subtracts = false;
    /// Also merges arg_max and arg_min. Only a state table has always stored their hidden states.
    bool merges_arguments = false;
};

/// Returns nullopt if the grouped SELECT has other aggregates or HAVING, or if `subtracts` is set
/// and a state cannot be subtracted. `names` and `types` describe its columns.
std::optional<MergePlan> plan_merge(LiveSession& session, const duckdb::SelectNode& select,
                                    const std::vector<std::string>& names,
                                    const duckdb::vector<duckdb::LogicalType>& types,
                                    MergeOptions options);

}  // namespace dlog::duck
