/// Lets the leader of a partition store a share group's progress at the group's coordinator.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/buffer.h"
#include "base/ids.h"
#include "coordination/group/share_progress.h"
#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::coordinators {

struct ShareWrite {
    std::string group_id;
    TopicId topic;
    std::int32_t partition = 0;
    coordination::ShareProgress progress;
};

/// Makes one attempt at a `coordination::WriteShareProgress`, on this node or another. After an
/// error of the coordinator or the network, the write may still take effect.
[[nodiscard]] port::Task<coordination::ShareProgressReply> write_share_progress(node::Core* home,
                                                                                ShareWrite write);

/// The RPC handler for `write_share_progress`. Returns nullopt to reject the request.
[[nodiscard]] port::Task<std::optional<Buffer>> serve_share_progress_call(node::Core& core,
                                                                          Buffer request);

}  // namespace dlog::coordinators
