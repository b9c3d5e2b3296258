/// The first half of a forced failover: brings the tables to the last snapshot of the source that
/// the target has in full (docs/decisions/0042-copies-at-a-snapshot.md).
///
/// 1. Fence all topics. A running mirror starts no round with a fenced topic once it has opened its
///    journal again.
/// 2. Open each journal, which completes its committed round and closes it for that mirror. No
///    later round can include the topics, so a repeated failover finds the same cuts. If that
///    round has created, renamed or dropped topics, the caller starts again with the new names.
/// 3. Commit the open transactions that the cuts do not exclude: their markers are beyond the cuts.
///
/// The promotion of the topics then aborts the other open transactions.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "mirror/clusters.h"
#include "port/task.h"
#include "transfer/topics.h"

namespace dlog::mirror {

using NewNames = std::optional<std::vector<std::string>>;

/// Reports the snapshot, and the tables that are not at it, through `Sites::say`. Safe to retry.
/// Returns the new names if it stops after step 2. Without `uses_journals`, it skips step 2 and the
/// report, and commits the transactions that SQL has shown (served_cuts.h).
[[nodiscard]] port::Task<Result<NewNames>> roll_forward(
    Sites& sites, std::vector<transfer::TopicDefinition> topics, bool uses_journals);

/// Deletes the journals of this source that no longer list a mirror topic, and with the last one
/// the served cuts, unless they list one.
[[nodiscard]] port::Task<Result<void>> delete_unused_journals(client::Cluster& target,
                                                              std::string source_cluster);

}  // namespace dlog::mirror
