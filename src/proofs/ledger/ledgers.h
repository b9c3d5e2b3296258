/// The ledgers of one core: one for each partition of a verified topic that it holds.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "ledger/checkpoint_log.h"
#include "ledger/ledger.h"
#include "ledger/log_keys.h"
#include "ledger/witness_key.h"
#include "node/part.h"
#include "node/metadata_snapshot.h"
#include "port/sync.h"
#include "port/task.h"
#include "replicas/owner.h"

namespace dlog::ledger {

/// The log of the cluster's metadata. It is no topic, but verified like one.
inline constexpr TopicId kMetadataLog = replicas::kMetadataGroup.topic;

class Ledgers final : public node::Part {
  public:
    explicit Ledgers(node::Core& core);

    void view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) override;
    void leadership_changed(TopicId topic) override;
    [[nodiscard]] port::Task<void> stop() override;
    [[nodiscard]] std::vector<node::Call> calls() override;
    void measure(node::MetricSums& sums) const override;

    /// Null if the topic is not verified, or the partition is not open here.
    [[nodiscard]] LedgerPtr find(TopicId topic, PartitionId partition);
    /// How many partitions here have a record that was changed after it was proven.
    [[nodiscard]] std::uint64_t changed_partitions() const;
    /// The key by which this node countersigns.
    [[nodiscard]] WitnessKey& witness() { return witness_; }
    /// The keys by which the cluster signs for its logs.
    [[nodiscard]] LogKeyChain& keys() { return keys_; }
    [[nodiscard]] CheckpointLog& checkpoints() { return checkpoints_; }

  private:
    void match(TopicId topic);
    void drop(TopicId topic);
    /// Returns when the hashes of the cluster's metadata up to `end` are on stable storage, or
    /// cannot be had.
    [[nodiscard]] port::Task<void> keep_metadata(Offset end);

    node::Core& core_;
    LedgerResources resources_;
    WitnessKey witness_;
    LogKeyChain keys_;
    CheckpointLog checkpoints_;
    /// The view of the topics at the last change.
    node::ViewPtr view_;
    std::set<TopicId> verified_;
    std::map<std::pair<TopicId, PartitionId>, LedgerPtr> ledgers_;
    port::Gate work_;
    bool is_stopping_ = false;
};

}  // namespace dlog::ledger
