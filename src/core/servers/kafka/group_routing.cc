#include "kafka/group_routing.h"

#include <optional>
#include <utility>

#include "access/tenant.h"
#include "guard/tenants/accounts.h"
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

port::Task<coordinators::GroupResult> call_within_limits(const Request* request,
                                                         std::string_view group_id,
                                                         coordination::Input input) {
    const auto* const commit = std::get_if<coordination::Commit>(&input);
    if (!co_await admit_group_write(request, group_id,
                                    commit == nullptr ? nullptr : &commit->request))
        co_return std::unexpected(protocol::ErrorCode::kPolicyViolation);
    co_return co_await coordinators::call_group(*request->core, group_id, std::move(input));
}

template <class... Kinds>
bool is_any_input(const coordination::Input& input) {
    return (std::holds_alternative<Kinds>(input) || ...);
}

bool may_enlarge_group(const Request& request, const coordination::Input& input) {
    // The ordinary heartbeats of members must not wait, and a member must be able to leave.
    constexpr std::size_t kSmallHeartbeatBytes = 1024;
    const auto is_growing_heartbeat = [&](const auto& one) {
        if constexpr (requires {
                          one.request.member_epoch;
                          one.caller;
                      })
            return one.request.member_epoch == 0 || request.body.size() > kSmallHeartbeatBytes;
        return false;
    };
    return is_any_input<coordination::Join, coordination::Sync, coordination::Commit>(input) ||
           std::visit(is_growing_heartbeat, input);
}

}  // namespace

port::Task<bool> admit_group_write(const Request* request, std::string_view group_id,
                                   const protocol::OffsetCommitRequest* commit) {
    constexpr std::size_t kNanosecondsPerByte = 500;  // 2 MB/s
    constexpr std::size_t kOffsetRecordBytes = 48;
    const std::string_view tenant = access::tenant_of(*request->caller);
    if (tenant.empty()) co_return true;
    if (group_id.size() > tenants::kCoordinatedIdBytesMax) co_return false;
    std::size_t bytes = request->body.size();
    if (commit != nullptr) {
        for (const auto& topic : commit->topics)
            bytes += topic.partitions.size() *
                     (kOffsetRecordBytes + group_id.size() + topic.name.size());
    }
    node::Core* const core = request->core;
    co_await tenants::Accounts::throttle(
        core, tenant, tenants::Work::kGroupWrites,
        nanoseconds(static_cast<std::int64_t>(bytes * kNanosecondsPerByte)), &core->stopping);
    co_return tenants::Accounts::admit_coordination(*core, group_id, bytes);
}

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
    if (may_enlarge_group(request, input) && !access::tenant_of(*request.caller).empty())
        return call_within_limits(&request, group_id, std::move(input));
    return coordinators::call_group(*request.core, group_id, std::move(input));
}

}  // namespace dlog::kafka
