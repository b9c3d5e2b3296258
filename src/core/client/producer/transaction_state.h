/// The state machine of a transactional producer: which calls are allowed, how to recover from an
/// error, and which coordinator request comes next. It corresponds to Kafka's TransactionManager
/// (KIP-98, KIP-360, KIP-588, KIP-890).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "client/error.h"
#include "client/producer/batch_queue.h"

namespace dlog::client {

/// The step that a transactional producer must take after an error.
enum class TransactionRemedy : std::uint8_t {
    kRetry,  ///< the call may succeed later
    kAbort,  ///< The transaction cannot be committed. Abort it, then begin another.
    kClose,  ///< The producer is unusable. Close it.
};

/// The step in which an error occurred.
enum class TransactionStep : std::uint8_t {
    kInitialize,     ///< InitProducerId
    kAddPartitions,  ///< AddPartitionsToTxn
    kAddOffsets,     ///< AddOffsetsToTxn
    kCommitOffsets,  ///< TxnOffsetCommit
    kWrite,          ///< Produce, once the producer has given up on a batch
    kEnd,            ///< EndTxn
};

/// Returns the recovery action for an error in this step.
[[nodiscard]] TransactionRemedy remedy_of(TransactionStep step, const Error& error);

/// Has no clock, connection or coroutine. Invariant: records are written only between `begin` and
/// the end of the same transaction, to partitions that the coordinator knows of.
class TransactionState {
  public:
    enum class Phase : std::uint8_t {
        kNew,         ///< It has no producer id yet.
        kReady,       ///< No transaction is open.
        kOpen,        ///< Records may be written.
        kFailed,      ///< The open transaction can only be aborted.
        kCommitting,  ///< The outcome of the commit is not known yet.
        kAborting,
        kRenewing,  ///< The transaction has ended, and the producer needs another epoch.
        kClosed,    ///< The producer has failed permanently.
    };
    /// The next request to send to the coordinator.
    enum class NextRequest : std::uint8_t { kNone, kInitialize, kEnd };
    using Partitions = std::map<std::string, std::set<std::int32_t>, std::less<>>;

    [[nodiscard]] Phase phase() const { return phase_; }
    [[nodiscard]] const ProducerIdentity& identity() const { return identity_; }
    /// True with KIP-890: brokers add partitions implicitly, and every transaction end bumps the
    /// epoch.
    [[nodiscard]] bool is_version_2() const { return is_version_2_; }
    [[nodiscard]] bool is_open() const {
        return phase_ == Phase::kOpen || phase_ == Phase::kFailed;
    }

    // User calls. A rejected call leaves the state unchanged.

    [[nodiscard]] Result<void> begin();
    /// Fails unless a transaction is open and can still be committed. The error may name `call`.
    [[nodiscard]] Result<void> need_open(std::string_view call) const;
    /// Call it when all records are delivered and nothing is in flight. Also resumes a commit whose
    /// outcome is unknown.
    [[nodiscard]] Result<void> commit();
    [[nodiscard]] Result<void> may_abort() const;
    /// Call it when nothing is in flight. Also resumes an abort that timed out.
    [[nodiscard]] Result<void> abort();

    // These functions track which partitions have been added to the transaction.

    /// True if records may be sent to the partition now. Otherwise queues it for `take_wanted`.
    [[nodiscard]] bool admit(std::string_view topic, std::int32_t partition);
    [[nodiscard]] bool has_wanted() const { return !wanted_.empty(); }
    /// The partitions to add with one request. Call `entered` when it has succeeded.
    [[nodiscard]] const Partitions& take_wanted();
    void entered();
    /// Records that a group's offsets are, or are about to be, part of the transaction.
    void offsets_entered() { has_begun_ = true; }

    // These functions choose the next coordinator request and apply its result.

    [[nodiscard]] NextRequest next() const;
    void initialized(const ProducerIdentity& identity, bool is_version_2);
    /// `identity` is for the next transaction; kNoProducer keeps the current one.
    void ended(const ProducerIdentity& identity);

    /// Updates the state after an error, and returns what to do.
    TransactionRemedy failed(TransactionStep step, const Error& error);
    /// The step to take after the last error.
    [[nodiscard]] TransactionRemedy remedy() const;
    /// Call it if batches failed after they were sent: the sequences of their partitions have gaps.
    void lost_sequence() { needs_new_epoch_ = true; }

  private:
    void finish();

    Phase phase_ = Phase::kNew;
    ProducerIdentity identity_;
    bool is_version_2_ = false;
    /// The coordinator knows of this transaction and must end it.
    bool has_begun_ = false;
    /// A request that would have begun the transaction got no response.
    bool may_have_begun_ = false;
    /// The coordinator no longer knows this producer, so it cannot end the transaction either.
    bool is_forgotten_ = false;
    bool needs_new_epoch_ = false;
    Partitions wanted_;
    Partitions asked_;
    Partitions entered_;
    Error error_;  ///< The reason for kFailed or kClosed.
};

}  // namespace dlog::client
