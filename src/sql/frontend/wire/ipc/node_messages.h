/// Converts the types of contract/node.h to and from IPC messages.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "contract/node.h"
#include "wire/ipc/messages/node.h"

namespace dlog::ipc {

/// The most keys in one AcquireLocks request.
inline constexpr std::size_t kLockKeysMax = 1024;

/// `Data` is any message with the three fields of a lock.
template <class Data>
[[nodiscard]] contract::Lock lock_in(const Data& data) {
    return {.key = data.key, .is_pair = data.is_pair, .is_shared = data.is_shared};
}
template <class Data>
[[nodiscard]] Data lock_as(const contract::Lock& lock) {
    Data data;
    data.key = lock.key;
    data.is_pair = lock.is_pair;
    data.is_shared = lock.is_shared;
    return data;
}

[[nodiscard]] LockList to_message(std::span<const contract::SessionLock> locks);
[[nodiscard]] std::vector<contract::SessionLock> locks_in(const LockList& message);

[[nodiscard]] SessionList to_message(std::span<const contract::SessionInfo> sessions);
[[nodiscard]] std::vector<contract::SessionInfo> sessions_in(const SessionList& message);

[[nodiscard]] ActivityList::ActivityData to_message(std::int64_t session,
                                                    const contract::Activity& activity);
/// Truncates overlong strings, and discards an invalid phase or timestamp.
[[nodiscard]] contract::Activity activity_in(const ActivityList::ActivityData& message);

[[nodiscard]] RoleList to_message(std::span<const contract::Role> roles);
[[nodiscard]] std::vector<contract::Role> roles_in(const RoleList& message);

[[nodiscard]] PrivilegeList to_message(const contract::UserPrivileges& privileges);
[[nodiscard]] contract::UserPrivileges privileges_in(const PrivilegeList& message);

}  // namespace dlog::ipc
