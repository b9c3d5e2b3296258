/// The coordinators that one core runs for the partitions of one topic.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "coordination/runtime/coordinator_shard.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::node {
struct TopicView;
}

namespace dlog::coordinators {

/// Holds one coordinator (CoordinatorShard) for each partition of `Machine::kTopicName` that the
/// core owns and this node leads. Each leader epoch gets a new one.
template <class Machine>
class CoreShards {
  public:
    using Shard = CoordinatorShard<Machine>;

    explicit CoreShards(node::Core& core) : core_(core) {}
    CoreShards(const CoreShards&) = delete;
    CoreShards& operator=(const CoreShards&) = delete;

    /// Starts and stops coordinators to match the metadata, and notifies them of deleted topics.
    void view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics);
    void leadership_changed(TopicId topic);
    /// Rejects all pending and future requests, and waits for work in flight.
    [[nodiscard]] port::Task<void> stop();

    [[nodiscard]] port::Task<typename Shard::CallResult> ask(PartitionId partition,
                                                             typename Machine::Input input);
    [[nodiscard]] const std::map<PartitionId, std::shared_ptr<Shard>>& all() const {
        return shards_;
    }
    [[nodiscard]] std::vector<PartitionId> partitions() const;
    [[nodiscard]] std::uint64_t unreadable_records() const;

    void measure_memory(const auto& accounts) const {
        for (const auto& [partition, shard] : all())
            if (const Machine* const machine = shard->serving())
                machine->coordinator().measure_memory(accounts);
    }

  private:
    [[nodiscard]] std::optional<LeaderEpoch> epoch_here(const node::TopicView& topic,
                                                        std::int32_t partition) const;
    void stop_all();
    void match_leaders();

    node::Core& core_;
    TopicId topic_;
    std::map<PartitionId, std::shared_ptr<Shard>> shards_;
    port::Gate work_;
    bool is_stopping_ = false;
};

}  // namespace dlog::coordinators
