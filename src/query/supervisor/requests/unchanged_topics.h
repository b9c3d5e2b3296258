/// Checks at a commit that the topics which a transaction has read are still the same.
#pragma once

#include "ipc/messages/log.h"
#include "contract/error.h"
#include "port/task.h"
#include "supervisor/internal_client.h"
#include "supervisor/requests/visibility.h"

namespace dlog::supervisor {

/// Fails with 40001 if a topic of the message's `unchanged` has more offsets behind its ends than
/// the records in `own` take. Records of open transactions count. So if two commits first write and
/// then check, at least one of them sees the other (Tu et al., "Speedy Transactions in Multicore
/// In-Memory Databases", §4.4).
[[nodiscard]] port::Task<contract::Result<void>> check_unchanged(InnerClient* client,
                                                               const ipc::WriteRecords* message,
                                                               const WrittenTopics* own);

}  // namespace dlog::supervisor
