/// Opens a partition's log: reads the checkpoint, scans the data after it, repairs and syncs.
#pragma once

#include <memory>

#include "partition/partition.h"
#include "partition/partition_directory.h"
#include "partition/segment_marker.h"
#include "port/task.h"
#include "storage/log_config.h"

namespace dlog::storage {
class Log;
}

namespace dlog::partition {

struct ShardServices;

/// Logs each recovery finding with its file and position. Deletes only a torn tail, and logs that.
/// Returns kStorageFailed on an I/O error. With `evidence.on_damage`, returns kCorrupt if the
/// checkpoint or the last segment cannot be read. Without, returns kFilesMissing, with nothing
/// changed, if the log ends before the segment that `marker` names. `epoch` is the leader epoch of
/// new records, or kNoEpoch.
[[nodiscard]] port::Task<Result<std::unique_ptr<storage::Log>>> open_log(
    ShardServices& services, PartitionDirectory& dir, SegmentMarker marker,
    storage::LogConfig config, LeaderEpoch epoch, RaftEvidence evidence);

}  // namespace dlog::partition
