/// Rebalances of classic groups: the join phase, SyncGroup, and their timeouts.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "coordination/group/classic_groups.h"
#include "coordination/group/range_assignment.h"

namespace dlog::coordination {

namespace {

using protocol::ErrorCode;
using protocol::JoinGroupResponse;
using protocol::SyncGroupRequest;
using protocol::SyncGroupResponse;

void reject_sync(Step& step, const Sync& sync, ErrorCode error) {
    SyncGroupResponse response;
    response.error_code = error;
    step.reply(sync.ticket, std::move(response));
}

SyncGroupResponse sync_reply(const ClassicGroup& group, const ClassicMember& member) {
    SyncGroupResponse response;
    response.protocol_type = group.protocol_type;
    response.protocol_name = group.protocol_name;
    response.assignment = member.assignment.view();
    return response;
}

bool contradicts(const std::optional<std::string>& theirs, const std::optional<std::string>& ours) {
    return theirs && ours && *theirs != *ours;
}

ErrorCode check_sync(const ClassicGroup& group, const SyncGroupRequest& request) {
    const ErrorCode error = group.check_member(request.member_id, request.group_instance_id);
    if (error != ErrorCode::kNone) return error;
    if (request.generation_id != group.generation) return ErrorCode::kIllegalGeneration;
    if (contradicts(request.protocol_type, group.protocol_type) ||
        contradicts(request.protocol_name, group.protocol_name)) {
        return ErrorCode::kInconsistentGroupProtocol;
    }
    if (group.state == GroupState::kPreparingRebalance) return ErrorCode::kRebalanceInProgress;
    return ErrorCode::kNone;
}

bool is_assignment_too_large(const ClassicGroup& group, const SyncGroupRequest& request,
                             const GroupSettings& settings) {
    std::size_t bytes = group.content_bytes();
    for (const auto& each : request.assignments)
        bytes += each.assignment.size() + kClassicFieldBytes;
    return !settings.fits_record(bytes);
}

void assign(ClassicGroup& group, const SyncGroupRequest& request) {
    for (auto& [member_id, member] : group.members()) member.assignment = Buffer();
    for (const auto& each : request.assignments) {
        ClassicMember* const member = group.find(each.member_id);
        if (member != nullptr) member->assignment = Buffer::copy_of(each.assignment);
    }
}

}  // namespace

void ClassicGroups::reject_waiting(Step& step, ClassicGroup& group, ClassicMember& member,
                                   ErrorCode error) {
    if (member.joining) {
        JoinGroupResponse response;
        response.error_code = error;
        response.member_id = member.id;
        step.reply(*member.joining, std::move(response));
        group.set_joining(member, std::nullopt);
    }
    if (member.syncing) {
        SyncGroupResponse response;
        response.error_code = error;
        step.reply(*member.syncing, std::move(response));
        member.syncing.reset();
    }
}

void ClassicGroups::rebalance_or_complete(Step& step, ClassicGroup& group) {
    if (group.state != GroupState::kPreparingRebalance) return rebalance(step, group);
    complete_join_if_ready(step, group);
}

void ClassicGroups::complete_join_if_ready(Step& step, ClassicGroup& group) {
    // The initial rebalance waits out its delay even if all known members have joined.
    if (group.state != GroupState::kPreparingRebalance || group.is_first) return;
    if (group.have_all_joined()) complete_join(step, group);
}

void ClassicGroups::rebalance(Step& step, ClassicGroup& group) {
    DLOG_ASSERT(group.state != GroupState::kPreparingRebalance, group.id);
    for (auto& [member_id, member] : group.members()) {
        member.has_synced = false;
        if (group.state != GroupState::kCompletingRebalance) continue;
        member.assignment = Buffer();
        if (!member.syncing) continue;
        SyncGroupResponse response;
        response.error_code = ErrorCode::kRebalanceInProgress;
        step.reply(*member.syncing, std::move(response));
        member.syncing.reset();
        begin_session(step, group, member);
    }
    group.sync_at = kNever;
    group.is_first = group.state == GroupState::kEmpty;
    group.has_newcomer = false;
    group.enter(GroupState::kPreparingRebalance, step.now.wall);

    const Duration delay = step.settings.initial_rebalance_delay;
    if (group.is_first && delay.ns > 0) {
        group.delay_remaining = std::max(group.rebalance_timeout() - delay, Duration{});
        group.join_at = step.after(delay);
    } else if (group.is_first || group.have_all_joined()) {
        return complete_join(step, group);
    } else {
        group.join_at = step.after(group.rebalance_timeout());
    }
    wake_by(group, group.join_at);
}

void ClassicGroups::on_join_time(Step& step, ClassicGroup& group) {
    DLOG_ASSERT(group.state == GroupState::kPreparingRebalance, group.id);
    if (!group.is_first || !group.has_newcomer || group.delay_remaining.ns <= 0) {
        return complete_join(step, group);
    }
    const Duration delay = std::min(step.settings.initial_rebalance_delay, group.delay_remaining);
    group.has_newcomer = false;
    group.delay_remaining = std::max(group.delay_remaining - delay, Duration{});
    group.join_at = step.after(delay);
    wake_by(group, group.join_at);
}

void ClassicGroups::complete_join(Step& step, ClassicGroup& group) {
    DLOG_ASSERT(group.state == GroupState::kPreparingRebalance, group.id);
    group.join_at = kNever;
    // Static members that have not rejoined stay until their session expires.
    std::vector<std::string> absent;
    for (const auto& [member_id, member] : group.members()) {
        if (!member.joining && !member.is_static()) absent.push_back(member_id);
    }
    for (const std::string& member_id : absent) {
        remove_member(step, group, member_id, ErrorCode::kUnknownMemberId);
    }
    if (!group.members().empty() && !group.elect_leader()) {
        group.join_at = step.after(group.rebalance_timeout());
        return wake_by(group, group.join_at);
    }
    group.generation = group.generation == INT32_MAX ? 0 : group.generation + 1;
    group.is_first = false;
    if (group.members().empty()) {
        group.protocol_name.reset();
        group.enter(GroupState::kEmpty, step.now.wall);
        step.effects.records.push_back(group.record());
        return;
    }
    group.protocol_name = group.elect_protocol();
    group.enter(GroupState::kCompletingRebalance, step.now.wall);
    for (auto& [member_id, member] : group.members()) {
        member.has_synced = false;
        member.is_new = false;
        begin_session(step, group, member);
        if (!member.joining) continue;
        JoinGroupResponse response = join_reply(group, member_id);
        std::vector<Buffer> backing;
        if (group.leads(member_id)) add_member_list(group, response, backing);
        step.reply(*member.joining, std::move(response), std::move(backing));
        group.set_joining(member, std::nullopt);
    }
    group.sync_at = step.after(group.rebalance_timeout());
    wake_by(group, group.sync_at);
}

void ClassicGroups::sync(Step& step, const Sync& sync) {
    const SyncGroupRequest& request = sync.request;
    if (request.group_id.empty()) return reject_sync(step, sync, ErrorCode::kInvalidGroupId);
    ClassicGroup* const group = find(request.group_id);
    if (group == nullptr) return reject_sync(step, sync, ErrorCode::kUnknownMemberId);
    const ErrorCode error = check_sync(*group, request);
    if (error != ErrorCode::kNone) return reject_sync(step, sync, error);

    ClassicMember& member = *group->find(request.member_id);
    if (group->state == GroupState::kCompletingRebalance && group->leads(member.id) &&
        is_assignment_too_large(*group, request, step.settings)) {
        return reject_sync(step, sync, ErrorCode::kRecordListTooLarge);
    }
    member.has_synced = true;
    if (group->state == GroupState::kStable) {
        begin_session(step, *group, member);
        return step.reply(sync.ticket, sync_reply(*group, member), {member.assignment});
    }
    DLOG_ASSERT(group->state == GroupState::kCompletingRebalance, group->id);
    reject_waiting(step, *group, member, ErrorCode::kRebalanceInProgress);
    member.syncing = sync.ticket;
    if (!group->leads(member.id)) return;

    assign(*group, request);
    assign_hash_ranges(step, *group, sync.caller);
    group->enter(GroupState::kStable, step.now.wall);
    ++completed_rebalances_;
    step.effects.records.push_back(group->record());
    for (auto& [member_id, each] : group->members()) {
        if (!each.syncing) continue;
        step.reply(*each.syncing, sync_reply(*group, each), {each.assignment});
        each.syncing.reset();
        begin_session(step, *group, each);
    }
}

void ClassicGroups::take_over(Step& step, std::unique_ptr<ClassicGroup> members) {
    ClassicGroup& group = *members;
    DLOG_ASSERT(group.state == GroupState::kStable && !group.members().empty(), group.id);
    put(std::move(members));
    for (auto& [member_id, member] : group.members()) begin_session(step, group, member);
    rebalance(step, group);
}

void ClassicGroups::abort_rebalance(Step& step, ClassicGroup& group) {
    std::vector<std::string> unanswered;
    for (auto& [member_id, member] : group.members()) {
        reject_waiting(step, group, member, ErrorCode::kRebalanceInProgress);
        if (member.is_new) unanswered.push_back(member_id);
    }
    for (const std::string& member_id : unanswered) group.remove(member_id);
}

void ClassicGroups::on_sync_time(Step& step, ClassicGroup& group) {
    group.sync_at = kNever;
    std::vector<std::string> absent;
    for (const auto& [member_id, member] : group.members()) {
        if (!member.has_synced) absent.push_back(member_id);
    }
    if (absent.empty()) return;
    for (const std::string& member_id : absent) {
        remove_member(step, group, member_id, ErrorCode::kUnknownMemberId);
    }
    rebalance(step, group);
}

}  // namespace dlog::coordination
