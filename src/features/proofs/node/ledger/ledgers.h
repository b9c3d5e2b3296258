/// The ledgers (Merkle trees) of one core: one for each of its partitions of a verified topic.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "node/metadata_snapshot.h"
#include "node/part.h"
#include "port/sync.h"
#include "port/task.h"
#include "proofs/node/ledger/checkpoint_log.h"
#include "proofs/node/ledger/ledger.h"
#include "proofs/node/ledger/signing_keys.h"
#include "proofs/node/ledger/witness_key.h"
#include "replicas/partition_owner.h"

namespace dlog::ledger {

/// The cluster's metadata log. It is not a topic, but is verified like one.
inline constexpr TopicId kMetadataLog = replicas::kMetadataGroup.topic;

class Ledgers final : public node::Part {
  public:
    explicit Ledgers(node::Core& core);

    void view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) override;
    void leadership_changed(TopicId topic) override;
    [[nodiscard]] port::Task<void> stop() override;
    [[nodiscard]] std::vector<node::Call> calls() override;
    void measure(node::MetricSums& sums) const override;

    /// Returns null if the topic is not verified, or the partition is not open on this core.
    [[nodiscard]] LedgerPtr find(TopicId topic, PartitionId partition);
    /// Returns the number of local partitions with a record that was modified after it was hashed.
    [[nodiscard]] std::uint64_t changed_partitions() const;
    /// This node's own key, with which it signs the checkpoints of partition leaders.
    [[nodiscard]] WitnessKey& witness() { return witness_; }
    /// The keys with which the cluster signs its logs.
    [[nodiscard]] LogKeyChain& keys() { return keys_; }
    [[nodiscard]] CheckpointLog& checkpoints() { return checkpoints_; }

  private:
    void match(TopicId topic);
    void drop(TopicId topic);
    /// Waits until the hashes of the metadata log up to `end` are on stable storage, or turn out to
    /// be unavailable.
    [[nodiscard]] port::Task<void> keep_metadata(Offset end);

    node::Core& core_;
    LedgerResources resources_;
    WitnessKey witness_;
    LogKeyChain keys_;
    CheckpointLog checkpoints_;
    /// The metadata snapshot as of the last change.
    node::MetadataPtr view_;
    std::set<TopicId> verified_;
    std::map<std::pair<TopicId, PartitionId>, LedgerPtr> ledgers_;
    port::Gate work_;
    bool is_stopping_ = false;
};

}  // namespace dlog::ledger
