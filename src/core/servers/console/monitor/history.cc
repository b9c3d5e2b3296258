#include "console/monitor/history.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.h"

namespace dlog::monitor {

namespace {

/// The estimated size of a name's characters, in addition to its string object.
constexpr std::size_t kNameBytes = 32;

/// Returns the size of a snapshot without the parts that it shares with `last`, which may be null.
std::size_t own_bytes(const Snapshot& look, const Snapshot* last) {
    std::size_t bytes = sizeof(Snapshot);
    for (const NodeSnapshot& node : look.nodes) {
        bytes += sizeof(NodeSnapshot);
        if (!node.counters) continue;
        for (const RequestCounts& counts : node.counters->requests) {
            bytes += sizeof(counts) + counts.latencies.size() * sizeof(Bucket);
        }
    }
    if (last == nullptr || look.topics != last->topics) {
        bytes += look.topics->all().size() * (sizeof(Topic) + kNameBytes);
    }
    if (last == nullptr || look.partitions != last->partitions) {
        bytes += look.partitions->size() * sizeof(PartitionSnapshot);
    }
    if (last != nullptr && look.groups == last->groups) return bytes;
    for (const GroupSnapshot& group : *look.groups) {
        bytes += sizeof(group) + group.id.size() + group.commits.capacity() * sizeof(Commit);
    }
    return bytes;
}

template <class Part>
void share_if_equal(std::shared_ptr<const Part>& part, const std::shared_ptr<const Part>& last) {
    if (part != last && *part == *last) part = last;
}

}  // namespace

void share_equal_parts(Snapshot& look, const Snapshot& last) {
    share_if_equal(look.topics, last.topics);
    share_if_equal(look.partitions, last.partitions);
    share_if_equal(look.groups, last.groups);
}

void History::add(SnapshotPtr look) {
    DLOG_ASSERT(looks_.empty() || looks_.back()->at <= look->at, look->at.ns);
    // Keep the last snapshot before the hour, as the baseline for the start of the hour.
    const Instant begin = look->at - kSpan;
    while (looks_.size() > 1 && looks_[1]->at <= begin) looks_.erase(looks_.begin());
    looks_.push_back(std::move(look));
    while (looks_.size() > 2 && size_bytes() > bytes_max_) drop_densest();
}

std::size_t History::size_bytes() const {
    std::size_t bytes = 0;
    const Snapshot* last = nullptr;
    for (const SnapshotPtr& look : looks_)
        bytes += own_bytes(*look, std::exchange(last, look.get()));
    return bytes;
}

/// Drops the snapshot whose neighbours are closest in time.
void History::drop_densest() {
    DLOG_ASSERT(looks_.size() > 2, looks_.size());
    const auto gap = [&](std::size_t i) { return looks_[i + 1]->at - looks_[i - 1]->at; };
    std::size_t densest = 1;
    for (std::size_t i = 2; i + 1 < looks_.size(); ++i) {
        if (gap(i) < gap(densest)) densest = i;
    }
    looks_.erase(looks_.begin() + static_cast<std::ptrdiff_t>(densest));
}

const SnapshotPtr& History::last_by(Instant time) const {
    DLOG_ASSERT(!looks_.empty());
    const auto later = std::ranges::upper_bound(looks_, time, {},
                                                [](const SnapshotPtr& look) { return look->at; });
    return later == looks_.begin() ? looks_.front() : *std::prev(later);
}

Snapshots History::snapshots_for(const SnapshotPtr& now, SnapshotPtr before) const {
    if (before == nullptr) before = looks_.empty() ? now : last_by(now->at - nanoseconds(1));
    const Instant from = looks_.empty() ? before->at : last_by(now->at - kGroupSpan)->at;
    std::vector<SnapshotPtr> earlier;
    std::ranges::copy_if(looks_, std::back_inserter(earlier), [&](const SnapshotPtr& look) {
        return look->at >= from && look->at < before->at;
    });
    earlier.push_back(before);
    return {.earlier = std::move(earlier), .before = std::move(before), .now = now};
}

std::optional<Snapshots> History::snapshots_at(Timestamp time) const {
    // The wall clock may have been set back, so its times need not be in order.
    for (auto look = looks_.rbegin(); look != looks_.rend(); ++look) {
        if ((*look)->wall <= time) return snapshots_for(*look, nullptr);
    }
    return std::nullopt;
}

}  // namespace dlog::monitor
