/// Writes a commit's batches to the leaders of their partitions.
#pragma once

#include <string>
#include <vector>

#include "base/time.h"
#include "contract/error.h"
#include "port/task.h"
#include "supervisor/commits/context.h"
#include "supervisor/commits/observed_times.h"
#include "supervisor/commits/records.h"

namespace dlog::supervisor {

/// Waits until every partition of `records` has a leader. A transaction that began earlier would
/// hide later records in its other partitions meanwhile.
[[nodiscard]] port::Task<contract::Result<void>> await_leaders(CommitContext* context,
                                                               const RoutedRecords* records);

/// Writes the batches with acks=all: all partitions in parallel, and each partition's batches in
/// order. A local leader is called directly, and each other node gets one RPC. Each batch is
/// stamped above the times in `observed`, which then includes it. Failed batches are resent until
/// `give_up`, after which the failure is retriable. `transactional_id` is empty, and `give_up` is
/// kNever, for an idempotent producer.
[[nodiscard]] port::Task<CommitAttempt> deliver_batches(CommitContext* context,
                                                        ObservedTimes* observed,
                                                        std::vector<CommitBatch*> batches,
                                                        std::string transactional_id,
                                                        Instant give_up);

/// Call it after a commit whose timestamp is unknown, because Kafka's responses do not report it.
/// It takes a snapshot, which includes the commit, so that later commits are stamped above it.
[[nodiscard]] port::Task<void> observe_snapshot(CommitContext* context, ObservedTimes* observed);

}  // namespace dlog::supervisor
