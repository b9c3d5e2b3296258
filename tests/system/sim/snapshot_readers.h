/// Clients that read at snapshots through ListRanges and Fetch (docs/decisions/0041-snapshots.md):
/// - A snapshot has each transaction whole, or not at all.
/// - A new snapshot has every write that was acknowledged or read before it was requested.
/// - A second read at a snapshot has the same records, or fails.
/// - The records before a cut's stable end are in every later cut.
/// - No reader waits for an open transaction.
#pragma once

#include <cstdint>
#include <vector>

#include "clients.h"
#include "port/task.h"
#include "transactions.h"

namespace dlog::simtest {

/// Reads the applications' topic until the clients stop producing.
port::Task<void> read_step_snapshots(Clients& clients, StepHistory& steps, ApplicationsPlan plan,
                                     std::uint64_t seed);
/// Returns after one checked read, which must succeed although a transaction may stay open.
port::Task<void> read_last_step_snapshot(Clients& clients, StepHistory& steps,
                                         ApplicationsPlan plan);

/// Checks the cuts of partitions without transactions, until the clients stop producing.
port::Task<void> check_plain_cuts(Clients& clients, std::vector<Target>& targets,
                                  std::uint64_t seed);

}  // namespace dlog::simtest
