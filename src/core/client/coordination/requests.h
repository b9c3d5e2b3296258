/// Requests for Snowflake ids, timestamps and leases
/// (docs/guides/models/counters-ids-and-locks.md).
#pragma once

#include <cstdint>
#include <string>

#include "base/time.h"
#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"
#include "primitives/generator.h"
#include "primitives/lease.h"

namespace dlog::client {

/// The inner result is the node's decision. The outer error means that there is none.
template <class T>
using Decided = Result<primitives::Result<T>>;

/// Returns the first of `count` values from `node`, or from any node if that is negative.
/// Timestamps are greater than `after`. Retries until the deadline.
[[nodiscard]] port::Task<Decided<std::int64_t>> generate_ids(Cluster& cluster,
                                                             primitives::Series series,
                                                             std::int64_t count, std::int64_t after,
                                                             Instant deadline,
                                                             NodeId node = NodeId(-1));

/// Returns false if a topic with this name exists.
[[nodiscard]] port::Task<Result<bool>> create_lease_table(Cluster& cluster, std::string table,
                                                          std::int32_t partitions,
                                                          Instant deadline);

struct GrantedLease : primitives::Lease {
    /// After kAcquire and kRenew: no other holder gets the lease before this time.
    Instant valid_until = {};
};

/// Sends the request to the leader of the name's partition, and retries until the deadline. With
/// `may_create`, kAcquire creates a missing table. After an outer error, the request may have taken
/// effect. A lease that was granted in this way ends with its TTL.
[[nodiscard]] port::Task<Decided<GrantedLease>> update_lease(Cluster& cluster, std::string table,
                                                             primitives::LeaseRequest request,
                                                             Instant deadline,
                                                             bool may_create = true);

/// Repeats kAcquire while another holder has the lease, until `wait_until`. Waiters are not queued.
[[nodiscard]] port::Task<Decided<GrantedLease>> await_lease(Cluster& cluster, std::string table,
                                                            primitives::LeaseRequest request,
                                                            Instant wait_until);

/// Returns `prefix` and a random suffix, so that no other contender has this holder name.
[[nodiscard]] std::string unique_holder(Cluster& cluster, std::string_view prefix);

}  // namespace dlog::client
