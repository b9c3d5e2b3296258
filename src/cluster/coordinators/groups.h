/// The group coordinators of one core, and the way to the one that a group belongs to.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "coordinators/core_shards.h"
#include "coordinators/group_machine.h"
#include "node/part.h"
#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::coordinators {

/// Lives on one core, and has the coordinators of those partitions of __consumer_offsets that the
/// core owns.
class Groups final : public node::Part {
  public:
    explicit Groups(node::Core& core) : shards_(core) {}

    void view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) override {
        shards_.view_changed(deleted_topics);
    }
    void leadership_changed(TopicId topic) override { shards_.leadership_changed(topic); }
    [[nodiscard]] port::Task<void> stop() override { return shards_.stop(); }
    void measure(node::MetricSums& sums) const override;

    [[nodiscard]] port::Task<GroupAnswer> ask(PartitionId partition, coordination::Input input) {
        return shards_.ask(partition, std::move(input));
    }
    /// The groups that this core coordinates, in no order. Valid until the caller suspends.
    [[nodiscard]] std::vector<coordination::GroupOutline> outlines() const;
    [[nodiscard]] std::vector<PartitionId> partitions() const { return shards_.partitions(); }
    [[nodiscard]] std::uint64_t unreadable_records() const { return shards_.unreadable_records(); }

  private:
    CoreShards<GroupMachine> shards_;
};

/// Asks the coordinator of `group_id`, wherever it lives, and comes back. Objects that `input`
/// refers to live until the answer is there.
[[nodiscard]] port::Task<GroupAnswer> ask_group(node::Core& home, std::string_view group_id,
                                                coordination::Input input);

/// Commits offsets as part of a producer's open transaction (KIP-447, KIP-890): the transaction
/// coordinator is asked first whether it is open. With `may_add` it learns of the group there.
struct TransactionalCommit {
    std::string transactional_id;
    coordination::Producer producer;
    const protocol::OffsetCommitRequest* request = nullptr;  ///< Lives until the answer is there.
    bool may_add = false;
};
[[nodiscard]] port::Task<GroupAnswer> commit_in_transaction(node::Core* home,
                                                            TransactionalCommit commit);

/// Where the coordinator would live on this node; nothing while there are no groups.
[[nodiscard]] std::optional<CoreId> core_of_group(const node::Core& home,
                                                  std::string_view group_id);

/// Makes __consumer_offsets when it is not there yet.
[[nodiscard]] port::Task<protocol::ErrorCode> ensure_offsets_topic(node::Core& home);

}  // namespace dlog::coordinators
