/// Routes requests to a consumer group's coordinator.
#pragma once

#include <string>
#include <string_view>

#include "coordination/runtime/groups.h"
#include "kafka/request.h"
#include "port/task.h"

namespace dlog::kafka {

/// Returns a member's host as Kafka shows it, which is how Java prints an address.
[[nodiscard]] std::string host_of(std::string_view peer);

/// Delays the request if its tenant writes too fast to `__consumer_offsets`. Returns false if it
/// exceeds the tenant's limit. `commit` may be null.
[[nodiscard]] port::Task<bool> admit_group_write(const Request* request, std::string_view group_id,
                                                 const protocol::OffsetCommitRequest* commit);

// Unauthorized operations are rejected with kGroupAuthorizationFailed.

/// Sends `input` to the group coordinator, and records the coordinator's core in the connection's
/// `Affinity`. Call it before the handler first suspends. The data that `input` refers to must stay
/// valid until the result is returned.
[[nodiscard]] port::Task<coordinators::GroupResult> route_member_request(const Request& request,
                                                                         std::string_view group_id,
                                                                         coordination::Input input);

/// Like `route_member_request`, but for a client that is not a group member, so it does not
/// influence which core serves the connection.
[[nodiscard]] port::Task<coordinators::GroupResult> route_group_request(const Request& request,
                                                                        std::string_view group_id,
                                                                        coordination::Input input);

}  // namespace dlog::kafka
