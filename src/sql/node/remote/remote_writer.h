/// Writes records through the node.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "contract/commit_lock.h"
#include "remote/node_link.h"

namespace dlog::remote {

/// Callbacks into the writer's session.
struct WriterHooks {
    /// Returns whether the user is already known to have write access to the topic.
    std::function<bool(const contract::Topic& topic)> may_write;
    /// Called after DDL, and when the node rejects records, possibly because their topic has
    /// changed.
    std::function<void()> forget_topics;
    /// Whether the topic's subjects have changed since it was looked up.
    std::function<bool(const contract::Topic&)> has_new_schemas;
    /// Optional. See `contract::CommitLock`.
    contract::CommitLock::Acquire acquire_lock = {};
};

/// Opens a writer. It buffers up to one batch of records until the commit; larger writes are sent
/// to the node earlier. `number` must be unique in the session.
[[nodiscard]] std::unique_ptr<contract::Writer> open_writer(NodeLink& link, std::int64_t session,
                                                            std::int64_t number, WriterHooks hooks);

}  // namespace dlog::remote
