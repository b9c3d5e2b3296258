/// Heartbeat, session expiry, LeaveGroup, commit validation and DescribeGroups for classic groups.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "coordination/group/classic_groups.h"
#include "coordination/group/range_assignment.h"

namespace dlog::coordination {

namespace {

using protocol::DescribeGroupsResponse;
using protocol::ErrorCode;

}  // namespace

void ClassicGroups::beat(Step& step, const Heartbeat& beat) {
    protocol::HeartbeatResponse response;
    response.error_code = admit_heartbeat(step, beat);
    step.reply(beat.ticket, std::move(response));
}

ErrorCode ClassicGroups::admit_heartbeat(Step& step, const Heartbeat& beat) {
    const protocol::HeartbeatRequest& request = beat.request;
    if (request.group_id.empty()) return ErrorCode::kInvalidGroupId;
    ClassicGroup* const group = find(request.group_id);
    if (group == nullptr) return ErrorCode::kUnknownMemberId;
    const ErrorCode error = group->check_member(request.member_id, request.group_instance_id);
    if (error != ErrorCode::kNone) return error;
    if (request.generation_id != group->generation) return ErrorCode::kIllegalGeneration;
    begin_session(step, *group, *group->find(request.member_id));
    // The check reads all members, so only one member's heartbeats run it.
    if (group->state == GroupState::kStable && group->leads(request.member_id) &&
        has_stale_hash_ranges(step, *group, beat.caller)) {
        rebalance(step, *group);
    }
    return group->state == GroupState::kPreparingRebalance ? ErrorCode::kRebalanceInProgress
                                                           : ErrorCode::kNone;
}

void ClassicGroups::begin_session(Step& step, ClassicGroup& group, ClassicMember& member) {
    member.deadline = step.after(member.session_timeout);
    wake_by(group, member.deadline);
}

void ClassicGroups::expire_sessions(Step& step, ClassicGroup& group) {
    const Instant now = step.now.instant;
    timetable_.forget(group.id, group.slot);
    const auto expired =
        std::erase_if(group.pending, [&](const auto& id) { return id.second <= now; });
    std::vector<std::string> gone;
    for (auto& [member_id, member] : group.members()) {
        if (member.deadline > now) continue;
        // A member with a pending request counts as alive.
        if ((member.joining && !member.is_new) || member.syncing) {
            begin_session(step, group, member);
        } else {
            gone.push_back(member_id);
        }
    }
    for (const std::string& member_id : gone) {
        remove_member(step, group, member_id, ErrorCode::kUnknownMemberId);
    }
    if (!gone.empty()) {
        rebalance_or_complete(step, group);
    } else if (expired > 0) {
        complete_join_if_ready(step, group);
    }
    if (group.join_at <= now) on_join_time(step, group);
    if (group.sync_at <= now) on_sync_time(step, group);

    Instant next = std::min(group.join_at, group.sync_at);
    for (const auto& [member_id, until] : group.pending) next = std::min(next, until);
    for (const auto& [member_id, member] : group.members()) next = std::min(next, member.deadline);
    DLOG_ASSERT(next > now, group.id);
    wake_by(group, next);
}

void ClassicGroups::remove_member(Step& step, ClassicGroup& group, const std::string& member_id,
                                  ErrorCode error) {
    ClassicMember* const member = group.find(member_id);
    DLOG_ASSERT(member != nullptr, member_id);
    reject_waiting(step, group, *member, error);
    group.remove(member_id);
}

void ClassicGroups::leave(Step& step, const Leave& leave) {
    protocol::LeaveGroupResponse response;
    if (leave.request.group_id.empty()) {
        response.error_code = ErrorCode::kInvalidGroupId;
        return step.reply(leave.ticket, std::move(response));
    }
    ClassicGroup* const group = find(leave.request.group_id);
    bool has_changed = false;
    for (const auto& each : leave.request.members) {
        auto& out = response.members.emplace_back();
        out.member_id = each.member_id;
        out.group_instance_id = each.group_instance_id;
        out.error_code = ErrorCode::kUnknownMemberId;
        if (group == nullptr) continue;
        std::string member_id = each.member_id;
        if (member_id.empty() && each.group_instance_id) {
            // An operator can remove a static member by its instance id alone.
            const std::string* const holder = group->static_member(*each.group_instance_id);
            if (holder != nullptr) member_id = *holder;
        }
        if (group->pending.erase(member_id) > 0) {
            out.error_code = ErrorCode::kNone;
            has_changed = true;
            continue;
        }
        out.error_code = group->check_member(member_id, each.group_instance_id);
        if (out.error_code != ErrorCode::kNone) continue;
        remove_member(step, *group, member_id, ErrorCode::kUnknownMemberId);
        has_changed = true;
    }
    if (has_changed && group->state == GroupState::kPreparingRebalance) {
        complete_join_if_ready(step, *group);
    } else if (has_changed && group->state != GroupState::kEmpty) {
        rebalance(step, *group);
    }
    step.reply(leave.ticket, std::move(response));
}

ErrorCode ClassicGroups::admit_commit(Step& step, ClassicGroup& group,
                                      const protocol::OffsetCommitRequest& request,
                                      bool is_in_transaction) {
    const bool is_simple = request.generation_id_or_member_epoch < 0;
    if (is_simple && group.state == GroupState::kEmpty) return ErrorCode::kNone;
    if (is_simple && request.member_id.empty() && !request.group_instance_id) {
        // Transactional clients older than KIP-447 do not send a member id.
        return is_in_transaction ? ErrorCode::kNone : ErrorCode::kUnknownMemberId;
    }
    const ErrorCode error = group.check_member(request.member_id, request.group_instance_id);
    if (error != ErrorCode::kNone) return error;
    if (request.generation_id_or_member_epoch != group.generation) {
        return ErrorCode::kIllegalGeneration;
    }
    if (is_in_transaction) return ErrorCode::kNone;
    if (group.state == GroupState::kCompletingRebalance) return ErrorCode::kRebalanceInProgress;
    begin_session(step, group, *group.find(request.member_id));
    return ErrorCode::kNone;
}

DescribeGroupsResponse::DescribedGroup ClassicGroups::describe(const ClassicGroup& group,
                                                               std::vector<Buffer>& backing) {
    DescribeGroupsResponse::DescribedGroup result;
    result.group_id = group.id;
    result.group_state = group_state_name(group.state);
    result.protocol_type = group.protocol_type.value_or("");
    const bool is_stable = group.state == GroupState::kStable;
    if (is_stable) result.protocol_data = group.protocol_name.value_or("");
    for (const auto& [member_id, member] : group.members()) {
        auto& out = result.members.emplace_back();
        out.member_id = member_id;
        out.group_instance_id = member.instance_id;
        out.client_id = member.client_id;
        out.client_host = member.client_host;
        backing.push_back(member.assignment);
        out.member_assignment = member.assignment.view();
        if (!is_stable) continue;
        backing.push_back(member.metadata(*group.protocol_name));
        out.member_metadata = backing.back().view();
    }
    return result;
}

ClassicGroup* ClassicGroups::find(std::string_view group_id) {
    const auto found = groups_.find(group_id);
    return found == groups_.end() ? nullptr : found->second.get();
}

ClassicGroup& ClassicGroups::create(std::string_view group_id) {
    auto group = std::make_unique<ClassicGroup>(std::string(group_id));
    ClassicGroup& result = *group;
    put(std::move(group));
    return result;
}

void ClassicGroups::put(std::unique_ptr<ClassicGroup> group) {
    if (ClassicGroup* const old = find(group->id); old != nullptr) erase(*old);
    std::string key = group->id;
    groups_.emplace(std::move(key), std::move(group));
}

void ClassicGroups::erase(ClassicGroup& group) {
    timetable_.forget(group.id, group.slot);
    groups_.erase(groups_.find(group.id));
}

void ClassicGroups::begin_sessions(Step& step) {
    for (const auto& [group_id, group] : groups_) {
        for (auto& [member_id, member] : group->members()) begin_session(step, *group, member);
    }
}

}  // namespace dlog::coordination
