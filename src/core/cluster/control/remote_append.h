/// Appends to a partition on whichever node leads it.
#pragma once

#include <expected>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "port/task.h"
#include "protocol/error_code.h"
#include "replicas/peers/call_error.h"

namespace dlog::node {
struct Core;
}

namespace dlog::control {

/// Appends a batch to the partition and returns kNone once it is committed. While the partition has
/// no leader, retries until the deadline. After kRequestTimedOut the batch may still be committed,
/// so a retry can write it twice.
[[nodiscard]] port::Task<protocol::ErrorCode> append_anywhere(node::Core* core, TopicId topic,
                                                              PartitionId partition, Buffer batch,
                                                              Instant deadline);

/// Handles the RPC that `append_anywhere` sends.
[[nodiscard]] port::Task<std::expected<Buffer, peers::CallError>> answer_append_call(
    node::Core* core, Buffer body);

}  // namespace dlog::control
