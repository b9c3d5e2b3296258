/// Finds the end offsets of a backup without a snapshot. This serves Apache Kafka, mirror topics,
/// and the readable partitions of a topic that is partly unavailable.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "backup/error.h"
#include "backup/manifest.h"
#include "backup/source.h"
#include "client/cluster.h"
#include "port/task.h"

namespace dlog::backup {

/// Returns the offset range of each partition, up to its high watermark. The last stable offset
/// would omit committed records that follow an open transaction. `topics` must be in dependency
/// order.
[[nodiscard]] port::Task<Result<Ranges>> read_written_ranges(client::Cluster& cluster,
                                                             const std::vector<SavedTopic>* topics);

/// Returns the range of one partition, regardless of transactions and of the topic's other
/// partitions.
[[nodiscard]] port::Task<Result<Range>> read_range(client::Cluster& cluster, std::string topic,
                                                   std::int32_t partition);

}  // namespace dlog::backup
