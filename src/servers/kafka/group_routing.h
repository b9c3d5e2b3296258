/// Requests that a group's coordinator answers.
#pragma once

#include <string_view>

#include "coordinators/groups.h"
#include "kafka/request.h"
#include "port/task.h"

namespace dlog::kafka {

// Operations that the client has no right to are refused with kGroupAuthorizationFailed.

/// Asks the coordinator of the group, whose core is where the member's connection is best off.
/// Called before the handler first waits; what `input` refers to lives until the answer is there.
[[nodiscard]] port::Task<coordinators::GroupAnswer> ask_own_group(const Request& request,
                                                                  std::string_view group_id,
                                                                  coordination::Input input);

/// Like `ask_own_group`, but for a client that is no member.
[[nodiscard]] port::Task<coordinators::GroupAnswer> ask_about_group(const Request& request,
                                                                    std::string_view group_id,
                                                                    coordination::Input input);

}  // namespace dlog::kafka
