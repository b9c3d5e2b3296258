/// Validates at commit that the topics a transaction has read are unchanged.
#pragma once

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
                                                                 const WrittenSpans* own);

}  // namespace dlog::supervisor
