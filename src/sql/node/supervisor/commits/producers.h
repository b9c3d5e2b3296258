/// The transactional producers of one core, and their calls to the transaction coordinators.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "base/time.h"
#include "coordination/transaction/input.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/commits/context.h"
#include "supervisor/commits/observed_times.h"
#include "supervisor/commits/transaction_names.h"

namespace dlog::supervisor {

struct CoordinatorReply;

/// A transactional id with its producer id and epoch. It runs one transaction at a time, and each
/// bumps the epoch (KIP-890). A coordinator on this node is called directly, and any other through
/// the context's client. Calls are retried while the coordinator is unavailable, until `give_up`.
class LastingProducer {
  public:
    LastingProducer(TransactionNames& names, const TransactionNames::Preference& is_preferred,
                    Instant now)
        : names_(names), name_(names.take(is_preferred)), created_(now) {}
    LastingProducer(const LastingProducer&) = delete;
    LastingProducer& operator=(const LastingProducer&) = delete;
    ~LastingProducer() {
        if (!is_retired_) names_.give_back(name_);
    }

    /// Keeps this process from ever using the transactional id again.
    void retire() { is_retired_ = true; }

    [[nodiscard]] const std::string& name() const { return name_; }
    /// Has no producer id before the first `initialize`.
    [[nodiscard]] coordination::Producer identity() const { return identity_; }
    /// Whether a new id should replace this one, because its coordinator is on another node.
    [[nodiscard]] bool is_misplaced(Instant now) const;

    /// Takes a new epoch (InitProducerId). That aborts an open transaction, fences its requests in
    /// flight, and returns only when the markers of the last transaction are written.
    [[nodiscard]] port::Task<CommitAttempt> initialize(CommitContext* context, Instant give_up);
    /// Adds partitions to the transaction. The call that `is_first` in a transaction initializes
    /// the producer if it is new, or was fenced or has expired while it was idle.
    [[nodiscard]] port::Task<CommitAttempt> add(CommitContext* context,
                                                coordination::transaction::Partitions partitions,
                                                bool is_first, Instant give_up);
    /// Fixes and returns the commit timestamp (`End::only_stages`).
    [[nodiscard]] port::Task<std::expected<HybridTime, CommitFailure>> stage(
        CommitContext* context, std::optional<HybridTime> batches_until);
    /// Returns when the decision is durable. The markers follow. An unknown outcome is 08007.
    /// Without `batches_until`, the coordinator requests it from the leaders. Adds the commit
    /// timestamp, or a later one, to `observed`.
    [[nodiscard]] port::Task<CommitAttempt> commit(CommitContext* context, ObservedTimes* observed,
                                                   std::optional<HybridTime> batches_until);

  private:
    template <class Input>
    [[nodiscard]] port::Task<CoordinatorReply> call(CommitContext* context, Input input,
                                                    Instant give_up);
    /// Returns true if the coordinator has a record that it aborted the current transaction.
    [[nodiscard]] port::Task<bool> was_aborted(CommitContext* context);

    TransactionNames& names_;
    const std::string name_;
    const Instant created_;
    coordination::Producer identity_;
    bool is_remote_ = false;  ///< The last call went to another node.
    bool is_retired_ = false;
};

/// Waits until the core has unused producer ids. A new process gets them from the controller.
[[nodiscard]] port::Task<contract::Result<void>> await_producer_ids(CommitContext* context);

/// Completes when the markers of a discarded transaction are written.
struct ProducerReset {
    bool is_done = false;
    port::Notifier done;
};

/// Belongs to its core. An idle producer has no open transaction, and sends nothing.
class ProducerPool {
  public:
    using ProducerPtr = std::unique_ptr<LastingProducer>;

    /// Both arguments must outlive this object.
    ProducerPool(ClientPool& clients, TransactionNames& names) : clients_(clients), names_(names) {}
    ProducerPool(const ProducerPool&) = delete;
    ProducerPool& operator=(const ProducerPool&) = delete;

    [[nodiscard]] port::Task<std::expected<ProducerPtr, CommitFailure>> take(CommitContext* context,
                                                                             Instant give_up);
    /// False if `take` would create a producer.
    [[nodiscard]] bool has_idle() const;
    /// The producer's last transaction must have its markers.
    void give_back(ProducerPtr producer);
    /// Takes back a producer in any state. A background task initializes it, which aborts its
    /// transaction unless that is committed. It retries until it succeeds or the node stops.
    [[nodiscard]] std::shared_ptr<ProducerReset> reset(ProducerPtr producer);
    /// The number of unfinished resets.
    [[nodiscard]] std::uint64_t reset_count() const { return resets_.held(); }
    /// Ends the resets. The coordinators abort what remains when this process has stopped.
    [[nodiscard]] port::Task<void> close();

  private:
    /// Creates the coordinators' topic if necessary, and waits while too many resets are pending.
    [[nodiscard]] port::Task<CommitAttempt> await_coordinators(CommitContext* context,
                                                               Instant give_up);
    [[nodiscard]] port::Task<void> run_reset(ProducerPtr producer,
                                             std::shared_ptr<ProducerReset> reset);

    ClientPool& clients_;
    TransactionNames& names_;
    std::deque<ProducerPtr> idle_;  ///< the least recently used first
    port::Gate resets_;
};

}  // namespace dlog::supervisor
