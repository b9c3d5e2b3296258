/// Adapts the group coordinator to CoordinatorShard.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "base/system_topics.h"
#include "coordination/group/coordinator.h"
#include "coordination/runtime/coordinator_shard.h"
#include "record/reader.h"

namespace dlog::coordinators {

/// Runs the group coordinator with the core's current time, topics and settings.
class GroupMachine {
  public:
    using Input = coordination::Input;
    using Effects = coordination::Effects;
    using Reply = coordination::Reply;
    using Counts = coordination::GroupCounts;
    static constexpr std::string_view kTopicName = kOffsetsTopicName;
    static constexpr bool kSkipsUnreadable = true;

    GroupMachine(node::Core& core, partition::PartitionPtr log, const LedPartition& led);

    [[nodiscard]] std::expected<void, std::string> replay(const record::BatchHeader& batch,
                                                          const record::Record& one);
    [[nodiscard]] Effects begin();
    [[nodiscard]] Effects step(const Input& input);
    [[nodiscard]] Effects tick() { return step(coordination::Tick{}); }
    [[nodiscard]] Effects topics_changed(const std::vector<coordination::DeletedTopic>& deleted);
    [[nodiscard]] Counts counts() const { return coordinator_.counts(); }
    [[nodiscard]] std::vector<coordination::GroupOverview> outlines() const {
        return coordinator_.outlines();
    }
    [[nodiscard]] const coordination::Coordinator& coordinator() const { return coordinator_; }

  private:
    [[nodiscard]] coordination::GroupSettings settings() const;

    node::Core& core_;
    partition::PartitionPtr log_;
    coordination::Coordinator coordinator_;
};

using GroupShard = CoordinatorShard<GroupMachine>;
using GroupResult = GroupShard::CallResult;

}  // namespace dlog::coordinators
