#include "monitor/history.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.h"

namespace dlog::monitor {

namespace {

/// The text of a name, beside its string.
constexpr std::size_t kNameBytes = 32;

/// Without the parts that it shares with `last`, which may be null.
std::size_t own_bytes(const Look& look, const Look* last) {
    std::size_t bytes = sizeof(Look);
    for (const NodeLook& node : look.nodes) {
        bytes += sizeof(NodeLook);
        if (!node.counters) continue;
        for (const RequestCounts& counts : node.counters->requests) {
            bytes += sizeof(counts) + counts.latencies.size() * sizeof(Bucket);
        }
    }
    if (last == nullptr || look.topics != last->topics) {
        bytes += look.topics->all().size() * (sizeof(Topic) + kNameBytes);
    }
    if (last == nullptr || look.partitions != last->partitions) {
        bytes += look.partitions->size() * sizeof(PartitionLook);
    }
    if (last != nullptr && look.groups == last->groups) return bytes;
    for (const GroupLook& group : *look.groups) {
        bytes += sizeof(group) + group.id.size() + group.commits.capacity() * sizeof(Commit);
    }
    return bytes;
}

template <class Part>
void share_if_equal(std::shared_ptr<const Part>& part, const std::shared_ptr<const Part>& last) {
    if (part != last && *part == *last) part = last;
}

}  // namespace

void share_equal_parts(Look& look, const Look& last) {
    share_if_equal(look.topics, last.topics);
    share_if_equal(look.partitions, last.partitions);
    share_if_equal(look.groups, last.groups);
}

void History::add(LookPtr look) {
    DLOG_ASSERT(looks_.empty() || looks_.back()->at <= look->at, look->at.ns);
    // The look before the hour stays: it says how the hour began.
    const Instant begin = look->at - kSpan;
    while (looks_.size() > 1 && looks_[1]->at <= begin) looks_.erase(looks_.begin());
    looks_.push_back(std::move(look));
    while (looks_.size() > 2 && size_bytes() > bytes_max_) drop_densest();
}

std::size_t History::size_bytes() const {
    std::size_t bytes = 0;
    const Look* last = nullptr;
    for (const LookPtr& look : looks_) bytes += own_bytes(*look, std::exchange(last, look.get()));
    return bytes;
}

/// Drops the look whose neighbours are closest to each other.
void History::drop_densest() {
    DLOG_ASSERT(looks_.size() > 2, looks_.size());
    const auto gap = [&](std::size_t i) { return looks_[i + 1]->at - looks_[i - 1]->at; };
    std::size_t densest = 1;
    for (std::size_t i = 2; i + 1 < looks_.size(); ++i) {
        if (gap(i) < gap(densest)) densest = i;
    }
    looks_.erase(looks_.begin() + static_cast<std::ptrdiff_t>(densest));
}

const LookPtr& History::last_by(Instant time) const {
    DLOG_ASSERT(!looks_.empty());
    const auto later =
        std::ranges::upper_bound(looks_, time, {}, [](const LookPtr& look) { return look->at; });
    return later == looks_.begin() ? looks_.front() : *std::prev(later);
}

Looks History::looks_for(const LookPtr& now, LookPtr before) const {
    if (before == nullptr) before = looks_.empty() ? now : last_by(now->at - nanoseconds(1));
    const Instant from = looks_.empty() ? before->at : last_by(now->at - kGroupSpan)->at;
    std::vector<LookPtr> earlier;
    std::ranges::copy_if(looks_, std::back_inserter(earlier), [&](const LookPtr& look) {
        return look->at >= from && look->at < before->at;
    });
    earlier.push_back(before);
    return {.earlier = std::move(earlier), .before = std::move(before), .now = now};
}

std::optional<Looks> History::looks_at(Timestamp time) const {
    // The wall clock may have been set back, so its times need not be in order.
    for (auto look = looks_.rbegin(); look != looks_.rend(); ++look) {
        if ((*look)->wall <= time) return looks_for(*look, nullptr);
    }
    return std::nullopt;
}

}  // namespace dlog::monitor
