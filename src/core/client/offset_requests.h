/// Groups ListOffsets requests by partition leader.
#pragma once

#include <cstdint>
#include <map>

#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "protocol/messages/list_offsets.h"

namespace dlog::client {

using OffsetRequests = std::map<NodeId, protocol::ListOffsetsRequest>;

/// Adds a partition of `topic` to its leader's request; skips a partition without a leader. Add the
/// partitions of one topic consecutively.
void add_offset_request(OffsetRequests& requests, const TopicInfo& topic, std::int32_t partition,
                        Timestamp time);

}  // namespace dlog::client
