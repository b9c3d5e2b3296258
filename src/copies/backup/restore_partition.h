/// Appends a saved partition to a copy in a cluster.
#pragma once

#include <string>

#include "backup/point_in_time.h"
#include "backup/destination.h"
#include "backup/error.h"
#include "backup/manifest.h"
#include "base/time.h"
#include "client/cluster.h"
#include "port/task.h"

namespace dlog::backup {

/// Reads the segments that decide how the partition ends at `time`.
[[nodiscard]] port::Task<Result<Ending>> find_ending(Destination at, const SavedPartition* saved,
                                                     Timestamp time, const TransactionSet* undone);

/// Returns the transactions that have records behind the partition's end at `time`.
[[nodiscard]] port::Task<Result<TransactionSet>> find_later_transactions(
    Destination at, const SavedPartition* saved, Timestamp time);

/// The topic that a restore writes to.
struct Copy {
    transfer::TopicDefinition definition;
    /// Its `mirror.source`, which names the backup and the time. So two restores with the same
    /// source write the same batches.
    std::string source;
};

/// Goes on where the copy ends, so it is safe to repeat.
[[nodiscard]] port::Task<Result<void>> restore_partition(Destination at, client::Cluster& cluster,
                                                         const Copy* copy,
                                                         const SavedPartition* saved,
                                                         const Ending* ending);

}  // namespace dlog::backup
