#include "kafka/group_routing.h"

#include <optional>
#include <utility>

#include "kafka/affinity.h"
#include "kafka/authorization.h"
#include "node/core.h"

namespace dlog::kafka {

namespace {

/// A group has its coordinator for good, and members ask seldom: a few requests to it and to
/// nothing else in between say where a connection belongs.
constexpr std::uint32_t kGroupVisits = Affinity::kWindow / 4;

port::Task<coordinators::GroupAnswer> refuse_group() {
    co_return std::unexpected(protocol::ErrorCode::kGroupAuthorizationFailed);
}

}  // namespace

port::Task<coordinators::GroupAnswer> ask_own_group(const Request& request,
                                                    std::string_view group_id,
                                                    coordination::Input input) {
    const std::optional<CoreId> owner = coordinators::core_of_group(*request.core, group_id);
    if (owner) request.affinity->visited(*owner, kGroupVisits);
    return ask_about_group(request, group_id, std::move(input));
}

port::Task<coordinators::GroupAnswer> ask_about_group(const Request& request,
                                                      std::string_view group_id,
                                                      coordination::Input input) {
    if (!may_use_group(request, group_id)) return refuse_group();
    return coordinators::ask_group(*request.core, group_id, std::move(input));
}

}  // namespace dlog::kafka
