/// Writes records through the node.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "contract/log.h"
#include "remote/node_link.h"

namespace dlog::remote {

/// The writer's session.
struct WriterHooks {
    /// Whether it is known that the user may write to the topic.
    std::function<bool(const contract::Topic& topic)> may_write;
    /// The node has refused records, perhaps since their topic has changed.
    std::function<void()> has_failed;
};

/// Sends what fits into one batch at the commit, and larger writes on their way there. `number` is
/// new within the session.
[[nodiscard]] std::unique_ptr<contract::Writer> open_writer(NodeLink& link, std::int64_t session,
                                                          std::int64_t number, WriterHooks hooks);

}  // namespace dlog::remote
