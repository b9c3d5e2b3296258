#include "coordination/group/pending_offsets.h"

#include <algorithm>
#include <iterator>

namespace dlog::coordination {

void PendingOffsets::put(ProducerId producer, std::string_view group_id, std::string_view topic,
                         std::int32_t partition, CommittedOffset offset) {
    auto group = groups_.find(group_id);
    if (group == groups_.end()) group = groups_.try_emplace(std::string(group_id)).first;
    group->second[producer].insert_or_assign({std::string(topic), partition},
                                             Pending{.offset = std::move(offset)});
}

std::vector<std::pair<std::string, PendingOffsets::Partitions>> PendingOffsets::take(
    ProducerId producer) {
    std::vector<std::pair<std::string, Partitions>> taken;
    for (auto group = groups_.begin(); group != groups_.end();) {
        auto node = group->second.extract(producer);
        if (!node.empty()) taken.emplace_back(group->first, std::move(node.mapped()));
        group = group->second.empty() ? groups_.erase(group) : std::next(group);
    }
    // Hash table order varies between platforms, but record order must be deterministic.
    std::ranges::sort(taken, {}, &std::pair<std::string, Partitions>::first);
    return taken;
}

void PendingOffsets::outdate(std::string_view group_id, std::string_view topic,
                             std::int32_t partition) {
    if (groups_.empty()) return;
    const auto group = groups_.find(group_id);
    if (group == groups_.end()) return;
    const std::pair key{std::string(topic), partition};
    for (auto& [producer, partitions] : group->second) {
        const auto found = partitions.find(key);
        if (found != partitions.end()) found->second.is_outdated = true;
    }
}

bool PendingOffsets::remove(std::string_view group_id, std::string_view topic,
                            std::int32_t partition) {
    if (groups_.empty()) return false;
    const auto group = groups_.find(group_id);
    if (group == groups_.end()) return false;
    const std::pair key{std::string(topic), partition};
    bool is_found = false;
    for (auto& [producer, partitions] : group->second) {
        if (partitions.erase(key) > 0) is_found = true;
    }
    drop_empty(group);
    return is_found;
}

void PendingOffsets::remove_group(std::string_view group_id, Effects& effects) {
    const auto group = groups_.find(group_id);
    if (group == groups_.end()) return;
    for (const auto& [producer, partitions] : group->second) {
        for (const auto& [key, pending] : partitions) {
            effects.records.push_back(offset_tombstone(group_id, key.first, key.second));
        }
    }
    groups_.erase(group);
}

void PendingOffsets::remove_topic(const DeletedTopic& topic, Effects& effects) {
    for (auto group = groups_.begin(); group != groups_.end();) {
        for (auto& [producer, partitions] : group->second) {
            std::erase_if(partitions, [&](const auto& each) {
                const auto& [key, pending] = each;
                if (key.first != topic.name || !pending.offset.may_be_of(topic.id)) return false;
                effects.records.push_back(offset_tombstone(group->first, key.first, key.second));
                return true;
            });
        }
        const auto next = std::next(group);
        drop_empty(group);
        group = next;
    }
}

bool PendingOffsets::has(std::string_view group_id, std::string_view topic,
                         std::int32_t partition) const {
    if (groups_.empty()) return false;
    const auto group = groups_.find(group_id);
    if (group == groups_.end()) return false;
    const std::pair key{std::string(topic), partition};
    return std::ranges::any_of(group->second,
                               [&](const auto& each) { return each.second.contains(key); });
}

std::vector<std::string> PendingOffsets::group_ids() const {
    std::vector<std::string> ids;
    for (const auto& [group_id, producers] : groups_) ids.push_back(group_id);
    std::ranges::sort(ids);
    return ids;
}

/// Removes producers that have no offsets, and the group if no producer remains.
void PendingOffsets::drop_empty(Groups::iterator group) {
    std::erase_if(group->second, [](const auto& each) { return each.second.empty(); });
    if (group->second.empty()) groups_.erase(group);
}

}  // namespace dlog::coordination
