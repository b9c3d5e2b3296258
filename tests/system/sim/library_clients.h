/// Workloads that use DLog's client library, because they need its protocol extensions.
#pragma once

#include <cstdint>
#include <set>

#include "clients.h"
#include "port/task.h"

namespace dlog::simtest {

/// Contenders acquire, renew, release and abandon one lease. No two may rely on it at the same
/// time, and each grant has a greater fencing token than all earlier ones. Counts the `grants`.
void contend_for_lease(Clients& clients, std::uint64_t seed, std::uint64_t& grants);

/// Writes numbered records to a topic with partitioning=range, and splits and merges its
/// partitions meanwhile. Adds the numbers to `acknowledged`.
port::Task<void> write_across_splits(Clients& clients, std::uint64_t seed,
                                     std::set<std::uint64_t>& acknowledged);
/// Each acknowledged record is there once, and each key's are in order. It counts as one of
/// `readings_missing`.
port::Task<void> check_splits(Clients& clients, std::set<std::uint64_t> acknowledged);

}  // namespace dlog::simtest
