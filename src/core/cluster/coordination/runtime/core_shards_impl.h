/// The definitions of CoreShards, for the files that instantiate it.
#pragma once

#include <utility>

#include "coordination/runtime/core_shards.h"
#include "node/core.h"

namespace dlog::coordinators {

template <class Machine>
void CoreShards<Machine>::view_changed(
    const std::vector<coordination::DeletedTopic>& deleted_topics) {
    if (is_stopping_) return;
    for (const auto& [partition, shard] : shards_) shard->topics_changed(deleted_topics);
    match_leaders();
}

template <class Machine>
void CoreShards<Machine>::leadership_changed(TopicId topic) {
    if (!is_stopping_ && topic == topic_) match_leaders();
}

/// Returns nothing if another node coordinates the partition.
template <class Machine>
std::optional<LeaderEpoch> CoreShards<Machine>::epoch_here(const node::TopicView& topic,
                                                           std::int32_t partition) const {
    if (topic.owner(partition) != core_.id()) return std::nullopt;
    if (core_.shared.cluster == nullptr) return core_.shared.dir.meta.epoch;
    const auto log = core_.shard.find(topic.topic->id, PartitionId(partition));
    if (log == nullptr || !log->leadership().is_here) return std::nullopt;
    return log->leader_epoch();
}

template <class Machine>
void CoreShards<Machine>::stop_all() {
    for (const auto& [partition, shard] : std::exchange(shards_, {})) shard->stop();
}

template <class Machine>
void CoreShards<Machine>::match_leaders() {
    const node::TopicView* const topic = core_.view->find(Machine::kTopicName);
    if (topic == nullptr || topic->topic->id != topic_) stop_all();
    if (topic == nullptr) return;
    topic_ = topic->topic->id;
    for (std::int32_t i = 0; i < topic->partition_count(); ++i) {
        const PartitionId partition(i);
        const std::optional<LeaderEpoch> epoch = epoch_here(*topic, i);
        const auto found = shards_.find(partition);
        if (found != shards_.end()) {
            // A coordinator stops if a write fails during a leadership transfer. It must then be
            // replaced even if the leader epoch is unchanged.
            if (epoch == found->second->epoch() && !found->second->is_stopped()) continue;
            const std::shared_ptr<Shard> deposed = found->second;
            shards_.erase(found);
            deposed->stop();
        }
        if (!epoch) continue;
        const LedPartition led{.topic = topic_, .partition = partition, .epoch = *epoch};
        auto shard = std::make_shared<Shard>(core_, led, work_);
        shards_.emplace(partition, shard);
        shard->start();
    }
}

template <class Machine>
port::Task<void> CoreShards<Machine>::stop() {
    is_stopping_ = true;
    stop_all();
    while (work_.held() > 0) co_await work_.left().wait();
}

template <class Machine>
port::Task<typename CoreShards<Machine>::Shard::CallResult> CoreShards<Machine>::ask(
    PartitionId partition, typename Machine::Input input) {
    const auto found = shards_.find(partition);
    if (found == shards_.end()) co_return std::unexpected(protocol::ErrorCode::kNotCoordinator);
    const std::shared_ptr<Shard> shard = found->second;
    co_return co_await shard->ask(std::move(input));
}

template <class Machine>
std::vector<PartitionId> CoreShards<Machine>::partitions() const {
    std::vector<PartitionId> partitions;
    for (const auto& [partition, shard] : shards_) partitions.push_back(partition);
    return partitions;
}

template <class Machine>
std::uint64_t CoreShards<Machine>::unreadable_records() const {
    std::uint64_t sum = 0;
    for (const auto& [partition, shard] : shards_) sum += shard->unreadable_records();
    return sum;
}

}  // namespace dlog::coordinators
