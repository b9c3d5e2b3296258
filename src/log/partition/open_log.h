/// Opens a partition's log: reads the checkpoint and what may be torn behind it, repairs, syncs.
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

/// Logs with file and position what recovery found. kStorageFailed when the device refuses; nothing
/// on the disk is deleted but a torn tail, and the log says so. kFilesMissing, with nothing
/// changed, if the log ends before the segment that `marker` names.
[[nodiscard]] port::Task<Result<std::unique_ptr<storage::Log>>> open_log(ShardServices& services,
                                                                         PartitionFolder& folder,
                                                                         SegmentMarker marker,
                                                                         storage::LogConfig config);

}  // namespace dlog::partition
