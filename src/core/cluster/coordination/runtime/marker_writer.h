/// Writes transaction markers to partitions that this node leads.
#pragma once

#include <cstdint>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "port/task.h"
#include "protocol/error_code.h"
#include "record/end_marker.h"

namespace dlog::node {
struct Core;
}

namespace dlog::coordinators {

/// A marker and its destination partition.
struct PlacedMarker {
    TopicId topic;
    PartitionId partition;
    record::EndMarker marker;
    /// Kafka's transaction.version of the producer.
    std::int16_t version = 0;
};

/// Writes all markers concurrently, each on its partition's core, and waits until they are durable
/// or the deadline passes. Returns one error code per marker, in order. A duplicate marker of a
/// completed transaction returns kNone.
[[nodiscard]] port::Task<std::vector<protocol::ErrorCode>> write_markers(
    node::Core* home, std::vector<PlacedMarker> markers, Instant deadline);

}  // namespace dlog::coordinators
