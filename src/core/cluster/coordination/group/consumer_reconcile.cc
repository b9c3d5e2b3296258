/// Target assignment and reconciliation for consumer groups (KIP-848). Partitions move between
/// members incrementally, without a group-wide barrier. Each heartbeat runs these steps:
///
/// 1. update_epoch() bumps the group epoch if the members, their subscriptions or the metadata of
///    the subscribed topics have changed.
/// 2. If the target epoch differs from the group epoch, assign() computes a target assignment for
///    every member and sets the target epoch to the group epoch.
/// 3. next_progress() reconciles the sender only. Partitions outside its target move from
///    `assigned` to `revoking`. While the member may still own any of them, it keeps its epoch and
///    stays in kUnrevokedPartitions. It is fenced if it exceeds its rebalance timeout.
/// 4. Once the member reports that it owns none of them, they are released and the member advances
///    to the target epoch.
/// 5. The member acquires the free partitions of its target. If another member still holds one, it
///    waits in kUnreleasedPartitions and retries on each heartbeat. Otherwise it is kStable.
///
/// Invariants:
/// - Members are reconciled only against the target assignment of the current group epoch.
/// - A partition is assigned to a member only after every other member has revoked it or left.
///   Corrupt records or an upgraded classic assignment can still give a partition two holders.
/// - A member that advances to the target epoch has nothing left to revoke, and is assigned only
///   partitions of its target.
/// - Every epoch or assignment change is logged before the response that reports it is sent.
#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "coordination/group/consumer_groups.h"
#include "coordination/group/range_assignment.h"
#include "strings/pattern/topic_pattern.h"

namespace dlog::coordination {

namespace {

/// The minimum interval between evaluations of a group's patterns, as in Kafka.
constexpr Duration kPatternInterval = seconds(10);

/// Members usually have the same subscription, and comparing is much faster than topic lookups.
bool has_same_subscription(const ConsumerMember* other, const ConsumerMember& member) {
    return other != nullptr && other->profile.pattern == member.profile.pattern &&
           other->profile.topics == member.profile.topics;
}

std::set<std::string_view> subscribed_topics(const ConsumerGroup& group) {
    std::set<std::string_view> result;
    const ConsumerMember* previous = nullptr;
    for (const auto& [member_id, member] : group.members()) {
        if (has_same_subscription(std::exchange(previous, &member), member)) continue;
        result.insert(member.profile.topics.begin(), member.profile.topics.end());
    }
    for (const auto& [pattern, topics] : group.patterns)
        result.insert(topics.begin(), topics.end());
    return result;
}

/// Hashes the topic metadata that an assignment depends on. The hash is stored in records, so it
/// must not change between DLog versions. It also updates `group.has_hash_ranges`.
std::uint64_t hash_of(const Step& step, ConsumerGroup& group) {
    group.has_hash_ranges = false;
    std::uint64_t hash = 0;
    const auto mix = [&hash](std::uint64_t value) { hash = mix_bits(hash ^ mix_bits(value + 1)); };
    for (const std::string_view name : subscribed_topics(group)) {
        Topics::Topic topic;
        if (!step.now.topics.find(name, topic)) continue;
        mix(name.size());
        for (const char letter : name) mix(static_cast<unsigned char>(letter));
        mix(topic.id.high);
        mix(topic.id.low);
        mix(static_cast<std::uint64_t>(topic.partition_count));
        if (topic.ranges == nullptr) continue;
        group.has_hash_ranges = true;
        for (const std::int32_t partition : readable_partitions(step, group.id, topic))
            mix(static_cast<std::uint64_t>(partition));
    }
    return hash;
}

/// Adds the readable partitions of a topic with ranges to `targets`, which has one entry for each
/// member.
void add_range_targets(const Step& step, const ConsumerGroup& group, const Topics::Topic& topic,
                       std::vector<PartitionSet>& targets) {
    std::vector<PartitionSet*> subscribers;
    std::vector<std::vector<std::int32_t>> owned;
    std::size_t next = 0;
    for (const auto& [member_id, member] : group.members()) {
        PartitionSet& target = targets[next++];
        if (!std::ranges::binary_search(group.topics_of(member), topic.name)) continue;
        subscribers.push_back(&target);
        const auto found = member.target.find(topic.id);
        owned.push_back(found == member.target.end() ? std::vector<std::int32_t>() : found->second);
    }
    auto shares = spread_hash_ranges(readable_partitions(step, group.id, topic), owned, false);
    for (std::size_t i = 0; i < shares.size(); ++i) {
        if (!shares[i].empty()) (*subscribers[i])[topic.id] = std::move(shares[i]);
    }
}

bool owns_any(const OwnedPartitions* owned, const HeldPartitions& partitions) {
    if (partitions.empty()) return false;
    if (owned == nullptr) return true;
    return std::ranges::any_of(*owned, [&](const auto& topic) {
        const auto found = partitions.find(topic.topic_id);
        return found != partitions.end() &&
               std::ranges::any_of(topic.partitions, [&](std::int32_t partition) {
                   return found->second.contains(partition);
               });
    });
}

bool contains(const PartitionSet& set, TopicId topic, std::int32_t partition) {
    const auto found = set.find(topic);
    return found != set.end() && std::ranges::binary_search(found->second, partition);
}

bool contains(const HeldPartitions& held, TopicId topic, std::int32_t partition) {
    const auto found = held.find(topic);
    return found != held.end() && found->second.contains(partition);
}

}  // namespace

std::string_view assignor_name(const ConsumerGroup& group, const GroupSettings& settings) {
    std::string_view best = "uniform";
    std::ptrdiff_t most_votes = -1;
    for (const std::string& name : settings.consumer_assignors) {
        const auto votes = std::ranges::count_if(group.members(), [&](const auto& entry) {
            return entry.second.profile.assignor == name;
        });
        if (find_assignor(name) == nullptr || votes <= most_votes) continue;
        best = name;
        most_votes = votes;
    }
    return best;
}

void ConsumerGroups::update_epoch(Step& step, ConsumerGroup& group, bool must_change) {
    const std::uint64_t version = step.now.topics.version();
    must_change = must_change || group.epoch <= 0;
    const bool may_match_others =
        step.beating != nullptr && !group.patterns.empty() && group.are_patterns_due(step.now);
    const bool is_current = group.topics_version == version && !group.has_hash_ranges;
    if (!must_change && !may_match_others && is_current) return;
    group.topics_version = version;
    if (match_patterns(step, group)) must_change = true;
    const std::uint64_t hash = hash_of(step, group);
    if (!must_change && hash == group.metadata_hash) return;
    group.metadata_hash = hash;
    group.epoch = group.epoch >= INT32_MAX ? 1 : group.epoch + 1;
    step.effects.records.push_back(group.epoch_record());
}

bool ConsumerGroups::match_patterns(Step& step, ConsumerGroup& group) {
    // Maps each subscription regex to whether it may be evaluated now. A new member first gets the
    // topics that it subscribes to by name, and those that match its regex on the next heartbeat.
    // Kafka does this, and client tests rely on it.
    std::map<std::string_view, bool> wanted;
    for (const auto& [member_id, member] : group.members()) {
        if (!member.profile.pattern) continue;
        const bool joins = member.progress.epoch == kJoiningEpoch;
        if (!joins || member.profile.topics.empty()) wanted[*member.profile.pattern] = true;
        wanted.try_emplace(*member.profile.pattern, false);
    }
    std::erase_if(group.patterns, [&](const auto& entry) {
        if (wanted.contains(entry.first)) return false;
        step.effects.records.push_back(tombstone(ConsumerGroupRegularExpressionKey{
            .group_id = group.id, .regular_expression = entry.first}));
        return true;
    });
    // As in Kafka, a pattern matches only topics that the sender of the heartbeat may describe.
    // Other events have no sender to authorize, so they do not evaluate patterns.
    if (step.beating == nullptr) return false;
    const bool is_due = group.are_patterns_due(step.now);
    bool is_changed = false;
    for (const auto& [view, may_match] : wanted) {
        const std::string pattern(view);
        const auto known = group.patterns.find(pattern);
        const bool is_known = known != group.patterns.end();
        if (is_known ? !is_due : !may_match) continue;
        auto matched = pattern::matching_names(pattern, step.now.topics.names());
        // A pattern that is too expensive for the current topics keeps its previous result.
        if (!matched && is_known) continue;
        auto topics = std::move(matched).value_or(std::vector<std::string>());
        std::erase_if(topics,
                      [&](const std::string& topic) { return !step.beating->may_describe(topic); });
        if (is_known && known->second == topics) continue;
        group.patterns.insert_or_assign(pattern, std::move(topics));
        step.effects.records.push_back(group.pattern_record(pattern, step.now, step.settings));
        is_changed = true;
    }
    if (is_due && !wanted.empty()) {
        group.patterns_version = step.now.topics.version();
        group.patterns_fixed_until = step.after(kPatternInterval);
    }
    return is_changed;
}

void ConsumerGroups::assign(Step& step, ConsumerGroup& group) {
    std::vector<AssignorTopic> topics;
    std::vector<Topics::Topic> range_topics;
    std::map<std::string_view, std::uint32_t> indexes;
    for (const std::string_view name : subscribed_topics(group)) {
        Topics::Topic topic;
        if (!step.now.topics.find(name, topic)) continue;
        if (topic.ranges != nullptr) {
            range_topics.push_back(topic);
            continue;
        }
        indexes.emplace(name, static_cast<std::uint32_t>(topics.size()));
        topics.push_back({topic.id, topic.partition_count});
    }
    std::vector<AssignorMember> members;
    const ConsumerMember* previous = nullptr;
    for (const auto& [member_id, member] : group.members()) {
        auto& out = members.emplace_back();
        out.id = member_id;
        out.instance_id = member.profile.instance_id;
        out.current = &member.target;
        if (has_same_subscription(std::exchange(previous, &member), member)) {
            out.topics = members[members.size() - 2].topics;
            continue;
        }
        for (const std::string_view name : group.topics_of(member)) {
            const auto found = indexes.find(name);
            if (found != indexes.end()) out.topics.push_back(found->second);
        }
    }
    Assignor* const assignor = find_assignor(assignor_name(group, step.settings));
    DLOG_ASSERT(assignor != nullptr, group.id);
    auto targets = assignor(topics, members);
    DLOG_ASSERT(targets.size() == members.size(), targets.size());
    for (const Topics::Topic& topic : range_topics) add_range_targets(step, group, topic, targets);
    std::size_t next = 0;
    for (auto& [member_id, member] : group.members()) {
        PartitionSet& target = targets[next++];
        if (target == member.target) continue;
        member.target = std::move(target);
        step.effects.records.push_back(group.target_record(member));
    }
    group.target_epoch = group.epoch;
    step.effects.records.push_back(group.target_epoch_record(step.now.wall));
    ++rebalances_;
}

ConsumerMember::Progress next_progress(const ConsumerGroup& group, const ConsumerMember& member,
                                       const OwnedPartitions* owned) {
    DLOG_ASSERT(group.target_epoch == group.epoch, group.target_epoch, group.epoch);
    const ConsumerMember::Progress& before = member.progress;
    if (group.is_reconciled(member)) return before;
    const bool must_revoke = before.state == MemberState::kUnrevokedPartitions;
    if (must_revoke && owns_any(owned, before.revoking)) return before;

    ConsumerMember::Progress after;
    after.previous_epoch = before.epoch;
    for (const auto& [topic, epochs] : before.assigned) {
        for (const auto& [partition, epoch] : epochs) {
            const bool stays = contains(member.target, topic, partition);
            (stays ? after.assigned : after.revoking)[topic].emplace(partition, epoch);
        }
    }
    if (owns_any(owned, after.revoking)) {
        // The member keeps its epoch until it has revoked these partitions.
        after.epoch = before.epoch;
        after.state = MemberState::kUnrevokedPartitions;
        return after;
    }
    // The member has released the partitions in `after.revoking` and `before.revoking`.
    after.revoking.clear();
    after.epoch = group.target_epoch;
    for (const auto& [topic, partitions] : member.target) {
        for (const std::int32_t partition : partitions) {
            if (contains(after.assigned, topic, partition)) continue;
            if (group.is_free(topic, partition) || contains(before.revoking, topic, partition)) {
                after.assigned[topic].emplace(partition, group.target_epoch);
            } else {
                after.state = MemberState::kUnreleasedPartitions;
            }
        }
    }
    return after;
}

}  // namespace dlog::coordination
