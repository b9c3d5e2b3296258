/// Checks at a commit that the topics which a transaction has read are still the same.
#pragma once

#include "channel/messages/log.h"
#include "engine/error.h"
#include "port/task.h"
#include "sql/inner_client.h"
#include "sql/visibility.h"

namespace dlog::sql {

/// Fails with 40001 if a topic of the message's `unchanged` has more offsets behind its ends than
/// the records in `own` take. Records of open transactions count. So if two commits first write and
/// then check, at least one of them sees the other (Tu et al., "Speedy Transactions in Multicore
/// In-Memory Databases", §4.4).
[[nodiscard]] port::Task<engine::Result<void>> check_unchanged(InnerClient* client,
                                                               const channel::WriteRecords* message,
                                                               const WrittenTopics* own);

}  // namespace dlog::sql
