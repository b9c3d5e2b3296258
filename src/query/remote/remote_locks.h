/// The row and table locks of one transaction, from outside the node process.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "contract/locks.h"
#include "remote/node_link.h"

namespace dlog::remote {

/// Lets the session's host run other statements while one waits for another session.
struct WaitHooks {
    /// Returns false if too many statements are waiting.
    std::function<bool()> begin;
    std::function<void()> end;
    /// Called after each response to a lock request, whose last holder may have run DDL. Optional.
    std::function<void()> refresh_topics = {};
};

/// `number` is unique in the session. `link` must outlive the result.
[[nodiscard]] std::shared_ptr<contract::Locks> open_locks(NodeLink& link, std::int64_t session,
                                                          std::int64_t number, WaitHooks waits);

}  // namespace dlog::remote
