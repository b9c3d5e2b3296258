#include "console/monitor/snapshot.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace dlog::monitor {

void Topics::add(Topic topic) {
    DLOG_ASSERT(all_.empty() || all_.back().name < topic.name, topic.name);
    topic.first = partition_count();
    all_.push_back(std::move(topic));
}

std::optional<std::size_t> Topics::find(std::string_view name) const {
    const auto found = std::ranges::lower_bound(all_, name, std::less(), &Topic::name);
    if (found == all_.end() || found->name != name) return std::nullopt;
    return static_cast<std::size_t>(found - all_.begin());
}

std::vector<const Topic*> Topics::match(const Topics& earlier) const {
    std::vector<const Topic*> same;
    same.reserve(all_.size());
    auto other = earlier.all_.begin();
    for (const Topic& topic : all_) {
        if (&earlier == this) {
            same.push_back(&topic);
            continue;
        }
        while (other != earlier.all_.end() && other->name < topic.name) ++other;
        const bool is_same =
            other != earlier.all_.end() && other->name == topic.name && other->id == topic.id;
        same.push_back(is_same ? &*other : nullptr);
    }
    return same;
}

void PartitionSnapshot::add_size(NodeId node, std::int64_t bytes) {
    size_bytes = std::max<std::int64_t>(size_bytes, 0) + bytes;
    if (node == leader) leader_bytes = bytes;
}

void GroupSnapshot::add(const Topics& topics, std::string_view topic, std::int32_t partition,
                        Offset offset) {
    const auto place = topics.find(topic);
    if (!place || partition < 0 || offset < Offset{0}) return;
    if (std::cmp_greater_equal(partition, topics.all()[*place].partition_count)) return;
    commits.push_back({static_cast<std::uint32_t>(*place), partition, offset});
}

void GroupSnapshot::add_range_positions(const Topics& topics,
                                        std::span<const PartitionSnapshot> partitions) {
    std::vector<Commit> all;
    for (auto next = commits.begin(); next != commits.end();) {
        const std::uint32_t place = next->topic;
        const auto own = std::ranges::equal_range(commits, place, {}, &Commit::topic);
        next = own.end();
        const Topic& topic = topics.all()[place];
        const HashRangesPtr& ranges = topic.ranges;
        const std::size_t first = all.size();
        if (ranges == nullptr || std::cmp_not_equal(ranges->size(), topic.partition_count)) {
            all.insert(all.end(), own.begin(), own.end());
            continue;
        }
        const auto logs = partitions.subspan(topic.first, topic.partition_count);
        for (const PartitionSnapshot& log : logs) {
            const auto number = static_cast<std::int32_t>(all.size() - first);
            const auto found = std::ranges::find(own, number, &Commit::partition);
            const Offset offset =
                std::max(found == own.end() ? Offset(0) : found->offset, log.first);
            const bool is_finished = offset >= ranges->at(number).barrier;
            all.push_back({place, number, is_finished ? std::max(offset, log.end) : offset});
        }
    }
    commits = std::move(all);
}

const GroupSnapshot* Snapshot::find_group(std::string_view id) const {
    const auto found = std::ranges::lower_bound(*groups, id, std::less(), &GroupSnapshot::id);
    return found == groups->end() || found->id != id ? nullptr : &*found;
}

std::optional<std::int64_t> Snapshot::lag_of(const Commit& commit) const {
    const Topic& topic = topics->all()[commit.topic];
    const Offset end = partitions_of(topic)[static_cast<std::size_t>(commit.partition)].end;
    if (end == kNoOffset) return std::nullopt;
    return std::max<std::int64_t>(0, end.since(commit.offset));
}

std::size_t Snapshot::entry_count() const {
    std::size_t count = partitions->size() + groups->size();
    for (const GroupSnapshot& group : *groups) count += group.commits.size() + group.id.size() / 64;
    return count;
}

}  // namespace dlog::monitor
