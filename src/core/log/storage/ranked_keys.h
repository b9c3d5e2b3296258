/// Tracks the winner (highest-ranked record) of each key in a partition whose compaction strategy
/// ranks records, taking transactions into account.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "storage/key_table.h"
#include "storage/offset_map.h"
#include "storage/producers.h"

namespace dlog::storage {

/// Records apply in offset order, not commit order. If a transaction commits a tombstone, a later
/// record with a lower rank can become the key's winner, so a key's records wait for earlier open
/// transactions. Owned by the partition's core.
class Winners {
  public:
    /// Records must be added in log order. `producer` is kNoProducer outside of transactions.
    void add(const KeyHash& key, LatestRecord record, ProducerId producer);
    void end(ProducerId producer, bool is_commit);
    /// Applies at most `keys_max` keys of ended transactions, which bounds the time per call.
    void settle(std::size_t keys_max);
    /// See `LatestRecords::finish`.
    void finish(const ProducerMap& producers);
    void forget_before(Offset records, Offset deletions) {
        settled_.forget_before(records, deletions);
    }

    /// Returns the winner, or else the last tombstone, as seen by the open transaction of
    /// `producer`.
    [[nodiscard]] std::optional<LatestRecord> find(const KeyHash& key, ProducerId producer) const;
    /// Whether an open transaction of another producer has written the key.
    [[nodiscard]] bool is_undecided(const KeyHash& key, ProducerId producer) const;

    [[nodiscard]] std::uint64_t key_count() const { return settled_.size(); }
    /// Returns the memory usage. The part for keys that wait for open transactions is an estimate.
    [[nodiscard]] std::size_t memory_bytes() const;

  private:
    enum class Outcome : std::uint8_t { kOpen, kCommitted, kAborted };
    struct Transaction {
        ProducerId producer;
        Outcome outcome = Outcome::kOpen;
        Offset start = {};               ///< The producer's records before this offset are ignored.
        std::vector<KeyHash> keys = {};  ///< not yet applied
    };
    /// Consecutive records of a key, all from one transaction or all non-transactional.
    struct Run {
        std::shared_ptr<const Transaction> transaction;
        LatestRecord winner;
        bool has_deletion = false;

        [[nodiscard]] Outcome outcome() const;
        [[nodiscard]] bool replaces(const std::optional<LatestRecord>& held) const;
    };
    using Key = std::pair<std::uint64_t, std::uint64_t>;

    void settle_run(const KeyHash& key, const Run& run);
    void settle_key(const KeyHash& key);

    RankedKeyTable settled_;
    /// A tree, since a hash table would pause the core while it grows.
    std::map<Key, std::vector<Run>> waiting_;
    std::unordered_map<ProducerId, std::shared_ptr<Transaction>, IdHash> open_;
    std::deque<std::shared_ptr<Transaction>> ended_;
};

}  // namespace dlog::storage
