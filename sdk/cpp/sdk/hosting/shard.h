/// The shard as a pure machine: it does no I/O, runs no handler, and takes the time (in
/// milliseconds since the Unix epoch) as an argument. Its driver repeats these steps:
///
/// 1. `receive` mailbox records, report the `scanned` due actors, and `load` the `missing` rows.
/// 2. Run each `next_attempt`, and `finish` it. Attempts may also do so during the other steps.
/// 3. `prepare` a commit, write it in one transaction, and report it as `committed`.
///
/// After any failure the driver discards the machine. Only `FailureHistory` passes to the next one.
#pragma once

#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "sdk/hosting/attempt.h"
#include "sdk/hosting/cell.h"
#include "sdk/hosting/message.h"

namespace dlog::hosting {

struct Settings {
    std::string type;
    std::int32_t shard = 0;
    std::int32_t shards = 1;
    std::string host = {};
    Supervision supervision = {};
    std::string initial = {};  ///< see `initial_state`
    std::size_t actors_max = 10'000;
    std::int64_t idle_ms = 60'000;
    std::size_t queue_length_max = 256;
    /// One message alone in a queue may have this size, which is above a default mailbox's limit.
    std::size_t entry_bytes_max = 1280 << 10;
};

/// One transaction.
struct Commit {
    struct Write {
        std::int64_t expected = -1;
        NullableBytes value;
    };
    std::map<std::string, Write> rows = {};
    std::vector<std::pair<Owner, Output>> outputs = {};
    std::set<Owner> owners = {};
    Progress progress;
};

/// The knowledge that a host has gained from failed transactions.
struct FailureHistory {
    struct RejectedOutput {
        int times = 0;
        std::string reason;
        std::set<std::string> topics;
    };
    /// Each commit covers one message up to this offset, to find the one that the broker rejects.
    std::optional<std::int64_t> isolate_until;
    /// These messages become dead letters instead of running again.
    std::map<Owner, RejectedOutput> rejections;
    /// This host has marked the message as running, so its mark does not mean that a host has died.
    std::optional<Owner> started;

    /// Notes that the broker has rejected records in `topics`, which may be empty. It rejects whole
    /// batches, so a message is only blamed if it is the sole candidate, or if `is_whole_topic`
    /// says that these topics accept no record. Returns false if no message can be at fault.
    [[nodiscard]] bool blame(const Commit& commit, const std::string& reason,
                             const std::set<std::string>& topics, bool is_whole_topic);
};

/// Keys and their actor_due, earliest first.
using DueKeys = std::vector<std::pair<std::string, std::int64_t>>;

/// The actors of one mailbox partition. Invariant: each message before the position of a commit has
/// had its effect in that or an earlier commit, or is in the queue of a committed row, never both.
class Shard {
  public:
    /// `end_offset` is the present end of the mailbox. `history` must outlive the shard.
    Shard(Settings settings, Progress progress, FailureHistory& history, std::int64_t end_offset);
    Shard(const Shard&) = delete;
    Shard& operator=(const Shard&) = delete;

    [[nodiscard]] bool has_capacity() const;
    /// `envelope` comes from `open_envelope`.
    void receive(Envelope envelope);
    /// There are only transaction markers and aborted records between the last record and `offset`.
    void reached(std::int64_t offset) { read_to_ = std::max(read_to_, offset); }
    /// Returns how many of the earliest values of actor_due the shard wants, or 0.
    [[nodiscard]] std::size_t scan_limit(std::int64_t now) const;
    void scanned(std::int64_t now, const DueKeys& rows, std::size_t limit);
    [[nodiscard]] std::vector<std::string> missing() const;
    /// `rows` has those of the `keys` that have a row.
    void load(std::int64_t now, const std::vector<std::string>& keys, const Rows& rows);

    /// Wakes and evicts actors, and fails the attempts that have timed out, which it returns. Do
    /// not call it between `prepare` and `committed`.
    std::vector<std::shared_ptr<Attempt>> tick(std::int64_t now);
    [[nodiscard]] std::int64_t wake_at() const;
    [[nodiscard]] bool has_work() const;
    /// Does the work that needs no handler, until it finds a handler to run. Returns null if not.
    [[nodiscard]] std::shared_ptr<Attempt> next_attempt(std::int64_t now);
    /// Applies the attempt's outcome and effects, unless it has timed out.
    void finish(std::int64_t now, Attempt& attempt);

    [[nodiscard]] bool has_uncommitted() const;
    [[nodiscard]] std::optional<Commit> prepare(std::int64_t now);
    /// `offsets` are those of the commit's rows, in order.
    void committed(const Commit& commit, const std::vector<std::int64_t>& offsets);
    /// Abandons the running handlers without counting their attempts. The next commit is the last.
    void release();

    /// Whether a handler may be ending the process, so that each attempt is committed first.
    [[nodiscard]] bool is_crash_looping() const { return progress_.starts >= 3; }
    [[nodiscard]] bool is_attempting() const { return marked_ != nullptr || !running_.empty(); }
    [[nodiscard]] std::size_t running_count() const { return running_.size(); }
    [[nodiscard]] std::size_t active_count() const { return cells_.size(); }

  private:
    using Now = std::int64_t;

    [[nodiscard]] Cell* find(const Envelope& envelope) const;
    [[nodiscard]] bool is_local(const Envelope& envelope) const;
    [[nodiscard]] bool has_room(const Cell& cell, const Envelope& envelope) const;
    [[nodiscard]] bool can_pull() const;
    [[nodiscard]] std::int64_t position() const;
    [[nodiscard]] std::string address_of(const Cell& cell) const;
    [[nodiscard]] const FailureHistory::RejectedOutput* rejection_of(const Envelope& cause) const;
    [[nodiscard]] Fault fault_for(const Envelope& envelope) const;
    void schedule(Now now, Cell& cell);
    void evict(Now now);
    void drop(Cell& cell);
    void touch(Now now, Cell& cell, const Envelope& envelope);
    void pull(Now now);
    [[nodiscard]] std::shared_ptr<Attempt> advance(Now now, Cell& cell);
    void fire_timer(Now now, Cell& cell);
    [[nodiscard]] std::shared_ptr<Attempt> start(Now now, Cell& cell);
    void conclude(Now now, Cell& cell, Outcome outcome);
    void apply(Cell& cell, Attempt& attempt, Outcome outcome);
    void complete(Now now, Cell& cell);
    void reset_attempts(Now now, Cell& cell);
    void fail(Now now, Cell& cell, std::string_view error);
    void give_up(Now now, Cell& cell, const Fault& fault, std::int64_t attempts);
    void dead_letter(const Envelope& envelope, Fault fault, std::int64_t attempts);
    void reply(const Envelope& envelope, std::string text);
    void send(const Envelope& cause, Output output);
    void check_probation(Now now);

    // These functions implement supervision, in supervision.cc.
    void signal(const Cell& cell, const Envelope& cause, const std::vector<std::string>& addresses,
                std::string_view type, const std::string& body);
    void restart(Cell& cell, const std::string& error);
    void restart_failed(Cell& cell, const Envelope& cause, const std::string& error);
    void supervise(Now now, Cell& cell, const Envelope& envelope);
    void child_failed(Now now, Cell& cell, const Envelope& cause, const std::string& error);

    const Settings settings_;
    const Supervision& policy_ = settings_.supervision;
    Progress progress_;
    FailureHistory& history_;

    std::deque<Envelope> inbox_;
    std::size_t inbox_bytes_ = 0;
    std::int64_t read_to_;
    std::optional<std::int64_t> held_offset_;  ///< see `Envelope::is_held`
    bool prefers_inbox_ = false;

    std::list<Cell> cells_;  ///< least recently used first
    std::unordered_map<std::string_view, std::list<Cell>::iterator> index_;
    std::deque<Cell*> ready_;
    std::set<std::pair<std::int64_t, std::string>> alarms_;
    std::map<std::string_view, Cell*> running_;
    /// This actor's attempt runs once its mark is committed.
    Cell* marked_ = nullptr;

    std::map<std::string, Cell*> dirty_;
    std::vector<std::pair<Owner, Output>> outputs_;
    std::set<Owner> owners_;
    std::set<Owner> settled_;
    std::size_t round_bytes_ = 0;
    bool is_progress_dirty_ = true;

    std::int64_t scan_at_ = 0;
    std::int64_t scanned_at_ = 0;
    std::int64_t sweep_at_ = 0;
    std::vector<std::string> due_keys_;
    bool has_scanned_ = false;

    /// The work that exists at the start may have ended the earlier hosts, or been rejected.
    std::int64_t probation_end_;
    std::int64_t probation_messages_;
    std::optional<std::vector<Cell*>> probation_cells_;
};

}  // namespace dlog::hosting
