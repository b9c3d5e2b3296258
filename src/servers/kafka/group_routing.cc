#include "kafka/group_routing.h"

#include <optional>
#include <utility>

#include "kafka/authorization.h"
#include "kafka/core_affinity.h"
#include "node/core.h"
#include "node/peer_address.h"

namespace dlog::kafka {

namespace {

/// The weight of a group request in the connection's `Affinity`. A group's coordinator is stable
/// and members send few requests, so a few consecutive ones are enough to move the connection to
/// the coordinator's core.
constexpr std::uint32_t kGroupVisits = Affinity::kWindow / 4;

port::Task<coordinators::GroupResult> reject_group() {
    co_return std::unexpected(protocol::ErrorCode::kGroupAuthorizationFailed);
}

}  // namespace

std::string host_of(std::string_view peer) {
    return "/" + node::address_of_peer(peer);
}

port::Task<coordinators::GroupResult> route_member_request(const Request& request,
                                                           std::string_view group_id,
                                                           coordination::Input input) {
    const std::optional<CoreId> owner = coordinators::core_of_group(*request.core, group_id);
    if (owner) request.affinity->visited(*owner, kGroupVisits);
    return route_group_request(request, group_id, std::move(input));
}

port::Task<coordinators::GroupResult> route_group_request(const Request& request,
                                                          std::string_view group_id,
                                                          coordination::Input input) {
    if (!may_use_group(request, group_id)) return reject_group();
    return coordinators::call_group(*request.core, group_id, std::move(input));
}

}  // namespace dlog::kafka
