/// The winner of each key of a partition with a ranked compaction strategy, transactions included.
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

/// Records count in the order of their offsets, not of their commits. A transaction's deletion can
/// make a winner of a later record that had lost. So all records of a key wait behind those of an
/// open transaction. Owned by the partition's core.
class Winners {
  public:
    /// Records come in the order of the log. `producer` is kNoProducer outside of transactions.
    void add(const KeyHash& key, LatestRecord record, ProducerId producer);
    void end(ProducerId producer, bool is_commit);
    /// Settles some keys of transactions that have ended, so that no call takes long.
    void settle(std::size_t keys_most);
    /// See `LatestRecords::finish`.
    void finish(const ProducerMap& producers);
    void forget_before(Offset records, Offset deletions) {
        settled_.forget_before(records, deletions);
    }

    /// The winner, or else the last deletion, as the open transaction of `producer` sees it.
    [[nodiscard]] std::optional<LatestRecord> find(const KeyHash& key, ProducerId producer) const;
    /// Whether an open transaction of another producer has written the key.
    [[nodiscard]] bool is_undecided(const KeyHash& key, ProducerId producer) const;

    [[nodiscard]] std::uint64_t key_count() const { return settled_.size(); }
    /// Estimates the part of the keys that wait.
    [[nodiscard]] std::size_t memory_bytes() const;

  private:
    enum class Outcome : std::uint8_t { kOpen, kCommitted, kAborted };
    struct Transaction {
        ProducerId producer;
        Outcome outcome = Outcome::kOpen;
        Offset start = {};  ///< Its producer's records before this offset do not count.
        std::vector<KeyHash> keys = {};  ///< that are still to be settled
    };
    /// Records of a key that follow each other, all of one transaction or of none.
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
