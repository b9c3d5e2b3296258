/// Adapts the transaction coordinator to CoordinatorShard.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "base/system_topics.h"
#include "coordination/runtime/coordinator_shard.h"
#include "coordination/transaction/coordinator.h"
#include "record/reader.h"

namespace dlog::coordinators {

/// Runs the transaction coordinator with the core's current time and its view of the nodes, and
/// passes prepared transactions to the MarkerSender.
class TransactionMachine {
  public:
    using Input = coordination::transaction::Input;
    using Effects = coordination::transaction::Effects;
    using Reply = coordination::transaction::Reply;
    using Counts = coordination::transaction::Counts;
    static constexpr std::string_view kTopicName = kTransactionsTopicName;
    static constexpr bool kSkipsUnreadable = true;

    TransactionMachine(node::Core& core, const partition::PartitionPtr& log,
                       const LedPartition& led);

    [[nodiscard]] std::expected<void, std::string> replay(const record::BatchHeader& batch,
                                                          const record::Record& one);
    [[nodiscard]] Effects begin() { return coordinator_.begin(now()); }
    [[nodiscard]] Effects step(const Input& input);
    [[nodiscard]] Effects tick();
    /// Does nothing, because `MarkerSender` skips the markers of deleted topics.
    [[nodiscard]] Effects topics_changed(const std::vector<coordination::DeletedTopic>& /*gone*/) {
        return {};
    }
    void written(Effects effects);
    [[nodiscard]] Counts counts() const { return coordinator_.counts(); }
    [[nodiscard]] const coordination::transaction::Coordinator& coordinator() const {
        return coordinator_;
    }

  private:
    [[nodiscard]] coordination::transaction::Now now() const;

    node::Core& core_;
    partition::PartitionPtr log_;
    LedPartition led_;
    coordination::transaction::Coordinator coordinator_;
};

using TransactionShard = CoordinatorShard<TransactionMachine>;
using TransactionResult = TransactionShard::CallResult;

}  // namespace dlog::coordinators
