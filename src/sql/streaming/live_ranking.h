/// Maintains the first N rows of each partition of a query: top-N, and the latest row per key. A
/// stored row's key is its partition and its rank. A refresh works as follows:
///
/// 1. Select the candidates that the changes of the inputs add and remove.
/// 2. Look up the stored rows of their partitions, and rank those that remain with the new ones.
/// 3. A row that is not stored sorts after its partition's stored row N. So if N rows still sort at
///    or before that row, even if it has been removed, the partition's result is complete.
/// 4. Recompute the other partitions from the inputs. That never happens for a log alone.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "duck/sql_trees.h"
#include "session/streamsession/live_session.h"

namespace dlog::duck {

struct LivePlan;
class LiveInputs;
class LiveStore;

struct Ranking {
    /// Selects the partition keys, 0 for the rank, the sort keys and other columns, and last the
    /// `identity_count` columns that identify the row's source records. Column i is named `ci`.
    SelectTree candidates = nullptr;
    std::size_t partition_count = 0;
    std::size_t identity_count = 0;
    /// The items of ORDER BY. The last ones are the identity, so that no two rows tie.
    std::vector<std::string> order = {};
    std::int64_t limit = 0;

    [[nodiscard]] std::size_t key_count() const { return partition_count + (limit > 1 ? 1 : 0); }
};

/// Returns the first rows of each partition of `candidates`, with their ranks.
SelectTree ranked_rows(const Ranking& ranking, SelectTree candidates);

/// The rows of the affected partitions, both with their keys as the first columns.
struct Reranked {
    /// In the form of `LivePlan::rows`.
    Collected rows;
    Collected stored;
};

/// Returns nullopt if the changes affect more than `keys_max` stored rows. Changes no row.
std::optional<Reranked> rerank(LiveSession& session, const LivePlan& plan, LiveInputs& inputs,
                               LiveStore& store, std::size_t keys_max);

/// Appends copies of the SELECT's first `count` columns to its columns.
SelectTree with_leading_keys(SelectTree select, std::size_t count);

}  // namespace dlog::duck
