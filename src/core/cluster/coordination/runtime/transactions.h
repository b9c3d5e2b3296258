/// The transaction coordinators of one core, and request routing by transactional id.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "coordination/runtime/core_shards.h"
#include "coordination/runtime/join_transaction.h"
#include "coordination/runtime/marker_sender.h"
#include "coordination/runtime/transaction_machine.h"
#include "node/part.h"
#include "port/task.h"

namespace dlog::coordinators {

/// Runs on one core and holds the coordinators of the __transaction_state partitions that it owns.
class Transactions final : public node::Part, private MarkerListener {
  public:
    explicit Transactions(node::Core& core) : core_(core), shards_(core), markers_(core, *this) {}

    void view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) override {
        shards_.view_changed(deleted_topics);
    }
    void leadership_changed(TopicId topic) override { shards_.leadership_changed(topic); }
    [[nodiscard]] port::Task<void> stop() override;
    [[nodiscard]] std::vector<node::Call> calls() override;
    void measure(node::MetricSums& sums) const override;
    void measure_memory(const coordination::MemoryAccounts& accounts) const {
        shards_.measure_memory(accounts);
    }

    [[nodiscard]] port::Task<TransactionResult> ask(PartitionId partition,
                                                    coordination::transaction::Input input) {
        return shards_.ask(partition, std::move(input));
    }
    [[nodiscard]] std::vector<PartitionId> partitions() const { return shards_.partitions(); }
    /// Returns null unless the partition's coordinator of this leader epoch is serving. Its state
    /// may include uncommitted decisions.
    [[nodiscard]] const coordination::transaction::Coordinator* serving(PartitionId partition,
                                                                        LeaderEpoch epoch) const;

    /// Caches the coordinator of a producer that writes to this core's partitions.
    void note_coordinator(ProducerId producer, PartitionId coordinator);
    [[nodiscard]] std::optional<PartitionId> coordinator_of(ProducerId producer) const;

    [[nodiscard]] MarkerSender& markers() { return markers_; }
    /// The pending transaction verifications of this core's partitions.
    [[nodiscard]] Joins& joins() { return joins_; }

  private:
    void marked(const LedPartition& led,
                const coordination::transaction::Ended& transaction) override;
    [[nodiscard]] bool is_coordinated(const LedPartition& led) const override;
    static port::Task<void> complete(node::Core* core, std::shared_ptr<TransactionShard> shard,
                                     std::string transactional_id,
                                     coordination::transaction::Producer producer);

    node::Core& core_;
    CoreShards<TransactionMachine> shards_;
    MarkerSender markers_;
    Joins joins_;
    std::map<ProducerId, PartitionId> known_coordinators_;
};

/// Runs a request on the local core that coordinates the id, allocating a producer id if needed,
/// then returns to `home`. Objects that `input` refers to must outlive the call.
[[nodiscard]] port::Task<TransactionResult> call_transaction(
    node::Core* home, std::string_view transactional_id, coordination::transaction::Input input);

/// Creates __transaction_state if it does not exist. Logs a warning and returns kUnsupportedVersion
/// while some nodes do not support transactions.
[[nodiscard]] port::Task<protocol::ErrorCode> ensure_transactions_topic(node::Core& home);

}  // namespace dlog::coordinators
