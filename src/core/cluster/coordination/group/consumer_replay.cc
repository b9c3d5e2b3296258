/// Replay of consumer group records. After compaction, a member's records may be in any order, so
/// each one creates its group and member. Members without a metadata record are dropped after
/// replay.
#include <algorithm>
#include <utility>

#include "coordination/group/consumer_groups.h"

namespace dlog::coordination {

void ConsumerGroups::fold(const ConsumerGroupMetadataKey& key, ConsumerGroupMetadataValue* value) {
    if (value == nullptr) return erase(get(key.group_id));
    ConsumerGroup& group = get(key.group_id);
    group.epoch = std::max(value->epoch, 0);
    group.metadata_hash = static_cast<std::uint64_t>(value->metadata_hash);
}

void ConsumerGroups::fold(const ConsumerGroupTargetAssignmentMetadataKey& key,
                          ConsumerGroupTargetAssignmentMetadataValue* value) {
    get(key.group_id).target_epoch = value == nullptr ? 0 : std::max(value->assignment_epoch, 0);
}

void ConsumerGroups::fold(const ConsumerGroupMemberMetadataKey& key,
                          ConsumerGroupMemberMetadataValue* value) {
    ConsumerGroup& group = get(key.group_id);
    if (value != nullptr) {
        return group.set_profile(group.get(key.member_id), profile_from_record(std::move(*value)));
    }
    if (group.find(key.member_id) != nullptr) group.remove(key.member_id);
}

void ConsumerGroups::fold(const ConsumerGroupTargetAssignmentMemberKey& key,
                          ConsumerGroupTargetAssignmentMemberValue* value) {
    ConsumerGroup& group = get(key.group_id);
    if (value != nullptr) {
        group.get(key.member_id).target = target_from_record(*value);
    } else if (ConsumerMember* const member = group.find(key.member_id)) {
        member->target.clear();
    }
}

void ConsumerGroups::fold(const ConsumerGroupCurrentMemberAssignmentKey& key,
                          ConsumerGroupCurrentMemberAssignmentValue* value) {
    ConsumerGroup& group = get(key.group_id);
    if (value != nullptr) {
        group.set_progress(group.get(key.member_id), progress_from_record(*value));
    } else if (ConsumerMember* const member = group.find(key.member_id)) {
        group.set_progress(*member, {});
    }
}

void ConsumerGroups::fold(const ConsumerGroupRegularExpressionKey& key,
                          ConsumerGroupRegularExpressionValue* value) {
    ConsumerGroup& group = get(key.group_id);
    if (value != nullptr) {
        group.patterns[key.regular_expression] = topic_list(std::move(value->topics));
    } else {
        group.patterns.erase(key.regular_expression);
    }
}

}  // namespace dlog::coordination
