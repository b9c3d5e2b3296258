/// Runs the transactions of one producer: asks the coordinator as `transaction_state.h` decides,
/// and retries until it answers.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "client/cluster.h"
#include "client/admin/groups.h"
#include "client/producer/transaction_state.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::client {

/// The functions that transactions need from the producer that writes their records.
class TransactionalSender {
  public:
    /// From now on batches carry this identity, numbered from 0. Called when nothing is under way.
    virtual void adopt(const ProducerIdentity& identity) = 0;
    /// Until `accept`, records are not sent but fail with `why`.
    virtual void refuse(const Error& why) = 0;
    virtual void accept() = 0;
    /// Waits until every record is delivered or has failed.
    virtual port::Task<void> flush() = 0;
    /// Tells the producer that partitions may have been admitted.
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

    /// Takes over the transactional id: aborts the open transaction of an earlier producer with
    /// this id; that producer can write no more.
    [[nodiscard]] port::Task<Result<void>> initialize(Instant deadline);
    [[nodiscard]] Result<void> begin();
    /// Commits a group's offsets as part of the transaction.
    [[nodiscard]] port::Task<Result<void>> send_offsets(std::string group, Committer committer,
                                                        std::vector<CommittedOffset> offsets,
                                                        Instant deadline);
    /// Delivers all records, then commits them. If a record failed, returns the first such error.
    [[nodiscard]] port::Task<Result<void>> commit(Instant deadline);
    /// Call it before `abort`: records that were not sent yet fail.
    [[nodiscard]] Result<void> give_up();
    [[nodiscard]] port::Task<Result<void>> abort(Instant deadline);
    /// Ends all work under way. Does not end a transaction.
    [[nodiscard]] port::Task<void> close();

    // For the producer.

    /// True if records may go to the partition now. If not, ask again after `wake`.
    [[nodiscard]] bool admit(std::string_view topic, std::int32_t partition);
    /// Call it if a batch failed for good.
    void write_failed(const Error& error) { take_failure(TransactionStep::kWrite, error); }
    /// Call it if a batch failed after it was sent: later ones of its partition leave a gap.
    void lost_sequence() { state_.lost_sequence(); }
    [[nodiscard]] const std::string& id() const { return id_; }
    /// The leader recognises the kind of transaction by the version of the Produce request.
    [[nodiscard]] std::int16_t produce_version_max() const;

  private:
    port::Task<Result<void>> settle(Instant deadline);
    port::Task<Result<void>> ask_identity(Instant deadline);
    port::Task<Result<void>> ask_end(Instant deadline);
    port::Task<void> enter_partitions(port::Gate::Hold hold);
    port::Task<Result<void>> enter_offsets(std::string group, Instant deadline);
    /// The coordinator of the group, or of the transactional id if `group` is empty.
    port::Task<Result<ConnectionPtr>> coordinator_of(std::string group, Instant deadline);
    /// Asks the coordinator again until its answer is final.
    template <class Request>
    port::Task<Result<Answer<typename Request::Response>>> ask(TransactionStep step,
                                                               Request request,
                                                               std::int16_t version_max,
                                                               std::string group, Instant deadline);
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
