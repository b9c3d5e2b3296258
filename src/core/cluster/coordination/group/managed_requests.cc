/// The requests and records of share groups and streams groups.
#include <memory>
#include <utility>

#include "coordination/group/coordinator_state.h"
#include "coordination/group/share_group.h"
#include "coordination/group/streams_group.h"

namespace dlog::coordination {

using protocol::ErrorCode;

namespace {

template <class Group>
Group* as_group(ManagedGroup* group) {
    return group != nullptr && group->type() == Group::kType ? static_cast<Group*>(group) : nullptr;
}

template <class Group>
HeartbeatError wrong_type_error() {
    return {ErrorCode::kGroupIdNotFound, "There is no " + std::string(Group::kType) +
                                             " group with this id. A group of another type may "
                                             "have it: delete that group, or use another id."};
}

template <class Message>
Message with_error(HeartbeatError error) {
    Message message;
    message.error_code = error.code;
    message.error_message = std::move(error.message);
    return message;
}

}  // namespace

ManagedGroup* Coordinator::State::find_managed(std::string_view group_id) const {
    const auto found = managed.find(group_id);
    return found == managed.end() ? nullptr : found->second.get();
}

/// Replaces a managed group of the other kind.
template <class Group>
Group& Coordinator::State::find_or_create(const std::string& group_id) {
    std::unique_ptr<ManagedGroup>& group = managed[group_id];
    if (as_group<Group>(group.get()) == nullptr) {
        group.reset();
        group = std::make_unique<Group>(group_id, timetable);
    }
    return static_cast<Group&>(*group);
}

void Coordinator::State::fold(Decoded<ShareGroupKey, ShareGroupValue>& record) {
    const std::string& group_id = record.key.group_id;
    if (record.value) return find_or_create<ShareGroup>(group_id).replay(*record.value);
    if (as_group<ShareGroup>(find_managed(group_id)) != nullptr) managed.erase(group_id);
}

void Coordinator::State::fold(Decoded<StreamsGroupKey, StreamsGroupValue>& record) {
    const std::string& group_id = record.key.group_id;
    if (record.value && find_or_create<StreamsGroup>(group_id).replay(*record.value)) return;
    if (as_group<StreamsGroup>(find_managed(group_id)) != nullptr) managed.erase(group_id);
}

void Coordinator::State::fold(Decoded<StreamsMemberKey, StreamsMemberValue>& record) {
    const auto& [group_id, member_id] = record.key;
    // After compaction, a member's record can precede that of its group.
    if (record.value) {
        find_or_create<StreamsGroup>(group_id).replay(member_id, &*record.value);
    } else if (auto* const group = as_group<StreamsGroup>(find_managed(group_id))) {
        group->replay(member_id, nullptr);
    }
}

bool Coordinator::State::yield_to_consumers(Step& step, const std::string& group_id) {
    ManagedGroup* const group = find_managed(group_id);
    if (group == nullptr) return true;
    if (group->type() != StreamsGroup::kType || group->member_count() > 0) return false;
    group->add_tombstones(step.effects);
    managed.erase(group_id);
    classic.create(group_id);
    return true;
}

/// An empty group of consumers becomes a streams group, so that an application can change its
/// protocol. Only a group that never had members becomes a share group: it comes from a restore, a
/// mirror or an operator who sets start offsets. Committed offsets are kept.
template <class Group>
std::expected<Group*, HeartbeatError> Coordinator::State::group_for(Step& step,
                                                                    const std::string& group_id,
                                                                    std::int32_t member_epoch) {
    ManagedGroup* const known = find_managed(group_id);
    if (auto* const group = as_group<Group>(known)) return group;
    ClassicGroup* const classic_group = classic.find(group_id);
    ConsumerGroup* const consumer_group = consumer.find(group_id);
    constexpr bool kIsStreams = Group::kType == StreamsGroup::kType;
    const bool is_taken =
        known != nullptr ||
        (classic_group != nullptr &&
         (classic_group->state != GroupState::kEmpty || !classic_group->pending.empty() ||
          (!kIsStreams && !classic_group->protocol_type.value_or("").empty()))) ||
        (consumer_group != nullptr && (!kIsStreams || !consumer_group->members().empty())) ||
        (!kIsStreams && pending.has(group_id));
    if (is_taken) return std::unexpected(wrong_type_error<Group>());
    if (member_epoch != 0) {
        return std::unexpected(
            HeartbeatError{ErrorCode::kUnknownMemberId, "The member must join the group."});
    }
    if (classic_group != nullptr) {
        step.effects.records.push_back(tombstone(GroupMetadataKey{.group = group_id}));
        classic.erase(*classic_group);
    }
    if (consumer_group != nullptr) {
        consumer_group->add_tombstones(step.effects);
        consumer.erase(*consumer_group);
    }
    Group& group = find_or_create<Group>(group_id);
    if constexpr (!kIsStreams) {
        // A copied group has no offset for a partition that it had not reached, and must not skip
        // it.
        const Offsets::Topics* const committed = offsets.find(group_id);
        if (committed == nullptr) return &group;
        for (const auto& [name, partitions] : *committed) {
            Topics::Topic topic;
            if (step.now.topics.find(name, topic)) group.adopt_topic(topic.id);
        }
    }
    return &group;
}

void Coordinator::State::handle(Step& step, const ShareHeartbeat& input) {
    const auto respond = [&]() -> std::expected<ShareGroup::Response, HeartbeatError> {
        DLOG_TRY(ShareGroup::check(input.request));
        DLOG_TRY_ASSIGN(ShareGroup* const group, group_for<ShareGroup>(step, input.request.group_id,
                                                                       input.request.member_epoch));
        return group->heartbeat(step, input);
    };
    auto response = respond();
    if (!response) response = with_error<ShareGroup::Response>(response.error());
    step.reply(input.ticket, *std::move(response));
}

void Coordinator::State::handle(Step& step, const StreamsHeartbeat& input) {
    const auto respond = [&]() -> std::expected<StreamsHeartbeatReply, HeartbeatError> {
        DLOG_TRY(StreamsGroup::check(input.request, step.settings));
        DLOG_TRY_ASSIGN(
            StreamsGroup* const group,
            group_for<StreamsGroup>(step, input.request.group_id, input.request.member_epoch));
        return group->heartbeat(step, input);
    };
    auto reply = respond();
    if (!reply) reply = StreamsHeartbeatReply{with_error<StreamsGroup::Response>(reply.error())};
    step.reply(input.ticket, *std::move(reply));
}

void Coordinator::State::handle(Step& step, const ShareDescribe& input) {
    using Described = protocol::ShareGroupDescribeResponse::DescribedGroup;
    auto* const group = as_group<ShareGroup>(find_managed(input.group_id));
    Described described = group != nullptr ? group->describe(step)
                                           : with_error<Described>(wrong_type_error<ShareGroup>());
    described.group_id = input.group_id;
    step.reply(input.ticket, std::move(described));
}

void Coordinator::State::handle(Step& step, const StreamsDescribe& input) {
    using Described = StreamsGroup::Described;
    const auto* const group = as_group<StreamsGroup>(find_managed(input.group_id));
    Described described = group != nullptr
                              ? group->describe()
                              : with_error<Described>(wrong_type_error<StreamsGroup>());
    described.group_id = input.group_id;
    step.reply(input.ticket, std::move(described));
}

/// Returns null if the group has no offset for this very topic.
const CommittedOffset* Coordinator::State::find_share_offset(std::string_view group_id,
                                                             const Topics::Topic& topic,
                                                             std::int32_t partition) const {
    const CommittedOffset* const offset = offsets.find(group_id, topic.name, partition);
    const bool applies = offset != nullptr && offset->offset >= 0 && offset->may_be_of(topic.id) &&
                         !offset->predates_name_of(topic);
    return applies ? offset : nullptr;
}

void Coordinator::State::handle(Step& step, const WriteShareProgress& input) {
    ShareProgressReply reply;
    const auto* const group = as_group<ShareGroup>(find_managed(input.group_id));
    Topics::Topic topic;
    if (!step.now.topics.find(input.topic, topic) || input.partition < 0 ||
        input.partition >= topic.partition_count) {
        reply.error = ErrorCode::kUnknownTopicId;
        return step.reply(input.ticket, std::move(reply));
    }
    const CommittedOffset* const stored =
        group == nullptr ? nullptr : find_share_offset(input.group_id, topic, input.partition);
    CommittedOffset offset = stored != nullptr ? *stored : CommittedOffset{};
    if (input.opens()) {
        if (group == nullptr || !group->is_subscribed(topic.name)) {
            reply.error = ErrorCode::kGroupIdNotFound;
            return step.reply(input.ticket, std::move(reply));
        }
        if (stored == nullptr && !group->is_added_later(topic.id, input.partition)) {
            offset.offset = input.start_offset;
        }
        offset.share.token = static_cast<std::int64_t>(step.random.next() | 1);
        offset.share.sequence = 0;
        reply.progress = {.start_offset = offset.offset, .share = offset.share};
    } else if (offset.share.token != input.share.token) {
        reply.error = ErrorCode::kFencedStateEpoch;
        return step.reply(input.ticket, std::move(reply));
    } else if (input.share.sequence <= offset.share.sequence) {
        return step.reply(input.ticket, std::move(reply));
    } else if (!step.settings.fits_record(input.share.state.size())) {
        reply.error = ErrorCode::kInvalidCommitOffsetSize;
        return step.reply(input.ticket, std::move(reply));
    } else {
        offset.offset = input.start_offset;
        offset.share = input.share;
    }
    offset.committed_at = step.now.wall;
    offset.topic_id = topic.id;
    offset.topic_version = topic.version;
    step.effects.records.push_back(
        offset_record(input.group_id, topic.name, input.partition, offset));
    offsets.put(input.group_id, topic.name, input.partition, std::move(offset));
    step.reply(input.ticket, std::move(reply));
}

void Coordinator::State::handle(Step& step, const ReadShareProgress& input) {
    ShareGroupProgress reply;
    ManagedGroup* const group = find_managed(input.group_id);
    const ClassicGroup* const classic_group = classic.find(input.group_id);
    reply.has_members = group != nullptr && group->member_count() > 0;
    reply.has_other_type =
        as_group<ShareGroup>(group) == nullptr &&
        (group != nullptr || consumer.find(input.group_id) != nullptr ||
         (classic_group != nullptr && !classic_group->protocol_type.value_or("").empty()));
    const Offsets::Topics* const committed = offsets.find(input.group_id);
    if (reply.has_other_type || committed == nullptr) return step.reply(input.ticket, reply);
    for (const auto& [name, partitions] : *committed) {
        Topics::Topic topic;
        if (!step.now.topics.find(name, topic)) continue;
        for (const auto& [partition, any] : partitions) {
            const CommittedOffset* const offset =
                find_share_offset(input.group_id, topic, partition);
            if (offset == nullptr) continue;
            reply.topics[name][partition] = {.start_offset = offset->offset,
                                             .share = offset->share};
        }
    }
    step.reply(input.ticket, std::move(reply));
}

void Coordinator::State::forget_share_topic(Step& step, std::string_view group_id,
                                            std::string_view name) {
    auto* const group = as_group<ShareGroup>(find_managed(group_id));
    Topics::Topic topic;
    if (group != nullptr && step.now.topics.find(name, topic)) group->forget_topic(step, topic.id);
}

}  // namespace dlog::coordination
