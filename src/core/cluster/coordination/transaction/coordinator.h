/// The coordinator of all transactional ids stored in one partition of __transaction_state. It ends
/// each transaction with a two-phase commit (KIP-98, KIP-890):
///
/// 1. Start (InitProducerId) gives the producer a new epoch, which fences older instances.
/// 2. Add logs the partitions that the producer writes to. The transaction is now kOngoing.
/// 3. Phase one: End (EndTxn) logs kPrepareCommit or kPrepareAbort. The outcome is final once this
///    record is durable, and the client then gets its response. A timeout, a Start during an
///    open transaction, or the loss of the node that owns the id (orphans.cc) fences the producer
///    and prepares an abort instead.
/// 4. Phase two: the driver writes a commit or abort marker to every partition listed in
///    `Effects::ended`. It retries until the marker is written or the topic is deleted.
/// 5. The driver sends Marked, and the coordinator logs kCompleteCommit or kCompleteAbort.
/// 6. After a failover, begin() repeats step 4 for every prepared transaction in the log.
///
/// Invariants:
/// - No marker is written before the prepare record is durable.
/// - A prepared transaction keeps its outcome and partitions. Start, Add, Verify and End wait for
///   its markers for up to kMarkerWaitTimeout, then fail with CONCURRENT_TRANSACTIONS.
/// - Markers may be written more than once. Marked is ignored unless the transaction is prepared
///   and has the same producer id and epoch.
/// - `open_` holds exactly the ids in kOngoing. Open and prepared ids never expire.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/time.h"
#include "coordination/memory_accounts.h"
#include "coordination/transaction/input.h"
#include "coordination/transaction/settings.h"
#include "coordination/transaction/transaction.h"

namespace dlog::coordination::transaction {

/// How long a request waits for the markers of its producer's previous transaction.
inline constexpr Duration kMarkerWaitTimeout = milliseconds(300);
/// How often the owners of open SQL transactions are checked.
inline constexpr Duration kOwnerCheckInterval = milliseconds(50);
/// The time that a transaction has to finish even if its owner is suspected. The owner has just
/// sent a request, so its next heartbeat may be on the way.
inline constexpr Duration kSuspectGrace = milliseconds(300);

/// Counters for metrics. Totals are since the coordinator started.
struct Counts {
    std::uint64_t ids = 0;
    std::uint64_t open = 0;
    std::uint64_t committed = 0;
    std::uint64_t aborted = 0;
    std::uint64_t timed_out = 0;  ///< Also counted in `aborted`.
    std::uint64_t orphaned = 0;   ///< Also counted in `aborted`.
};

/// A state machine without I/O that applies each decision immediately. If a step's records cannot
/// be written, the driver discards this object and replays the log into a new one.
class Coordinator {
  public:
    /// `record_bytes_max` limits how many partitions a transaction can have.
    Coordinator(const Settings& settings, std::size_t record_bytes_max)
        : settings_(settings), record_bytes_max_(record_bytes_max) {}
    Coordinator(const Coordinator&) = delete;
    Coordinator& operator=(const Coordinator&) = delete;

    /// Replays one record, in log order. If it is unreadable, returns an error message and changes
    /// nothing, so replay can continue.
    [[nodiscard]] std::expected<void, std::string> replay(ByteView key,
                                                          std::optional<ByteView> value);
    /// Finishes replay. Call it once, before the first step. The effects list the prepared
    /// transactions, whose markers must be written again.
    [[nodiscard]] Effects begin(const Now& now);

    [[nodiscard]] Effects step(const Now& now, const Input& input);

    [[nodiscard]] Counts counts() const;
    void measure_memory(const MemoryAccounts& accounts) const;
    /// Returns the producer's transaction if it is ongoing or prepared, and else null.
    [[nodiscard]] const Transaction* find_unfinished(ProducerId producer) const;

  private:
    using Ids = std::map<std::string, Transaction, std::less<>>;
    struct Step {
        const Now& now;
        Effects& effects;
    };
    struct Waiting {
        Input input;
        Instant until;
    };

    // coordinator.cc
    void handle(Step& step, const Add& add);
    void handle(Step& step, const Verify& verify);
    void handle(Step& step, const Marked& marked);
    void handle(Step& step, const Tick& tick);
    /// Defers `input` until the markers of the id's transaction are written. Replies with
    /// kConcurrentTransactions if that takes too long.
    void await_markers(Step& step, std::string_view transactional_id, const Input& input);
    void reject_waiting(Step& step);
    void abort_timed_out(Step& step);
    void expire_idle_ids(Step& step, const Tick& tick);

    // producers.cc
    void handle(Step& step, const Start& start);
    /// Starts the producer's next epoch. Returns nullopt if that needs a new id and `start` has
    /// none.
    [[nodiscard]] std::optional<Outcome> start_next_epoch(Step& step, const Start& start,
                                                          Ids::value_type& entry);
    void handle(Step& step, const End& end);
    void handle(Step& step, const Resolve& resolve);
    void fence(Step& step, Ids::value_type& entry);

    // orphans.cc
    /// Call it when the id's transaction begins.
    void watch_owner(Step& step, Ids::value_type& entry);
    void check_owners(Step& step, const Tick& tick);

    // queries.cc
    void handle(Step& step, const Describe& describe);
    void handle(Step& step, const List& list);

    [[nodiscard]] Ids::value_type* find(std::string_view transactional_id);
    /// Appends a record with the transactional id's current state.
    void write(Step& step, const Ids::value_type& entry);
    /// Requests the markers of a prepared transaction.
    void end(Step& step, const Ids::value_type& entry);

    Settings settings_;
    std::size_t record_bytes_max_;
    Ids ids_;
    /// The ids with an open transaction. The views point into `ids_`.
    std::set<std::string_view> open_;
    /// The transactions between their first Add and Marked. They point into `ids_`.
    std::map<ProducerId, const Transaction*> unfinished_;
    /// Requests that wait for markers, in arrival order per id. The keys point into `ids_`.
    std::multimap<std::string_view, Waiting> waiting_;
    Counts totals_;
    Instant began_;
    /// No later than the earliest timeout (`until`) of the requests in `waiting_`.
    Instant next_rejection_ = kNever;
    Instant next_timeout_check_ = kNever;
    Instant next_owner_check_ = kNever;
    Instant next_expiry_ = kNever;
};

}  // namespace dlog::coordination::transaction
