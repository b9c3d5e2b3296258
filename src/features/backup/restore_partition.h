/// Appends a saved partition to the restored topic in a cluster.
#pragma once

#include <string>

#include "backup/destination.h"
#include "backup/ending.h"
#include "backup/error.h"
#include "backup/manifest.h"
#include "client/cluster.h"
#include "port/task.h"

namespace dlog::backup {

/// The topic that a restore writes to.
struct Copy {
    transfer::TopicDefinition definition;
    /// The topic's `mirror.source`, which names the backup and the target time. Two restores with
    /// the same source therefore write the same batches.
    std::string source;
};

/// Resumes at the restored partition's end offset, so it is safe to retry.
[[nodiscard]] port::Task<Result<void>> restore_partition(Destination at, client::Cluster& cluster,
                                                         const Copy* copy,
                                                         const SavedPartition* saved,
                                                         const Ending* ending);

}  // namespace dlog::backup
