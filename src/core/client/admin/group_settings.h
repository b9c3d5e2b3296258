/// Changes the offsets of a group from outside.
#pragma once

#include "client/admin/admin.h"
#include "client/admin/groups.h"

namespace dlog::client {

/// Sets the offsets of a group of any type. Fails with kUnknownMemberId if the group has members.
[[nodiscard]] port::Task<Result<void>> set_group_offsets(Cluster& cluster, std::string group,
                                                         std::vector<CommittedOffset> offsets,
                                                         Instant deadline);

}  // namespace dlog::client
