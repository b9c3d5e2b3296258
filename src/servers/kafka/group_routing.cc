#include "kafka/group_routing.h"

#include <optional>
#include <utility>

#include "kafka/authorization.h"
#include "kafka/core_affinity.h"
#include "node/core.h"
#include "node/peer_address.h"
#include "tenants/accounts.h"

namespace dlog::kafka {

namespace {

/// The weight of a group request in the connection's `Affinity`. A group's coordinator is stable
/// and members send few requests, so a few consecutive ones are enough to move the connection to
/// the coordinator's core.
constexpr std::uint32_t kGroupVisits = Affinity::kWindow / 4;

port::Task<coordinators::GroupResult> reject_group(protocol::ErrorCode error) {
    co_return std::unexpected(error);
}

template <class... Kinds>
bool is_any_input(const coordination::Input& input) {
    return (std::holds_alternative<Kinds>(input) || ...);
}

bool may_enlarge_group(const coordination::Input& input) {
    return is_any_input<coordination::Join, coordination::Sync, coordination::Commit,
                        coordination::ConsumerHeartbeat, coordination::ShareHeartbeat,
                        coordination::StreamsHeartbeat>(input);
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
    if (!may_use_group(request, group_id))
        return reject_group(protocol::ErrorCode::kGroupAuthorizationFailed);
    if (may_enlarge_group(input) &&
        !tenants::Accounts::admit_coordination(*request.core, group_id, request.body.size()))
        return reject_group(protocol::ErrorCode::kPolicyViolation);
    return coordinators::call_group(*request.core, group_id, std::move(input));
}

}  // namespace dlog::kafka
