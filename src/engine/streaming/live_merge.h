/// Aggregates that take in new records without the old ones: count, sum, min, max, avg, bool_and
/// and bool_or.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "streaming/live_session.h"
#include "duck/sql_trees.h"

namespace dlog::duck {

/// A *state* is an aggregate whose value the group's record keeps. Most are columns of the view.
/// The others, such as the sum and the count of an average, are further members of the record.
struct MergePlan {
    /// Selects the keys and then the states from the query's FROM.
    SelectTree partials;
    /// Like `partials` with the opposite signs, for rows that have gone. Null unless all states are
    /// counts and exact sums. Then `merged` has a last column that is true if the group is empty.
    SelectTree negated;
    /// Computes the same columns from several rows of `partials` for each key. It has no FROM.
    SelectTree regrouped;
    /// Computes the rows of the view: its columns, its keys, and the states that are no column. It
    /// has no FROM, which needs the columns `merged_names`.
    SelectTree merged;
    /// The members of the record that hold the states.
    std::vector<std::string> state_names;
    duckdb::vector<duckdb::LogicalType> state_types;
    /// The states that are no column, and their members.
    ExpressionTrees hidden;
    std::vector<std::string> hidden_names;
    /// The columns of `partials`, and behind them the states as the records have them.
    duckdb::vector<std::string> merged_names;
};

/// Whether equal values of the type have equal texts, and a text that is read back compares as its
/// value did. Intervals do not, nor does JSONB: '1 day' is '24 hours', and 1 is 1.0.
bool compares_as_text(const duckdb::LogicalType& type);

/// Returns nothing if the grouping SELECT has other aggregates, or HAVING, or if it `subtracts` and
/// cannot. `names` and `types` are those of its columns.
std::optional<MergePlan> plan_merge(LiveSession& session, const duckdb::SelectNode& select,
                                    const std::vector<std::string>& names,
                                    const duckdb::vector<duckdb::LogicalType>& types,
                                    bool subtracts);

}  // namespace dlog::duck
