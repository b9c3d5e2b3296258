#include "coordination/group/streams_group.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.h"
#include "coordination/group/records.h"

namespace dlog::coordination {

using protocol::ErrorCode;
using topology::Task;
using topology::TaskAssignment;

namespace {

constexpr std::size_t kClientTagsMax = 32;
/// A member that waits for its tasks sends heartbeats at this interval instead of the usual one.
constexpr Duration kWaitingHeartbeatInterval = milliseconds(500);
constexpr Duration kTopicCreationInterval = seconds(5);
/// A member record needs this much for the most tasks that a member can hold and revoke.
constexpr std::size_t kStreamsMemberBytesMax = 400'000;

std::unexpected<HeartbeatError> heartbeat_error(ErrorCode code, std::string message) {
    return std::unexpected(HeartbeatError{code, std::move(message)});
}

std::set<Task> tasks_without(const std::set<Task>& tasks, const std::set<Task>& excluded) {
    std::set<Task> rest;
    std::ranges::set_difference(tasks, excluded, std::inserter(rest, rest.end()));
    return rest;
}

TaskAssignment tasks_without(const TaskAssignment& tasks, const TaskAssignment& excluded) {
    return {tasks_without(tasks.active, excluded.active),
            tasks_without(tasks.standby, excluded.standby)};
}

/// A topology is stored as a heartbeat request that has nothing else.
Buffer encode_topology(const topology::Topology& topology) {
    StreamsGroup::Request request;
    request.topology = topology;
    protocol::Writer writer;
    const auto encoded = request.encode(writer, 0);
    DLOG_ASSERT(encoded.has_value());
    return writer.take();
}

bool has_long_names(const StreamsGroup::Request& request) {
    const auto is_long = [](const std::string& name) { return name.size() > kMemberNameBytesMax; };
    const auto is_long_tag = [&](const auto& tag) {
        return is_long(tag.key) || is_long(tag.value);
    };
    const auto& tags = request.client_tags;
    return is_long(request.member_id) || is_long(request.rack_id.value_or("")) ||
           is_long(request.process_id.value_or("")) ||
           (request.user_endpoint && is_long(request.user_endpoint->host)) ||
           (tags && (tags->size() > kClientTagsMax || std::ranges::any_of(*tags, is_long_tag)));
}

/// Copies the fields that the request has. The others are unchanged since the last heartbeat.
void update_info(StreamsMemberValue& info, const StreamsHeartbeat& input) {
    const StreamsGroup::Request& request = input.request;
    info.client_id = input.caller.client_id.substr(0, kMemberNameBytesMax);
    info.client_host = input.caller.host;
    if (request.rack_id) info.rack_id = request.rack_id;
    if (request.rebalance_timeout_ms > 0) info.rebalance_timeout_ms = request.rebalance_timeout_ms;
    if (request.user_endpoint) {
        info.endpoint_host = request.user_endpoint->host;
        info.endpoint_port = request.user_endpoint->port;
    }
    if (!request.client_tags) return;
    info.client_tags.clear();
    for (const auto& tag : *request.client_tags) info.client_tags.push_back({tag.key, tag.value});
}

std::vector<StreamsMemberValue::StoredTask> stored_tasks(const TaskAssignment& tasks) {
    std::vector<StreamsMemberValue::StoredTask> stored;
    for (const Task& task : tasks.active)
        stored.push_back({task.subtopology, task.partition, true});
    for (const Task& task : tasks.standby) {
        stored.push_back({task.subtopology, task.partition, false});
    }
    return stored;
}

TaskAssignment replayed_tasks(const std::vector<StreamsMemberValue::StoredTask>& stored) {
    TaskAssignment tasks;
    for (const auto& one : stored) {
        (one.is_active ? tasks.active : tasks.standby).insert({one.subtopology, one.partition});
    }
    return tasks;
}

}  // namespace

std::expected<void, HeartbeatError> StreamsGroup::check(const Request& request,
                                                        const GroupSettings& settings) {
    const auto invalid = [](std::string message) {
        return heartbeat_error(ErrorCode::kInvalidRequest, std::move(message));
    };
    if (request.group_id.empty()) return invalid("The group id is empty.");
    if (request.member_id.empty()) return invalid("The member id is empty.");
    if (request.instance_id) {
        return invalid(
            "Streams groups have no static members. Unset group.instance.id, or set "
            "group.protocol=classic.");
    }
    if (request.member_epoch < kDepartingEpoch) return invalid("The member epoch is invalid.");
    if (has_long_names(request)) {
        return invalid("A member can have 32 client tags, and names of at most 256 bytes.");
    }
    if (request.active_tasks.has_value() != request.standby_tasks.has_value()) {
        return invalid("A member must report its active and its standby tasks together.");
    }
    if (request.member_epoch != 0) return {};
    if (!request.topology || !request.process_id || request.rebalance_timeout_ms <= 0) {
        return invalid("A new member needs a topology, a process id and a rebalance timeout.");
    }
    if (const auto checked = topology::check_topology(*request.topology); !checked) {
        return heartbeat_error(ErrorCode::kStreamsInvalidTopology, checked.error());
    }
    if (encode_topology(*request.topology).size() > settings.member_bytes_max() ||
        !settings.fits_record(kStreamsMemberBytesMax)) {
        return heartbeat_error(ErrorCode::kStreamsInvalidTopology,
                               "The topology exceeds 1 MiB, or the segments of __consumer_offsets "
                               "are too small for it.");
    }
    return {};
}

std::expected<StreamsGroup::Member*, HeartbeatError> StreamsGroup::join(Step& step,
                                                                        const Request& request) {
    const bool is_alone = members_.size() == members_.count(request.member_id);
    if (!is_alone && *request.topology != topology_) {
        return heartbeat_error(ErrorCode::kStreamsInvalidTopologyEpoch,
                               "The group's members run another topology. Stop all of them before "
                               "you start the changed application.");
    }
    if (!members_.contains(request.member_id) &&
        std::cmp_greater_equal(members_.size(), step.settings.streams.size_max)) {
        return heartbeat_error(ErrorCode::kGroupMaxSizeReached,
                               "The group has group.streams.max.size members.");
    }
    if (members_.empty()) {
        const OwnSettings own = step.now.topics.own_settings(id());
        assigns_from_ = step.now.instant + own.streams_initial_rebalance_delay.value_or(
                                               step.settings.streams.initial_rebalance_delay);
    }
    if (is_alone) set_topology(*request.topology);
    // A member that joins again has given up its tasks. Its target remains, so it gets them back.
    Member& member = members_[request.member_id];
    member = {.target = std::move(member.target)};
    member.info.process_id = *request.process_id;
    is_target_stale_ = true;
    return &member;
}

std::expected<StreamsGroup::Member*, HeartbeatError> StreamsGroup::find_member(
    const Request& request) {
    const auto found = members_.find(request.member_id);
    if (found == members_.end()) {
        return heartbeat_error(ErrorCode::kUnknownMemberId, "The member must join the group.");
    }
    Member& member = found->second;
    // A member that missed a response may continue, unless it runs tasks that it has lost.
    const bool has_missed_response =
        request.member_epoch == member.info.previous_epoch && request.active_tasks &&
        tasks_without(tasks_without(reported_tasks(request), member.assigned), member.revoking)
            .empty();
    if (request.member_epoch == member.info.epoch || has_missed_response) return &member;
    return heartbeat_error(ErrorCode::kFencedMemberEpoch,
                           "The member must give up its tasks and join again.");
}

std::expected<StreamsHeartbeatReply, HeartbeatError> StreamsGroup::heartbeat(
    Step& step, const StreamsHeartbeat& input) {
    const Request& request = input.request;
    StreamsHeartbeatReply reply;
    Response& response = reply.response;
    response.member_id = request.member_id;
    const auto known = members_.find(request.member_id);
    if (request.shutdown_application && known != members_.end()) is_shutting_down_ = true;
    if (request.member_epoch == kDepartingEpoch) {
        if (known != members_.end()) remove(step, known);
        response.member_epoch = kDepartingEpoch;
        return reply;
    }
    const auto found = request.member_epoch == 0 ? join(step, request) : find_member(request);
    if (!found) return std::unexpected(found.error());
    Member& member = **found;
    const StreamsMemberValue before = member.info;
    update_info(member.info, input);
    const StreamsGroupSettings& settings = step.settings.streams;
    const OwnSettings own = step.now.topics.own_settings(id());
    member.session_deadline =
        step.after(own.streams_session_timeout.value_or(settings.session_timeout));
    wake_by(member.session_deadline);
    update_target(step, own);
    // Topics are created with the sender's privileges, so only for a topology that it has sent
    // itself.
    if (request.member_epoch == 0) {
        reply.missing_topics = layout_.missing_topics;
        member.rejoin_at = step.after(kTopicCreationInterval);
    } else if (!layout_.missing_topics.empty() && step.now.instant >= member.rejoin_at) {
        return heartbeat_error(
            ErrorCode::kFencedMemberEpoch,
            "Internal topics are missing. The member must join again to create them.");
    }
    const bool has_new_tasks = reconcile(step, member, request);
    if (has_new_tasks || member.info != before) {
        store_member(step, request.member_id, member);
        if (member.info.endpoint_host) endpoint_epoch_ = (endpoint_epoch_ % INT32_MAX) + 1;
    }

    response.member_epoch = member.info.epoch;
    Duration interval = own.streams_heartbeat_interval.value_or(settings.heartbeat_interval);
    if (member.assigned != member.target || step.now.instant < assigns_from_ ||
        !layout_.missing_topics.empty()) {
        interval = std::min(interval, kWaitingHeartbeatInterval);
    }
    response.heartbeat_interval_ms = static_cast<std::int32_t>(interval.ms());
    // A client reports its tasks after an error too, which may have been a lost response.
    if (has_new_tasks || request.active_tasks) add_tasks(member, response);
    add_statuses(step.now.instant, response);
    response.endpoint_information_epoch = endpoint_epoch_;
    if (request.endpoint_information_epoch != endpoint_epoch_) add_endpoints(response);
    return reply;
}

void StreamsGroup::update_target(Step& step, const OwnSettings& own) {
    const Topics& topics = step.now.topics;
    if (layout_version_ != topics.version()) {
        layout_version_ = topics.version();
        topology::Layout layout = topology::lay_out(topology_, [&](std::string_view name) {
            Topics::Topic topic;
            return topics.find(name, topic) ? topic.partition_count : 0;
        });
        is_target_stale_ |= layout.tasks != layout_.tasks;
        layout_ = std::move(layout);
    }
    const std::int32_t standbys =
        own.streams_standby_count.value_or(step.settings.streams.standby_count);
    is_target_stale_ |= std::exchange(standby_count_, standbys) != standbys;
    const bool is_delayed = step.now.instant < assigns_from_;
    // A new member needs a new epoch even during the delay, to fence its earlier incarnation.
    const auto is_new = [](const auto& entry) { return entry.second.info.epoch == 0; };
    if (!is_target_stale_ || (is_delayed && std::ranges::none_of(members_, is_new))) return;
    epoch_ = (epoch_ % INT32_MAX) + 1;
    store_group(step);
    if (is_delayed) return;
    is_target_stale_ = false;
    std::vector<topology::TaskMember> members;
    for (const auto& [member_id, member] : members_) {
        members.push_back({.process_id = member.info.process_id, .previous = &member.target});
    }
    auto targets = topology::assign_tasks(layout_.tasks, members, standby_count_);
    auto next = targets.begin();
    for (auto& [member_id, member] : members_) member.target = std::move(*next++);
}

/// Returns true if the member's assigned or revoking tasks have changed.
bool StreamsGroup::reconcile(Step& step, Member& member, const Request& request) {
    bool has_changed = false;
    if (!member.revoking.empty()) {
        if (!request.active_tasks) return false;
        if (tasks_without(member.revoking, reported_tasks(request)) != member.revoking)
            return false;
        // Commits with an earlier epoch may be for the revoked tasks.
        if (!member.revoking.active.empty()) member.info.commit_epoch_min = member.info.epoch + 1;
        member.revoking = {};
        member.revocation_deadline = kNever;
        member.info.previous_epoch = std::exchange(member.info.epoch, epoch_);
        has_changed = true;
    }
    if (TaskAssignment lost = tasks_without(member.assigned, member.target); !lost.empty()) {
        if (member.info.epoch == epoch_) {
            // The member needs a later epoch for the end of this revocation.
            epoch_ = (epoch_ % INT32_MAX) + 1;
            store_group(step);
        }
        member.assigned = tasks_without(member.assigned, lost);
        member.revoking = std::move(lost);
        member.revocation_deadline = step.after(milliseconds(member.info.rebalance_timeout_ms));
        wake_by(member.revocation_deadline);
        return true;
    }
    if (member.info.epoch == 0) member.info.commit_epoch_min = epoch_;
    if (member.info.epoch != epoch_) {
        member.info.previous_epoch = std::exchange(member.info.epoch, epoch_);
    }
    if (member.assigned == member.target) return has_changed;
    TaskAssignment gained = free_tasks(member);
    has_changed |= !gained.empty();
    member.assigned.active.merge(gained.active);
    member.assigned.standby.merge(gained.standby);
    return has_changed;
}

/// Returns the tasks that the member lacks and can take now.
TaskAssignment StreamsGroup::free_tasks(const Member& member) const {
    TaskAssignment wanted = tasks_without(member.target, member.assigned);
    for (const auto& [member_id, other] : members_) {
        const bool is_same_process = other.info.process_id == member.info.process_id;
        for (const TaskAssignment* const held : {&other.assigned, &other.revoking}) {
            for (const Task& task : held->active) wanted.active.erase(task);
            if (!is_same_process) continue;
            for (const Task& task : held->active) wanted.standby.erase(task);
            for (const Task& task : held->standby) {
                wanted.active.erase(task);
                wanted.standby.erase(task);
            }
        }
    }
    return wanted;
}

void StreamsGroup::remove(Step& step, Members::iterator member) {
    step.effects.records.push_back(
        tombstone(StreamsMemberKey{.group_id = id(), .member_id = member->first}));
    members_.erase(member);
    is_target_stale_ = true;
    is_shutting_down_ = is_shutting_down_ && !members_.empty();
    endpoint_epoch_ = (endpoint_epoch_ % INT32_MAX) + 1;
    if (is_shutting_down_ || members_.empty()) store_group(step);
    if (!members_.empty()) return;
    layout_.missing_topics = {};
    layout_version_.reset();
}

void StreamsGroup::expire_members(Step& step) {
    for (auto at = members_.begin(); at != members_.end();) {
        const Instant deadline =
            std::min(at->second.session_deadline, at->second.revocation_deadline);
        if (deadline <= step.now.instant) {
            remove(step, at++);
            continue;
        }
        wake_by(deadline);
        ++at;
    }
}

void StreamsGroup::store_group(Step& step) const {
    const Buffer topology = encode_topology(topology_);
    StreamsGroupValue value;
    value.epoch = epoch_;
    value.is_shutting_down = is_shutting_down_;
    value.topology = topology.view();
    step.effects.records.push_back(make_record(StreamsGroupKey{.group_id = id()}, value));
}

void StreamsGroup::store_member(Step& step, const std::string& member_id,
                                const Member& member) const {
    StreamsMemberValue value = member.info;
    value.assigned = stored_tasks(member.assigned);
    value.revoking = stored_tasks(member.revoking);
    step.effects.records.push_back(
        make_record(StreamsMemberKey{.group_id = id(), .member_id = member_id}, value));
}

bool StreamsGroup::replay(const StreamsGroupValue& value) {
    protocol::Reader reader(value.topology);
    auto request = Request::decode(reader, 0);
    if (!request || !request->topology || !topology::check_topology(*request->topology) ||
        value.epoch < 0) {
        return false;
    }
    set_topology(*std::move(request->topology));
    epoch_ = value.epoch;
    is_shutting_down_ = value.is_shutting_down;
    return true;
}

void StreamsGroup::replay(const std::string& member_id, const StreamsMemberValue* value) {
    members_.erase(member_id);
    if (value == nullptr) return;
    Member& member = members_[member_id];
    member.info = *value;
    member.target = member.assigned = replayed_tasks(std::exchange(member.info.assigned, {}));
    member.revoking = replayed_tasks(std::exchange(member.info.revoking, {}));
    member.info.epoch = std::clamp(member.info.epoch, 0, INT32_MAX - 1);
}

void StreamsGroup::begin(Step& step) {
    const OwnSettings own = step.now.topics.own_settings(id());
    for (auto& [member_id, member] : members_) {
        member.session_deadline =
            step.after(own.streams_session_timeout.value_or(step.settings.streams.session_timeout));
        if (!member.revoking.empty()) {
            member.revocation_deadline = step.after(milliseconds(member.info.rebalance_timeout_ms));
        }
        wake_by(std::min(member.session_deadline, member.revocation_deadline));
    }
    // Clients must not mistake this coordinator's endpoint epochs for its predecessor's.
    endpoint_epoch_ = static_cast<std::int32_t>(step.random.next() % INT32_MAX) + 1;
}

std::string_view StreamsGroup::state() const {
    if (members_.empty()) return "Empty";
    if (layout_.status) return "NotReady";
    if (is_target_stale_) return "Assigning";
    const bool is_stable = std::ranges::all_of(members_, [](const auto& entry) {
        return entry.second.revoking.empty() && entry.second.assigned == entry.second.target;
    });
    return is_stable ? "Stable" : "Reconciling";
}

bool StreamsGroup::is_subscribed(std::string_view topic) const {
    return !members_.empty() && input_topics_.contains(topic);
}

/// A commit may have an older epoch, as long as the member has lost no task since (KIP-1251).
ErrorCode StreamsGroup::check_commit(const Commit& commit) const {
    const std::int32_t epoch = commit.request.generation_id_or_member_epoch;
    if (epoch < 0 && members_.empty()) return ErrorCode::kNone;
    const auto found = members_.find(commit.request.member_id);
    if (found == members_.end()) return ErrorCode::kUnknownMemberId;
    const StreamsMemberValue& info = found->second.info;
    const bool is_current =
        epoch == info.epoch || (epoch >= info.commit_epoch_min && epoch < info.epoch);
    return is_current ? ErrorCode::kNone : ErrorCode::kStaleMemberEpoch;
}

void StreamsGroup::add_tombstones(Effects& effects) const {
    DLOG_ASSERT(members_.empty(), members_.size());
    effects.records.push_back(tombstone(StreamsGroupKey{.group_id = id()}));
}

}  // namespace dlog::coordination
