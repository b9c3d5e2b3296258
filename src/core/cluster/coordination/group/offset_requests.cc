/// OffsetCommit, OffsetFetch, OffsetDelete and cleanup after topic deletion.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "coordination/group/coordinator_state.h"

namespace dlog::coordination {

namespace {

using protocol::ErrorCode;
using protocol::OffsetFetchResponse;

/// From this OffsetCommit version on, an unknown group returns GROUP_ID_NOT_FOUND (KIP-848).
constexpr std::int16_t kFirstVersionWithGroupIdNotFound = 9;

Timestamp expiry_of(Timestamp now, std::int64_t retention_ms) {
    if (retention_ms < 0) return kNoTimestamp;
    const std::int64_t room = INT64_MAX - now.ms;
    return Timestamp{now.ms + std::min(retention_ms, room)};
}

/// The id is zero if the topic does not exist.
Topics::Topic topic_named(const Topics& topics, std::string_view name) {
    Topics::Topic found;
    return topics.find(name, found) ? found : Topics::Topic{};
}

/// `named` is the topic that has the offset's name, and `id` the one that the client means.
bool applies(const CommittedOffset& offset, TopicId id, const Topics::Topic& named) {
    return offset.may_be_of(id) && (id != named.id || !offset.predates_name_of(named));
}

OffsetFetchResponse::OffsetFetchResponsePartitions fetched(std::int32_t partition,
                                                           const CommittedOffset* offset) {
    OffsetFetchResponse::OffsetFetchResponsePartitions result;
    result.partition_index = partition;
    result.committed_offset = offset == nullptr ? -1 : offset->offset;
    result.committed_leader_epoch = offset == nullptr ? -1 : offset->leader_epoch;
    result.metadata = offset == nullptr ? "" : offset->metadata;
    return result;
}

OffsetFetchResponse::OffsetFetchResponsePartitions unstable(std::int32_t partition) {
    auto result = fetched(partition, nullptr);
    result.error_code = ErrorCode::kUnstableOffsetCommit;
    return result;
}

/// Returns true if the commit exceeds the record size limit. No real client has so many partitions.
bool is_commit_too_large(const protocol::OffsetCommitRequest& request,
                         const GroupSettings& settings) {
    constexpr std::size_t kFieldBytes = 64;
    std::size_t bytes = 0;
    for (const auto& topic : request.topics) {
        bytes +=
            topic.partitions.size() * (request.group_id.size() + topic.name.size() + kFieldBytes);
    }
    return !settings.fits_record(bytes);
}

}  // namespace

ErrorCode Coordinator::State::admit_commit(Step& step, const Commit& commit) {
    const auto& request = commit.request;
    const bool is_in_transaction = commit.producer.has_value();
    if (ClassicGroup* const group = classic.find(request.group_id)) {
        return classic.admit_commit(step, *group, request, is_in_transaction);
    }
    if (ConsumerGroup* const group = consumer.find(request.group_id)) {
        // TxnOffsetCommit has its own version numbers, and carries the member epoch wherever
        // needed.
        const std::int16_t version =
            is_in_transaction ? kFirstVersionWithGroupIdNotFound : commit.version;
        return ConsumerGroups::check_commit(*group, request, version);
    }
    if (const ManagedGroup* const group = find_managed(request.group_id)) {
        return group->check_commit(commit);
    }
    if (request.generation_id_or_member_epoch >= 0) {
        return commit.version >= kFirstVersionWithGroupIdNotFound ? ErrorCode::kGroupIdNotFound
                                                                  : ErrorCode::kIllegalGeneration;
    }
    // The sender is an operator or a consumer with manual partition assignment.
    classic.create(request.group_id);
    return ErrorCode::kNone;
}

void Coordinator::State::handle(Step& step, const Commit& commit) {
    const auto& request = commit.request;
    const ErrorCode error = is_commit_too_large(request, step.settings)
                                ? ErrorCode::kInvalidCommitOffsetSize
                                : admit_commit(step, commit);
    ConsumerGroup* const consumer_group = consumer.find(request.group_id);
    const auto metadata_bytes_max =
        static_cast<std::size_t>(std::max(step.settings.metadata_bytes_max, 0));
    protocol::OffsetCommitResponse response;
    response.topics.reserve(request.topics.size());
    for (const auto& topic : request.topics) {
        auto& out = response.topics.emplace_back();
        out.name = topic.name;
        out.topic_id = topic.topic_id;
        const Topics::Topic known = topic_named(step.now.topics, topic.name);
        const TopicId topic_id = known.id.is_zero() ? topic.topic_id : known.id;
        // The driver's metadata may be newer. Then no rename that is known later must void the
        // offset.
        const bool is_known = topic.topic_id.is_zero() || topic.topic_id == known.id;
        out.partitions.reserve(topic.partitions.size());
        for (const auto& partition : topic.partitions) {
            auto& outcome = out.partitions.emplace_back();
            outcome.partition_index = partition.partition_index;
            outcome.error_code = error;
            if (error == ErrorCode::kNone && consumer_group != nullptr) {
                outcome.error_code = ConsumerGroups::check_commit(
                    *consumer_group, request, topic_id, partition.partition_index);
            }
            if (outcome.error_code != ErrorCode::kNone) continue;
            CommittedOffset offset{
                .offset = partition.committed_offset,
                .leader_epoch = partition.committed_leader_epoch,
                .metadata = partition.committed_metadata.value_or(""),
                .committed_at = step.now.wall,
                .expires_at = expiry_of(step.now.wall, request.retention_time_ms),
                .topic_id = topic.topic_id,
                .topic_version = is_known ? known.version : INT64_MAX};
            if (offset.metadata.size() > metadata_bytes_max) {
                outcome.error_code = ErrorCode::kOffsetMetadataTooLarge;
                continue;
            }
            step.effects.records.push_back(
                offset_record(request.group_id, topic.name, partition.partition_index, offset));
            if (commit.producer) {
                pending.put(commit.producer->id, request.group_id, topic.name,
                            partition.partition_index, std::move(offset));
                continue;
            }
            pending.outdate(request.group_id, topic.name, partition.partition_index);
            offsets.put(request.group_id, topic.name, partition.partition_index, std::move(offset));
        }
    }
    step.effects.producer = commit.producer;
    step.reply(commit.ticket, std::move(response));
}

void Coordinator::State::handle(Step& step, const EndTransaction& end) {
    end_transaction(end.end.producer.id, end.end.is_commit);
    step.effects.transaction_end = end.end;
    step.reply(end.ticket, TransactionEnded{});
}

void Coordinator::State::end_transaction(ProducerId producer, bool is_commit) {
    for (auto& [group_id, partitions] : pending.take(producer)) {
        for (auto& [key, each] : partitions) {
            if (!is_commit || each.is_outdated) continue;
            offsets.put(group_id, key.first, key.second, std::move(each.offset));
        }
    }
}

void Coordinator::State::handle(Step& step, const FetchOffsets& fetch) {
    OffsetFetchResponse::OffsetFetchResponseGroup response;
    response.group_id = fetch.request.group_id;
    if (ConsumerGroup* const group = consumer.find(response.group_id)) {
        response.error_code = ConsumerGroups::check_fetch(*group, fetch.request);
        if (response.error_code != ErrorCode::kNone) {
            return step.reply(fetch.ticket, std::move(response));
        }
    }
    const auto answer = [&](const std::string& topic, std::int32_t partition,
                            const CommittedOffset* offset) {
        const bool is_open =
            fetch.requires_stable && pending.has(response.group_id, topic, partition);
        return is_open ? unstable(partition) : fetched(partition, offset);
    };
    const Offsets::Topics* const committed = offsets.find(response.group_id);
    if (fetch.request.topics) {
        for (const auto& topic : *fetch.request.topics) {
            auto& out = response.topics.emplace_back();
            out.name = topic.name;
            out.topic_id = topic.topic_id;
            out.partitions.reserve(topic.partition_indexes.size());
            const Topics::Topic known = topic_named(step.now.topics, topic.name);
            const TopicId topic_id = topic.topic_id.is_zero() ? known.id : topic.topic_id;
            for (const std::int32_t partition : topic.partition_indexes) {
                const auto* offset = offsets.find(response.group_id, topic.name, partition);
                if (offset != nullptr && !applies(*offset, topic_id, known)) offset = nullptr;
                out.partitions.push_back(answer(topic.name, partition, offset));
            }
        }
    } else if (committed != nullptr) {
        for (const auto& [name, partitions] : *committed) {
            auto& out = response.topics.emplace_back();
            out.name = name;
            const Topics::Topic known = topic_named(step.now.topics, name);
            out.topic_id = known.id;
            for (const auto& [partition, offset] : partitions) {
                if (!applies(offset, known.id, known)) continue;
                out.partitions.push_back(answer(name, partition, &offset));
            }
            // The first commit of a child must not look like a partition that is unread.
            for (std::int32_t i = 0; known.ranges && i < known.partition_count; ++i) {
                if (fetch.requires_stable && offsets.find(response.group_id, name, i) == nullptr &&
                    pending.has(response.group_id, name, i))
                    out.partitions.push_back(unstable(i));
            }
            if (out.partitions.empty()) response.topics.pop_back();
        }
    }
    step.reply(fetch.ticket, std::move(response));
}

std::vector<bool> Coordinator::State::subscribed(std::string_view group_id,
                                                 const std::vector<std::string_view>& names) {
    if (const ClassicGroup* const group = classic.find(group_id)) return group->subscribed(names);
    if (const ConsumerGroup* const group = consumer.find(group_id)) return group->subscribed(names);
    const ManagedGroup* const group = find_managed(group_id);
    DLOG_ASSERT(group != nullptr, group_id);
    std::vector<bool> flags;
    for (const std::string_view name : names) flags.push_back(group->is_subscribed(name));
    return flags;
}

void Coordinator::State::handle(Step& step, const DeleteOffsets& remove) {
    const auto& request = remove.request;
    protocol::OffsetDeleteResponse response;
    const ClassicGroup* const group = classic.find(request.group_id);
    if (group == nullptr && consumer.find(request.group_id) == nullptr &&
        !managed.contains(request.group_id)) {
        response.error_code = ErrorCode::kGroupIdNotFound;
    } else if (group != nullptr && group->state != GroupState::kEmpty &&
               group->protocol_type != "consumer") {
        // The coordinator cannot tell which topics a non-consumer group uses, so it rejects the
        // deletion.
        response.error_code = ErrorCode::kNonEmptyGroup;
    }
    if (response.error_code != ErrorCode::kNone) {
        return step.reply(remove.ticket, std::move(response));
    }
    std::vector<std::string_view> names;
    for (const auto& topic : request.topics) names.push_back(topic.name);
    const std::vector<bool> is_subscribed = subscribed(request.group_id, names);
    for (std::size_t i = 0; i < request.topics.size(); ++i) {
        auto& out = response.topics.emplace_back();
        out.name = request.topics[i].name;
        if (!is_subscribed[i]) forget_share_topic(step, request.group_id, out.name);
        for (const auto& partition : request.topics[i].partitions) {
            auto& outcome = out.partitions.emplace_back();
            outcome.partition_index = partition.partition_index;
            if (is_subscribed[i]) {
                outcome.error_code = ErrorCode::kGroupSubscribedToTopic;
                continue;
            }
            const std::int32_t index = partition.partition_index;
            const bool was_committed = offsets.remove(request.group_id, out.name, index);
            const bool was_pending = pending.remove(request.group_id, out.name, index);
            if (!was_committed && !was_pending) continue;
            step.effects.records.push_back(offset_tombstone(request.group_id, out.name, index));
        }
    }
    step.reply(remove.ticket, std::move(response));
}

void Coordinator::State::handle(Step& step, const TopicsDeleted& deleted) {
    for (const DeletedTopic& topic : deleted.topics) {
        offsets.remove_topic(topic, step.effects);
        pending.remove_topic(topic, step.effects);
    }
}

}  // namespace dlog::coordination
