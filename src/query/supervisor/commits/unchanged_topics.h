/// Validates at commit that the topics a transaction has read are unchanged.
#pragma once

#include "base/hybrid_time.h"
#include "base/time.h"
#include "contract/error.h"
#include "ipc/messages/log.h"
#include "port/task.h"
#include "supervisor/commits/context.h"
#include "supervisor/commits/records.h"

namespace dlog::supervisor {

/// Fails with 40001 if another writer has appended to a topic in `message->unchanged`, that is, if
/// the topic has grown by more than the transaction's own records (`own`). Uncommitted records
/// count too, so if two commits each write and then validate, at least one sees the other (Tu et
/// al., "Speedy Transactions in Multicore In-Memory Databases", §4.4).
[[nodiscard]] port::Task<contract::Result<void>> check_unchanged(CommitContext* context,
                                                                 const ipc::WriteRecords* message,
                                                                 const WrittenSpans* own,
                                                                 Instant deadline);

/// Makes every later append to the topics in `message->unchanged` have a timestamp of at least
/// `commit_time`, and waits until the earlier ones are committed. A `check_unchanged` after that
/// covers all writes up to the commit, so the order of commit timestamps is a serial order (Taft et
/// al., "CockroachDB: The Resilient Geo-Distributed SQL Database", §3.4).
[[nodiscard]] port::Task<contract::Result<void>> close_reads(CommitContext* context,
                                                             const ipc::WriteRecords* message,
                                                             HybridTime commit_time,
                                                             Instant deadline);

}  // namespace dlog::supervisor
