/// Appends one batch to a partition, on the condition that it starts at a given offset.
#pragma once

#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "port/task.h"
#include "registry/confluent/records.h"

namespace dlog::registry {

/// Returns true if the records are at the offset `end` of partition 0, and false if others are.
///
/// 1. The batch names `end` in a header, and the leader rejects it if the log ends elsewhere.
/// 2. So it can be sent again after any failure, and is still written at most once.
/// 3. After a failure, a rejection may be caused by the batch itself. The log then shows whether
///    it is there. An equal batch of another node counts too, because it has the same effect.
[[nodiscard]] port::Task<confluent::Result<bool>> append_at(
    client::Cluster* cluster, std::string topic, Offset end,
    std::vector<confluent::EncodedRecord> records, Instant deadline);

/// Returns the error for a failed request about `_schemas`.
[[nodiscard]] std::unexpected<confluent::Error> unavailable(const client::Error& error);

}  // namespace dlog::registry
