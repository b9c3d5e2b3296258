/// Expires committed offsets, and deletes the empty groups that have none left.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "coordination/group/coordinator_state.h"
#include "coordination/group/share_group.h"

namespace dlog::coordination {
namespace {

/// The approximate number of offsets and groups that one step of an expiry pass examines.
constexpr std::size_t kExpiredInOneStep = 2'000;

/// True if the topic was deleted or renamed while the group had no coordinator. This is checked
/// only at expiry, because a coordinator that just started may not know new topics yet.
bool has_lost_topic(const CommittedOffset& offset, std::string_view name, const Topics& topics) {
    Topics::Topic topic;
    if (offset.topic_id.is_zero())
        return topics.find(name, topic) && offset.predates_name_of(topic);
    return !topics.find(offset.topic_id, topic) || offset.predates_name_of(topic);
}

}  // namespace

void Coordinator::State::expire_offsets(Step& step) {
    if (to_expire.empty()) {
        for (const auto& [group_id, group] : classic.groups()) to_expire.push_back(group_id);
        for (const auto& [group_id, group] : consumer.groups()) to_expire.push_back(group_id);
        for (const auto& [group_id, group] : managed) to_expire.push_back(group_id);
    }
    for (std::size_t seen = 0; seen < kExpiredInOneStep && !to_expire.empty(); ++seen) {
        seen += expire_offsets_of(step, to_expire.back());
        to_expire.pop_back();
    }
    // Other requests are served between the steps of an expiry pass.
    next_expiry =
        step.after(to_expire.empty() ? step.settings.offsets_check_interval : milliseconds(1));
}

std::size_t Coordinator::State::expire_offsets_of(Step& step, const std::string& group_id) {
    ClassicGroup* const group = classic.find(group_id);
    ConsumerGroup* const consumer_group = consumer.find(group_id);
    const ManagedGroup* const managed_group = find_managed(group_id);
    if (group == nullptr && consumer_group == nullptr && managed_group == nullptr) return 0;
    // As in Kafka, a share group keeps its offsets: a queue must not skip records after a pause.
    const bool is_share = managed_group != nullptr && managed_group->type() == ShareGroup::kType;
    const std::size_t records_before = step.effects.records.size();
    std::size_t seen = 0;
    std::vector<std::pair<std::string, std::int32_t>> expired;
    const bool is_empty = group != nullptr           ? group->state == GroupState::kEmpty
                          : managed_group != nullptr ? managed_group->member_count() == 0
                                                     : consumer_group->members().empty();
    // A classic group keeps all offsets while it rebalances or if its subscriptions are unreadable.
    const bool may_expire =
        is_empty || group == nullptr ||
        (group->state == GroupState::kStable && group->protocol_type == "consumer");
    const Offsets::Topics* const topics = offsets.find(group_id);
    if (topics != nullptr && may_expire) {
        std::vector<std::string_view> names;
        for (const auto& [name, partitions] : *topics) names.push_back(name);
        const std::vector<bool> is_subscribed = subscribed(group_id, names);
        std::size_t index = 0;
        for (const auto& [name, partitions] : *topics) {
            seen += partitions.size();
            const bool is_read = is_subscribed[index++] || is_share;
            for (const auto& [partition, offset] : partitions) {
                if (pending.has(group_id, name, partition)) continue;
                const bool is_gone = has_lost_topic(offset, name, step.now.topics);
                if (is_gone) expired.emplace_back(name, partition);
                if (is_gone || is_read) continue;
                // Retention counts from when the group became empty, if that time is known.
                // Otherwise it counts from the commit.
                const bool by_group = is_empty && group != nullptr && group->protocol_type &&
                                      group->state_since.ms >= 0;
                const Timestamp since = by_group ? group->state_since : offset.committed_at;
                const std::int64_t age_ms = step.now.wall.ms - std::max<std::int64_t>(since.ms, 0);
                const bool is_over = offset.expires_at != kNoTimestamp
                                         ? step.now.wall >= offset.expires_at
                                         : age_ms >= step.settings.offsets_retention.ms();
                if (is_over) expired.emplace_back(name, partition);
            }
        }
    }
    for (const auto& [name, partition] : expired) {
        offsets.remove(group_id, name, partition);
        step.effects.records.push_back(offset_tombstone(group_id, name, partition));
    }
    if (!is_empty || offsets.find(group_id) != nullptr || pending.has(group_id)) return seen;
    if (managed_group != nullptr) {
        managed_group->add_tombstones(step.effects);
        managed.erase(group_id);
    } else if (group == nullptr) {
        consumer_group->add_tombstones(step.effects);
        consumer.erase(*consumer_group);
    } else if (group->pending.empty()) {
        step.effects.records.push_back(tombstone(GroupMetadataKey{.group = group_id}));
        classic.erase(*group);
    }
    DLOG_ASSERT(step.effects.records.size() >= records_before);
    return seen;
}

}  // namespace dlog::coordination
