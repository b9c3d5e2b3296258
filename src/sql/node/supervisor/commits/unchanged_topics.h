/// Validates at commit that the topics a transaction has read are unchanged.
#pragma once

#include "base/hybrid_time.h"
#include "base/time.h"
#include "contract/error.h"
#include "port/task.h"
#include "supervisor/commits/context.h"
#include "supervisor/commits/records.h"
#include "wire/ipc/messages/log.h"

namespace dlog::supervisor {

/// Fails with 40001 if another writer has appended to a topic in `message->unchanged`, that is, if
/// the topic has grown by more than the transaction's own records (`own`). Uncommitted records
/// count too, so if two commits each write and then validate, at least one sees the other (Tu et
/// al., "Speedy Transactions in Multicore In-Memory Databases", §4.4).
[[nodiscard]] port::Task<contract::Result<void>> check_unchanged(CommitContext* context,
                                                                 const ipc::WriteRecords* message,
                                                                 const WrittenSpans* own,
                                                                 Instant deadline);

/// Like `check_unchanged`, but covers all writes up to `commit_time`, which the transaction has
/// already fixed. The order of commit timestamps is then a serial order (Taft et al., "CockroachDB:
/// The Resilient Geo-Distributed SQL Database", §3.4).
[[nodiscard]] port::Task<contract::Result<void>> check_unchanged_until(
    CommitContext* context, const ipc::WriteRecords* message, const WrittenSpans* own,
    HybridTime commit_time);

}  // namespace dlog::supervisor
