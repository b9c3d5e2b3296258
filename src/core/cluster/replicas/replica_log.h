/// Opens a replica's log, and records in the Raft journal how far it can be trusted
/// (docs/decisions/0085-damaged-replicas.md).
#pragma once

#include "base/ids.h"
#include "partition/partition.h"
#include "port/ports.h"
#include "port/task.h"
#include "storage/log_config.h"

namespace dlog::partition {
class Shard;
}

namespace dlog::replicas {

class GroupJournal;

/// The logs of one core, and the journal of their groups.
struct ReplicaLogs {
    const port::Ports& ports;
    partition::Shard& shard;
    GroupJournal& journal;
    NodeId self;
};

/// Runs crash recovery, like `Shard::open`. If the group has other voters, a finding that the log
/// is suspect or damaged is journaled before any file changes, because the repairs erase the
/// evidence. A cluster node must therefore open its logs only through this function. Returns
/// kCorrupt if the log cannot be read, and other replicas can replace it.
[[nodiscard]] port::Task<partition::Result<partition::PartitionPtr>> open_replica_log(
    ReplicaLogs logs, partition::PartitionKey key, storage::LogConfig config);

}  // namespace dlog::replicas
