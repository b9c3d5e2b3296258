/// Runs the transactions of one producer: sends the coordinator requests that `transaction_state.h`
/// chooses, and retries them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "client/admin/groups.h"
#include "client/cluster.h"
#include "client/producer/transaction_state.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::client {

/// The functions that transactions need from the producer that writes their records.
class TransactionalSender {
  public:
    /// Later batches carry this identity, with sequences from 0. Called when nothing is in flight.
    virtual void adopt(const ProducerIdentity& identity) = 0;
    /// Until `accept`, records are not sent but fail with `why`.
    virtual void reject(const Error& why) = 0;
    virtual void accept() = 0;
    /// Waits until every record is delivered or has failed.
    virtual port::Task<void> flush() = 0;
    /// Notifies the producer that partitions may have been added to the transaction.
    virtual void wake() = 0;

  protected:
    ~TransactionalSender() = default;
};

/// Belongs to one core. One call at a time, except `admit` and `write_failed`. After an error
/// `state().remedy()` says what to do. A call that did not finish by its deadline may be
/// repeated.
class Transactions {
  public:
    Transactions(Cluster& cluster, std::string id, Duration timeout, TransactionalSender& sender)
        : cluster_(cluster), id_(std::move(id)), timeout_(timeout), sender_(sender) {}
    Transactions(const Transactions&) = delete;
    Transactions& operator=(const Transactions&) = delete;

    [[nodiscard]] const TransactionState& state() const { return state_; }

    /// Takes over the transactional id: fences any earlier producer with this id, and aborts its
    /// open transaction.
    [[nodiscard]] port::Task<Result<void>> initialize(Instant deadline);
    [[nodiscard]] Result<void> begin();
    /// Commits a group's offsets as part of the transaction.
    [[nodiscard]] port::Task<Result<void>> send_offsets(std::string group, Committer committer,
                                                        std::vector<CommittedOffset> offsets,
                                                        Instant deadline);
    /// Delivers all records, then commits them. If a record failed, returns the first such error.
    [[nodiscard]] port::Task<Result<void>> commit(Instant deadline);
    /// Fails the records that have not been sent yet. Call it before `abort`.
    [[nodiscard]] Result<void> give_up();
    [[nodiscard]] port::Task<Result<void>> abort(Instant deadline);
    /// Stops all background work. Does not end an open transaction.
    [[nodiscard]] port::Task<void> close();

    // The producer calls these functions while it sends batches.

    /// True if records may be sent to the partition now. Otherwise call it again after `wake`.
    [[nodiscard]] bool admit(std::string_view topic, std::int32_t partition);
    /// Call it if a batch failed permanently.
    void write_failed(const Error& error) { take_failure(TransactionStep::kWrite, error); }
    /// Call it if a batch failed after it was sent, which leaves a gap in its partition's sequence
    /// numbers.
    void lost_sequence() { state_.lost_sequence(); }
    [[nodiscard]] const std::string& id() const { return id_; }
    /// Returns the highest Produce version to use. The leader infers the transaction protocol
    /// version (KIP-890) from it.
    [[nodiscard]] std::int16_t produce_version_max() const;

  private:
    port::Task<Result<void>> settle(Instant deadline);
    port::Task<Result<void>> request_producer_id(Instant deadline);
    port::Task<Result<void>> request_end_txn(Instant deadline);
    port::Task<void> enter_partitions(port::Gate::Hold hold);
    port::Task<Result<void>> enter_offsets(std::string group, Instant deadline);
    /// The coordinator of the group, or of the transactional id if `group` is empty.
    port::Task<Result<ConnectionPtr>> coordinator_of(std::string group, Instant deadline);
    /// Sends a request to the coordinator, and retries until the response is final.
    template <class Request>
    port::Task<Result<RawResponse<typename Request::Response>>> ask(TransactionStep step,
                                                                    Request request,
                                                                    std::int16_t version_max,
                                                                    std::string group,
                                                                    Instant deadline);
    TransactionRemedy take_failure(TransactionStep step, const Error& error);
    port::Task<Result<bool>> has_version_2(ConnectionPtr connection, Instant deadline);

    Cluster& cluster_;
    const std::string id_;
    const Duration timeout_;
    TransactionalSender& sender_;
    TransactionState state_;
    struct Coordinator {
        std::string group;
        ConnectionPtr connection;
    };
    Coordinator own_;
    Coordinator groups_;  ///< for the group whose offsets were sent last
    bool is_giving_up_ = false;
    port::Gate entering_;
};

}  // namespace dlog::client
