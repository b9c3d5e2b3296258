#include "lockmanager/leader_cache.h"

#include "lockmanager/lock_manager.h"
#include "node/cross_core.h"
#include "replicas/cluster.h"
#include "replicas/partition_owner.h"

namespace dlog::lockmanager {

LeaderCache& LeaderCache::first() const {
    return core_.other(replicas::kHomeCore).part<LockManager>().leaders();
}

std::optional<Leader> LeaderCache::find(const GroupId& group) {
    if (core_.shared.cluster == nullptr) return Leader{.node = core_.config.node_id};
    if (const std::uint64_t current = version(); current != cached_version_) {
        leaders_.clear();
        cached_version_ = current;
    }
    const auto found = leaders_.find(group);
    return found == leaders_.end() ? std::nullopt : std::optional(found->second);
}

port::Task<Leader> LeaderCache::fetch(GroupId group) {
    if (const auto known = find(group)) co_return *known;
    const std::uint64_t version_before = cached_version_;
    const Leader leader = co_await node::on(&core_, &first().core_,
                                            [&](node::Core&) { return first().look_up(group); });
    if (leader.node && version() == version_before) leaders_.emplace(group, leader);
    co_return leader;
}

Leader LeaderCache::look_up(const GroupId& group) {
    if (core_.stopping.is_raised()) return {};
    replicas::Leaders& leaders = core_.shared.cluster->leaders();
    if (!is_listening()) leaders.changed().add(*this);
    const replicas::Lead* const lead = leaders.find(group);
    if (lead == nullptr) return {.is_electing = leaders.is_between_leaders(group)};
    return {.node = lead->leader, .epoch = lead->epoch};
}

void LeaderCache::notified() {
    ++changes_;
    core_.shared.cluster->leaders().changed().add(*this);
}

}  // namespace dlog::lockmanager
