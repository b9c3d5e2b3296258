/// The runs and transactions that wait for a block.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "federation/member/messages.h"

namespace dlog::member {

/// Everything in it is valid for the state of the last `update`. It holds at most kWindow runs of
/// each member, and one transaction for each account and kind.
class Pool {
  public:
    static constexpr std::int64_t kWindow = 12;

    Pool(Instant now, chain::StatePtr state) { update(now, std::move(state)); }

    /// Drops what the new state has made obsolete or invalid.
    void update(Instant now, chain::StatePtr state);

    /// True if there is a free place for this run. The caller must then verify it.
    [[nodiscard]] bool wants(const chain::RunHead& head) const;
    void add(Instant now, chain::Run run);
    [[nodiscard]] const chain::Run* find(const chain::RunHead& head) const;
    /// The member's runs that continue its last run in a block, in order.
    [[nodiscard]] std::vector<const chain::Run*> ready_runs(const std::string& member) const;
    void drop_runs(const std::string& member) { queues_.erase(member); }

    /// Checks the transaction against the state. Returns false if it is already there.
    [[nodiscard]] Result<bool> add(Instant now, const chain::Transaction& transaction);

    /// True if a new block would not be empty.
    [[nodiscard]] bool has_work() const;

    struct Selection {
        chain::Body body;
        std::vector<Buffer> batches;
    };
    /// Fills a block with this time. Members take turns, and the longest wait goes first.
    [[nodiscard]] Selection select(std::int64_t time_ms) const;
    /// True if `body` omits something that has waited for `timeout` and for several blocks.
    [[nodiscard]] bool is_censored_by(const chain::Body& body, Instant now, Duration timeout) const;

    void list_ids(std::vector<Hash>& ids) const;
    /// Adds what arrived before `received_before` and is not in `held`, up to a few MiB.
    void list_missing(std::set<Hash>& held, Instant received_before,
                      std::vector<Message>& messages) const;

  private:
    /// Since when a block could have included something.
    struct Wait {
        Instant since;
        Height height = 0;
    };
    struct PendingRun {
        chain::Run run;
        Hash id;
        Instant received;
    };
    struct Queue {
        std::map<std::int64_t, PendingRun> runs;  ///< By sequence.
        /// The wait of the run with `waiting_sequence`.
        Wait wait;
        std::int64_t waiting_sequence = -1;
    };
    struct PendingTransaction {
        chain::Transaction transaction;
        Hash id;
        Wait wait;
    };

    void start_wait(Instant now, const std::string& member, Queue& queue) const;
    [[nodiscard]] Result<void> check(const chain::Transaction& transaction) const;

    chain::StatePtr state_;
    std::map<std::string, Queue> queues_;
    std::map<std::string, PendingTransaction> transactions_;  ///< By `slot_of`.
};

}  // namespace dlog::member
