/// Requests receipts (inclusion proofs) and leaf hashes for the records of verified topics.
#pragma once

#include <cstdint>
#include <string>

#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "client/connection.h"
#include "client/error.h"
#include "port/task.h"
#include "protocol/messages/prove_leaves.h"

namespace dlog::client {

/// Returns the receipt of a record (docs/formats/receipt.md). Waits until the record is committed.
[[nodiscard]] port::Task<Result<std::string>> prove_record(Cluster& cluster, std::string topic,
                                                           std::int32_t partition, Offset offset,
                                                           Instant deadline);

/// Returns the hashes of a range of records that includes `offset`, with their proofs. The caller
/// must verify them. `known_size` is the log size from the previous response, or 0.
[[nodiscard]] port::Task<Result<RawResponse<protocol::ProveLeavesResponse>>> prove_leaves(
    Cluster& cluster, std::string topic, std::int32_t partition, Offset offset,
    std::int64_t known_size, Instant deadline);

/// Creates a topic for file hashes: verified, with one partition and unlimited retention. Returns
/// false if the topic already exists.
[[nodiscard]] port::Task<Result<bool>> make_notary(Cluster& cluster, std::string topic,
                                                   Instant deadline);

}  // namespace dlog::client
