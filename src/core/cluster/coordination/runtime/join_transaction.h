/// Transaction verification (KIP-890): a partition's leader checks with the transaction coordinator
/// that a producer's write belongs to an open transaction.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include "base/ids.h"
#include "coordination/transaction/input.h"
#include "port/sync.h"
#include "port/task.h"
#include "protocol/error_code.h"

namespace dlog::node {
struct Core;
}

namespace dlog::coordinators {

struct JoinRequest {
    std::string transactional_id;
    coordination::transaction::Producer producer;
    coordination::transaction::Topic topic;
    PartitionId partition;
    /// If set, a partition missing from the transaction is added, as KIP-890 producers expect.
    /// Otherwise the request fails with kTransactionAbortable.
    bool may_add = false;
};

/// Verifies with the coordinator on any node, retrying briefly if it is busy or being elected. Call
/// it on the core that owns the leader replica. kNone means that the transaction is open now, so
/// the caller must append before it suspends again.
[[nodiscard]] port::Task<protocol::ErrorCode> join_transaction(node::Core* owner,
                                                               JoinRequest request);

/// Verifies with the coordinator on this node, without retries.
[[nodiscard]] port::Task<protocol::ErrorCode> join_here(node::Core* core, JoinRequest request);

/// Tracks the pending transaction verifications of one core's partitions. Owned by that core.
class Joins {
  public:
    struct Key {
        TopicId topic;
        PartitionId partition;
        ProducerId producer;
        constexpr auto operator<=>(const Key&) const = default;
    };
    /// A position in the queue of one producer's batches for one partition. Destroying it lets the
    /// next batch proceed.
    class Place {
      public:
        Place(Joins& joins, const Key& key);
        Place(const Place&) = delete;
        Place& operator=(const Place&) = delete;
        ~Place();
        /// Returns when all earlier batches are appended or rejected.
        [[nodiscard]] port::Task<void> turn();

      private:
        Joins& joins_;
        Key key_;
        std::uint64_t number_;
    };

    /// Returns true while an earlier batch is waiting to be appended.
    [[nodiscard]] bool has_line(const Key& key) const { return lines_.contains(key); }
    /// Reports that a marker with this producer epoch is being written to the partition.
    void ended(const Key& key, ProducerEpoch epoch);
    /// Detects whether a transaction marker of the producer, with epoch `since` or later, is
    /// written to the partition.
    class Watch {
      public:
        Watch(Joins& joins, const Key& key, ProducerEpoch since);
        Watch(const Watch&) = delete;
        Watch& operator=(const Watch&) = delete;
        ~Watch();
        void start() { has_ended_ = false; }
        [[nodiscard]] bool has_ended() const { return has_ended_; }

      private:
        friend class Joins;
        Joins& joins_;
        std::multimap<Key, Watch*>::iterator at_;
        ProducerEpoch since_;
        bool has_ended_ = false;
    };

  private:
    struct Line {
        std::deque<std::uint64_t> numbers;
        std::uint64_t next = 0;
        port::Notifier moved;
    };
    std::map<Key, Line> lines_;
    std::multimap<Key, Watch*> watches_;
};

}  // namespace dlog::coordinators
