#include "lockmanager/held_locks.h"

#include "base/assert.h"

namespace dlog::lockmanager {

void HeldLocks::begin_step(std::uint64_t step, locking::Sequence sequence) {
    // A step without locks needs no entry, which bounds the entries by the number of locks.
    if (!steps_.empty() && (all_.empty() || all_.back().sequence < steps_.rbegin()->second))
        steps_.erase(steps_.rbegin()->first);
    if (steps_.empty() || steps_.rbegin()->first < step) steps_.emplace(step, sequence);
}

std::optional<locking::Sequence> HeldLocks::end_steps(std::uint64_t step) {
    const auto first = steps_.lower_bound(step);
    if (first == steps_.end()) return std::nullopt;
    const locking::Sequence sequence = first->second;
    steps_.erase(first, steps_.end());
    return sequence;
}

void HeldLocks::add(const Item& item, const Outcome& grant) {
    DLOG_ASSERT(all_.empty() || all_.back().sequence < item.sequence, item.sequence);
    const locking::Request request = request_of(item);
    locking::Modes& modes = modes_[request.resource];
    if ((modes & locking::bit_of(request.mode)) != 0) return;
    if (modes == 0 && request.resource.is_row) {
        ++rows_of_topic_[item.topic];
        ++row_count_;
    }
    modes |= locking::bit_of(request.mode);
    all_.push_back(request);
    // An intention lock is also granted without a leader or a lease, and then promises nothing.
    if (grant.node >= 0) {
        first_grants_.try_emplace(
            group_of(item),
            FirstGrant{NodeId(grant.node), LeaderEpoch(grant.epoch), item.sequence});
    }
    const bool is_absent = item.key.has_value() && grant.offset < 0;
    if (!first_guard_ && !is_intention(item) && !is_absent) first_guard_ = item.sequence;
}

bool HeldLocks::remove_latest(locking::Sequence first) {
    if (all_.empty() || all_.back().sequence < first) {
        std::erase_if(first_grants_,
                      [first](const auto& one) { return one.second.sequence >= first; });
        if (first_guard_ >= first) first_guard_.reset();
        return false;
    }
    const locking::Request request = all_.back();
    all_.pop_back();
    const auto modes = modes_.find(request.resource);
    modes->second ^= locking::bit_of(request.mode);
    if (modes->second != 0) return true;
    modes_.erase(modes);
    if (request.resource.is_row) {
        --rows_of_topic_.at(request.resource.topic);
        --row_count_;
    }
    return true;
}

locking::Modes HeldLocks::modes_of(const locking::Resource& resource) const {
    const auto found = modes_.find(resource);
    return found == modes_.end() ? 0 : found->second;
}

std::size_t HeldLocks::row_count(TopicId topic) const {
    const auto found = rows_of_topic_.find(topic);
    return found == rows_of_topic_.end() ? 0 : found->second;
}

}  // namespace dlog::lockmanager
