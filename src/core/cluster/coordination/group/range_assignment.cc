#include "coordination/group/range_assignment.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "base/assert.h"
#include "base/hash_ranges.h"
#include "base/sorted.h"
#include "coordination/group/embedded_protocol.h"
#include "coordination/group/offsets.h"

namespace dlog::coordination {

namespace {

using PartitionNumbers = std::vector<std::int32_t>;

/// The members of a classic group that subscribe to one topic with ranges.
struct RangeSubscribers {
    Topics::Topic topic;
    std::vector<std::string_view> ids = {};
    std::vector<PartitionNumbers> owned = {};
};

template <class TopicPartitions>
void add_partitions_of(std::string_view topic, const TopicPartitions& all, PartitionNumbers& out) {
    for (const auto& each : all) {
        if (each.topic != topic) continue;
        out.insert(out.end(), each.partitions.begin(), each.partitions.end());
    }
}

std::map<std::string_view, RangeSubscribers> find_range_subscribers(const Step& step,
                                                                    const ClassicGroup& group,
                                                                    const Caller& leader) {
    std::map<std::string_view, RangeSubscribers> found;
    if (!step.now.topics.has_hash_ranges() || group.protocol_type != kEmbeddedProtocolType)
        return found;
    for (const auto& [id, member] : group.members()) {
        const Buffer bytes = member.metadata(group.protocol_name.value_or(""));
        auto subscription = decode_subscription(bytes.view());
        if (!subscription) continue;
        sort_unique(subscription->topics);
        for (const std::string& name : subscription->topics) {
            Topics::Topic topic;
            if (!step.now.topics.find(name, topic) || topic.ranges == nullptr) continue;
            if (!found.contains(topic.name) && !leader.may_describe(name)) continue;
            RangeSubscribers& subscribers = found.try_emplace(topic.name, topic).first->second;
            subscribers.ids.push_back(id);
            add_partitions_of(name, subscription->owned_partitions,
                              subscribers.owned.emplace_back());
        }
    }
    return found;
}

}  // namespace

PartitionNumbers readable_partitions(const Step& step, std::string_view group_id,
                                     const Topics::Topic& topic) {
    DLOG_ASSERT(topic.ranges != nullptr, topic.name);
    const auto position = [&](std::int32_t partition) {
        const CommittedOffset* const one = step.offsets.find(group_id, topic.name, partition);
        const bool applies = one && one->may_be_of(topic.id) && !one->predates_name_of(topic);
        return Offset(applies ? std::clamp<std::int64_t>(one->offset, 0, INT64_MAX - 1) : 0);
    };
    const std::vector<bool> held = topic.ranges->held(position);
    PartitionNumbers readable;
    // The partitions of a mirror may be ahead of its layout, or behind it.
    for (std::int32_t i = 0; i < std::min(topic.partition_count, topic.ranges->size()); ++i) {
        if (!held[static_cast<std::size_t>(i)] && position(i) < topic.ranges->at(i).barrier)
            readable.push_back(i);
    }
    return readable;
}

std::vector<PartitionNumbers> spread_hash_ranges(std::span<const std::int32_t> partitions,
                                                 std::span<const PartitionNumbers> owned,
                                                 bool waits_for_revocation) {
    std::vector<PartitionNumbers> shares(owned.size());
    if (owned.empty()) return shares;
    std::map<std::int32_t, std::set<std::size_t>> owners;
    for (std::size_t member = 0; member < owned.size(); ++member) {
        for (const std::int32_t one : owned[member]) {
            if (std::ranges::binary_search(partitions, one)) owners[one].insert(member);
        }
    }
    const std::size_t least = partitions.size() / owned.size();
    std::size_t extras = partitions.size() % owned.size();
    PartitionNumbers moving;
    for (const std::int32_t one : partitions) {
        const std::set<std::size_t>& claims = owners[one];
        PartitionNumbers* const share = claims.size() == 1 ? &shares[*claims.begin()] : nullptr;
        const bool stays = share && share->size() < least + (extras > 0 ? 1 : 0);
        if (stays && share->size() == least) --extras;
        (stays ? *share : moving).push_back(one);
    }
    for (const std::int32_t one : moving) {
        std::ranges::min_element(shares, {}, &PartitionNumbers::size)->push_back(one);
    }
    for (PartitionNumbers& share : shares) {
        std::erase_if(share, [&](std::int32_t one) {
            return waits_for_revocation && !owners[one].empty() &&
                   std::ranges::binary_search(moving, one);
        });
        std::ranges::sort(share);
    }
    return shares;
}

void assign_hash_ranges(const Step& step, ClassicGroup& group, const Caller& leader) {
    const auto topics = find_range_subscribers(step, group, leader);
    if (topics.empty()) return;
    std::map<std::string_view, std::map<std::string_view, PartitionNumbers>> by_member;
    for (const auto& [name, subscribers] : topics) {
        const PartitionNumbers readable = readable_partitions(step, group.id, subscribers.topic);
        auto shares = spread_hash_ranges(readable, subscribers.owned, true);
        for (std::size_t i = 0; i < shares.size(); ++i) {
            if (!shares[i].empty()) by_member[subscribers.ids[i]][name] = std::move(shares[i]);
        }
    }
    for (auto& [id, member] : group.members()) {
        // The decoded assignment points into these bytes.
        const Buffer given = member.assignment;
        auto assignment =
            decode_assignment(given.view()).value_or(protocol::ConsumerProtocolAssignment{});
        std::erase_if(assignment.assigned_partitions,
                      [&](const auto& each) { return topics.contains(each.topic); });
        for (auto& [name, partitions] : by_member[id]) {
            auto& out = assignment.assigned_partitions.emplace_back();
            out.topic = name;
            out.partitions = std::move(partitions);
        }
        const Buffer subscription = member.metadata(*group.protocol_name);
        member.assignment = encode_assignment(assignment, subscription.view());
    }
}

bool has_stale_hash_ranges(const Step& step, const ClassicGroup& group, const Caller& leader) {
    const auto topics = find_range_subscribers(step, group, leader);
    if (topics.empty()) return false;
    std::map<std::string, PartitionNumbers, std::less<>> assigned;
    for (const auto& [id, member] : group.members()) {
        const auto assignment = decode_assignment(member.assignment.view());
        if (!assignment) return true;
        for (const auto& each : assignment->assigned_partitions) {
            if (!topics.contains(each.topic)) continue;
            PartitionNumbers& all = assigned[each.topic];
            all.insert(all.end(), each.partitions.begin(), each.partitions.end());
        }
    }
    return std::ranges::any_of(topics, [&](const auto& entry) {
        PartitionNumbers& all = assigned[std::string(entry.first)];
        std::ranges::sort(all);
        return all != readable_partitions(step, group.id, entry.second.topic);
    });
}

}  // namespace dlog::coordination
