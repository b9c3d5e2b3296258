#include "coordination/group/share_group.h"

#include <algorithm>
#include <utility>

#include "coordination/group/records.h"

namespace dlog::coordination {

using protocol::ErrorCode;

namespace {

constexpr std::size_t kShareTopicsMax = 1000;

/// Spreads the partitions of one topic over its subscribers. Each subscriber gets at least one
/// partition, so subscribers share partitions if they outnumber them. `shift` selects the
/// subscriber that gets the first.
void spread_partitions(const Topics::Topic& topic, const std::vector<PartitionSet*>& subscribers,
                       std::size_t shift) {
    const auto count = static_cast<std::size_t>(topic.partition_count);
    for (std::size_t i = 0; count > 0 && i < std::max(count, subscribers.size()); ++i) {
        PartitionSet& assignment = *subscribers[(i + shift) % subscribers.size()];
        assignment[topic.id].push_back(static_cast<std::int32_t>(i % count));
    }
}

}  // namespace

std::expected<void, HeartbeatError> ShareGroup::check(const Request& request) {
    const auto invalid = [](std::string message) {
        return std::unexpected(HeartbeatError{.message = std::move(message)});
    };
    if (request.group_id.empty()) return invalid("The group id is empty.");
    if (request.member_id.empty()) return invalid("The member id is empty.");
    if (request.member_epoch < kDepartingEpoch) return invalid("The member epoch is invalid.");
    const auto& topics = request.subscribed_topic_names;
    if (request.member_epoch == 0 && !topics) return invalid("A new member must subscribe.");
    const auto is_long = [](const std::string& name) { return name.size() > kMemberNameBytesMax; };
    if (is_long(request.group_id) || is_long(request.member_id) ||
        is_long(request.rack_id.value_or("")) ||
        (topics && std::ranges::any_of(*topics, is_long))) {
        return invalid("A group id, member id, rack or topic name is longer than 256 bytes.");
    }
    if (topics && topics->size() > kShareTopicsMax) {
        return invalid("A member of a share group can subscribe to at most 1,000 topics.");
    }
    return {};
}

std::expected<ShareGroup::Response, HeartbeatError> ShareGroup::heartbeat(
    Step& step, const ShareHeartbeat& input) {
    const Request& request = input.request;
    Response response;
    response.member_id = request.member_id;
    if (request.member_epoch == kDepartingEpoch) {
        if (members_.erase(request.member_id) > 0) assigned_version_.reset();
        if (member_count() != stored_count_) store(step);
        response.member_epoch = kDepartingEpoch;
        return response;
    }
    const ShareGroupSettings& settings = step.settings.share;
    if (!members_.contains(request.member_id)) {
        if (request.member_epoch != 0) {
            return std::unexpected(
                HeartbeatError{ErrorCode::kUnknownMemberId, "The member must join the group."});
        }
        if (std::cmp_greater_equal(members_.size(), settings.size_max)) {
            return std::unexpected(HeartbeatError{ErrorCode::kGroupMaxSizeReached,
                                                  "The group has group.share.max.size members."});
        }
        assigned_version_.reset();
        if (awaited_count_ > 0) --awaited_count_;
    }
    Member& member = members_[request.member_id];
    if (request.member_epoch > member.epoch) {
        return std::unexpected(HeartbeatError{ErrorCode::kFencedMemberEpoch,
                                              "The member epoch is ahead of the coordinator's."});
    }
    member.client_id = input.caller.client_id.substr(0, kMemberNameBytesMax);
    member.host = input.caller.host;
    if (request.rack_id) member.rack_id = request.rack_id;
    if (const auto& names = request.subscribed_topic_names) {
        decltype(member.topics) topics(names->begin(), names->end());
        if (topics != member.topics) assigned_version_.reset();
        member.topics = std::move(topics);
    }
    const OwnSettings own = step.now.topics.own_settings(id());
    member.deadline = step.after(own.share_session_timeout.value_or(settings.session_timeout));
    wake_by(member.deadline);
    assign_if_stale(step);
    // A member with an older epoch may have missed a response, so it gets its assignment again.
    if (request.member_epoch != epoch_ || request.subscribed_topic_names) {
        auto& assigned = response.assignment.emplace().topic_partitions;
        for (const auto& [topic, partitions] : member.assignment) {
            assigned.push_back({.topic_id = topic, .partitions = partitions});
        }
    }
    response.member_epoch = member.epoch = epoch_;
    response.heartbeat_interval_ms = static_cast<std::int32_t>(
        own.share_heartbeat_interval.value_or(settings.heartbeat_interval).ms());
    return response;
}

void ShareGroup::assign_if_stale(Step& step) {
    const Topics& topics = step.now.topics;
    if (assigned_version_ == topics.version() || step.now.instant < next_assignment_at_) return;
    bool has_changed = !assigned_version_;
    assigned_version_ = topics.version();
    std::vector<PartitionSet> assignments(members_.size());
    std::map<std::string_view, std::vector<PartitionSet*>> subscribers;
    auto next = assignments.begin();
    for (const auto& [member_id, member] : members_) {
        for (const std::string& name : member.topics) subscribers[name].push_back(&*next);
        ++next;
    }
    // A heartbeat can change one subscription, so a large group is assigned less often.
    std::int64_t subscriptions = 0;
    for (const auto& [member_id, member] : members_) subscriptions += std::ssize(member.topics);
    next_assignment_at_ = step.now.instant + milliseconds(subscriptions / 100);
    std::size_t shift = 0;
    bool must_store = member_count() != stored_count_;
    for (const auto& [name, members] : subscribers) {
        Topics::Topic topic;
        if (!topics.find(name, topic)) continue;
        must_store |= first_counts_.emplace(topic.id, topic.partition_count).second;
        spread_partitions(topic, members, shift);
        shift += static_cast<std::size_t>(topic.partition_count);
    }
    next = assignments.begin();
    for (auto& [member_id, member] : members_) {
        has_changed |= member.assignment != *next;
        member.assignment = std::move(*next++);
    }
    if (has_changed) epoch_ = epoch_ == INT32_MAX ? 1 : epoch_ + 1;
    if (must_store) store(step);
}

void ShareGroup::store(Step& step) {
    std::erase_if(first_counts_, [&](const auto& entry) {
        Topics::Topic topic;
        return !step.now.topics.find(entry.first, topic);
    });
    stored_count_ = member_count();
    ShareGroupValue value;
    value.member_count = static_cast<std::int32_t>(stored_count_);
    for (const auto& [topic, count] : first_counts_) {
        value.topics.push_back({.topic_id = topic, .partition_count = count});
    }
    step.effects.records.push_back(make_record(ShareGroupKey{.group_id = id()}, value));
}

void ShareGroup::replay(const ShareGroupValue& value) {
    first_counts_.clear();
    for (const auto& topic : value.topics) first_counts_[topic.topic_id] = topic.partition_count;
    stored_count_ = awaited_count_ = static_cast<std::size_t>(std::max(value.member_count, 0));
}

void ShareGroup::begin(Step& step) {
    const OwnSettings own = step.now.topics.own_settings(id());
    awaited_until_ =
        step.after(own.share_session_timeout.value_or(step.settings.share.session_timeout));
    if (awaited_count_ > 0) wake_by(awaited_until_);
}

bool ShareGroup::is_added_later(TopicId topic, std::int32_t partition) const {
    const auto found = first_counts_.find(topic);
    return found != first_counts_.end() && partition >= found->second;
}

void ShareGroup::forget_topic(Step& step, TopicId topic) {
    if (first_counts_.erase(topic) > 0) store(step);
}

void ShareGroup::expire_members(Step& step) {
    const auto is_expired = [&](const auto& entry) {
        return entry.second.deadline <= step.now.instant;
    };
    if (std::erase_if(members_, is_expired) > 0) assigned_version_.reset();
    for (const auto& [member_id, member] : members_) wake_by(member.deadline);
    if (awaited_until_ <= step.now.instant) awaited_count_ = 0;
    if (awaited_count_ > 0) wake_by(awaited_until_);
    if (member_count() != stored_count_) store(step);
}

bool ShareGroup::is_subscribed(std::string_view topic) const {
    return awaited_count_ > 0 || std::ranges::any_of(members_, [&](const auto& entry) {
               return entry.second.topics.contains(topic);
           });
}

/// A consumer that uses the group's id by mistake must not move its start offsets.
ErrorCode ShareGroup::check_commit(const Commit& commit) const {
    if (commit.producer || commit.request.generation_id_or_member_epoch != kShareResetEpoch) {
        return ErrorCode::kGroupIdNotFound;
    }
    return member_count() == 0 ? ErrorCode::kNone : ErrorCode::kUnknownMemberId;
}

void ShareGroup::add_tombstones(Effects& effects) const {
    effects.records.push_back(tombstone(ShareGroupKey{.group_id = id()}));
}

protocol::ShareGroupDescribeResponse::DescribedGroup ShareGroup::describe(Step& step) {
    assign_if_stale(step);
    protocol::ShareGroupDescribeResponse::DescribedGroup group;
    group.group_id = id();
    group.group_state = state();
    group.group_epoch = group.assignment_epoch = epoch_;
    group.assignor_name = "simple";
    for (const auto& [member_id, member] : members_) {
        auto& out = group.members.emplace_back();
        out.member_id = member_id;
        out.rack_id = member.rack_id;
        out.member_epoch = member.epoch;
        out.client_id = member.client_id;
        out.client_host = member.host;
        out.subscribed_topic_names.assign(member.topics.begin(), member.topics.end());
        for (const auto& [topic_id, partitions] : member.assignment) {
            Topics::Topic topic;
            if (!step.now.topics.find(topic_id, topic)) continue;
            out.assignment.topic_partitions.push_back({.topic_id = topic_id,
                                                       .topic_name = std::string(topic.name),
                                                       .partitions = partitions});
        }
    }
    return group;
}

}  // namespace dlog::coordination
