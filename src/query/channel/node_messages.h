/// The types of engine/node.h as messages, and back.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "channel/messages/node.h"
#include "engine/node.h"

namespace dlog::channel {

/// `Data` is any message with the three fields of a lock.
template <class Data>
[[nodiscard]] engine::Lock lock_in(const Data& data) {
    return {.key = data.key, .is_pair = data.is_pair, .is_shared = data.is_shared};
}
template <class Data>
[[nodiscard]] Data lock_as(const engine::Lock& lock) {
    Data data;
    data.key = lock.key;
    data.is_pair = lock.is_pair;
    data.is_shared = lock.is_shared;
    return data;
}

[[nodiscard]] LockList to_message(std::span<const engine::SessionLock> locks);
[[nodiscard]] std::vector<engine::SessionLock> locks_in(const LockList& message);

[[nodiscard]] SessionList to_message(std::span<const engine::SessionInfo> sessions);
[[nodiscard]] std::vector<engine::SessionInfo> sessions_in(const SessionList& message);

[[nodiscard]] ActivityList::ActivityData to_message(std::int64_t session,
                                                    const engine::Activity& activity);
/// Cuts texts that are too long, and drops a phase and times that cannot be.
[[nodiscard]] engine::Activity activity_in(const ActivityList::ActivityData& message);

[[nodiscard]] RoleList to_message(std::span<const engine::Role> roles);
[[nodiscard]] std::vector<engine::Role> roles_in(const RoleList& message);

[[nodiscard]] RightList to_message(const engine::UserRights& rights);
[[nodiscard]] engine::UserRights rights_in(const RightList& message);

}  // namespace dlog::channel
