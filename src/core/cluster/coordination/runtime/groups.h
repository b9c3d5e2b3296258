/// The group coordinators of one core, and request routing to a group's coordinator.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "coordination/runtime/core_shards.h"
#include "coordination/runtime/group_machine.h"
#include "node/part.h"
#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::coordinators {

/// Runs on one core and holds the coordinators of the __consumer_offsets partitions that it owns.
class Groups final : public node::Part {
  public:
    explicit Groups(node::Core& core) : shards_(core) {}

    void view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) override {
        shards_.view_changed(deleted_topics);
    }
    void leadership_changed(TopicId topic) override { shards_.leadership_changed(topic); }
    [[nodiscard]] port::Task<void> stop() override { return shards_.stop(); }
    [[nodiscard]] std::vector<node::Call> calls() override;
    void measure(node::MetricSums& sums) const override;
    void measure_memory(const coordination::MemoryAccounts& accounts) const {
        shards_.measure_memory(accounts);
    }

    [[nodiscard]] port::Task<GroupResult> ask(PartitionId partition, coordination::Input input) {
        return shards_.ask(partition, std::move(input));
    }
    /// Returns the groups that this core coordinates, unordered. Valid until the caller suspends.
    [[nodiscard]] std::vector<coordination::GroupOverview> outlines() const;
    [[nodiscard]] std::vector<PartitionId> partitions() const { return shards_.partitions(); }
    [[nodiscard]] std::uint64_t unreadable_records() const { return shards_.unreadable_records(); }

  private:
    CoreShards<GroupMachine> shards_;
};

/// Runs a request on the core that coordinates `group_id`, then returns to `home`. Objects that
/// `input` refers to must outlive the call.
[[nodiscard]] port::Task<GroupResult> call_group(node::Core& home, std::string_view group_id,
                                                 coordination::Input input);

/// An offset commit in a producer's transaction (KIP-447, KIP-890). The transaction coordinator
/// first verifies that the transaction is open. With `may_add`, it adds the group's partition.
struct TransactionalCommit {
    std::string transactional_id;
    coordination::Producer producer;
    const protocol::OffsetCommitRequest* request = nullptr;  ///< Must outlive the call.
    bool may_add = false;
};
[[nodiscard]] port::Task<GroupResult> commit_in_transaction(node::Core* home,
                                                            TransactionalCommit commit);

/// Returns the core for the group's coordinator, or nullopt if __consumer_offsets does not exist.
[[nodiscard]] std::optional<CoreId> core_of_group(const node::Core& home,
                                                  std::string_view group_id);

/// Creates __consumer_offsets if it does not exist.
[[nodiscard]] port::Task<protocol::ErrorCode> ensure_offsets_topic(node::Core& home);

}  // namespace dlog::coordinators
