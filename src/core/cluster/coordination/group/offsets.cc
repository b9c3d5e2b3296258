#include "coordination/group/offsets.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace dlog::coordination {

const Offsets::Topics* Offsets::find(std::string_view group_id) const {
    const auto found = groups_.find(group_id);
    return found == groups_.end() ? nullptr : &found->second;
}

const CommittedOffset* Offsets::find(std::string_view group_id, std::string_view topic,
                                     std::int32_t partition) const {
    const Topics* const topics = find(group_id);
    if (topics == nullptr) return nullptr;
    const auto partitions = topics->find(topic);
    if (partitions == topics->end()) return nullptr;
    const auto found = partitions->second.find(partition);
    return found == partitions->second.end() ? nullptr : &found->second;
}

void Offsets::put(std::string_view group_id, std::string_view topic, std::int32_t partition,
                  CommittedOffset offset) {
    auto group = groups_.find(group_id);
    if (group == groups_.end()) group = groups_.try_emplace(std::string(group_id)).first;
    auto at = group->second.find(topic);
    if (at == group->second.end()) at = group->second.try_emplace(std::string(topic)).first;
    if (at->second.insert_or_assign(partition, std::move(offset)).second) ++count_;
}

bool Offsets::remove(std::string_view group_id, std::string_view topic, std::int32_t partition) {
    const auto group = groups_.find(group_id);
    if (group == groups_.end()) return false;
    const auto at = group->second.find(topic);
    if (at == group->second.end() || at->second.erase(partition) == 0) return false;
    --count_;
    if (at->second.empty()) group->second.erase(at);
    if (group->second.empty()) groups_.erase(group);
    return true;
}

void Offsets::remove_group(std::string_view group_id, Effects& effects) {
    const auto group = groups_.find(group_id);
    if (group == groups_.end()) return;
    for (const auto& [topic, partitions] : group->second) {
        for (const auto& [partition, offset] : partitions) {
            effects.records.push_back(offset_tombstone(group_id, topic, partition));
        }
        count_ -= partitions.size();
    }
    groups_.erase(group);
}

void Offsets::remove_topic(const DeletedTopic& topic, Effects& effects) {
    for (auto group = groups_.begin(); group != groups_.end();) {
        const auto at = group->second.find(topic.name);
        if (at != group->second.end()) {
            count_ -= std::erase_if(at->second, [&](const auto& each) {
                if (!each.second.may_be_of(topic.id)) return false;
                effects.records.push_back(offset_tombstone(group->first, topic.name, each.first));
                return true;
            });
            if (at->second.empty()) group->second.erase(at);
        }
        group = group->second.empty() ? groups_.erase(group) : std::next(group);
    }
}

GroupRecord offset_record(std::string_view group_id, std::string_view topic, std::int32_t partition,
                          const CommittedOffset& offset) {
    OffsetCommitValue value;
    value.offset = offset.offset;
    value.leader_epoch = offset.leader_epoch;
    value.metadata = offset.metadata;
    value.commit_timestamp = offset.committed_at.ms;
    value.expire_timestamp = offset.expires_at.ms;
    value.topic_id = offset.topic_id;
    value.topic_version = offset.topic_version;
    value.expires_ms = offset.expires_at.ms;
    value.share_token = offset.share.token;
    value.share_sequence = offset.share.sequence;
    value.share_progress = as_bytes(offset.share.state);
    const bool needs_old_version = offset.expires_at != kNoTimestamp && offset.topic_version < 0;
    return make_record(
        OffsetCommitKey{
            .group = std::string(group_id), .topic = std::string(topic), .partition = partition},
        value, needs_old_version ? kExpiringOffsetCommitVersion : kOffsetCommitVersion);
}

GroupRecord offset_tombstone(std::string_view group_id, std::string_view topic,
                             std::int32_t partition) {
    return tombstone(OffsetCommitKey{
        .group = std::string(group_id), .topic = std::string(topic), .partition = partition});
}

CommittedOffset offset_from_record(const OffsetCommitValue& value) {
    const std::int64_t expires_ms = std::max(value.expire_timestamp, value.expires_ms);
    return {.offset = value.offset,
            .leader_epoch = value.leader_epoch,
            .metadata = value.metadata,
            .committed_at = Timestamp{value.commit_timestamp},
            .expires_at = expires_ms < 0 ? kNoTimestamp : Timestamp{expires_ms},
            .topic_id = value.topic_id,
            .topic_version = value.topic_version,
            .share = {.token = value.share_token,
                      .sequence = value.share_sequence,
                      .state = std::string(as_text(value.share_progress))}};
}

}  // namespace dlog::coordination
