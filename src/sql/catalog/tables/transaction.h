/// Transactions: one autocommit statement, or everything from BEGIN to COMMIT. Locks make writers
/// wait for each other, and conditional records detect any conflict that the locks have missed.
///
/// 1. Snapshot (contract/transaction_snapshot.h). A statement's first read cuts all its topics.
///    Under READ COMMITTED the next statement takes a new snapshot. At higher levels it lasts, and
///    later statements cut their topics at its timestamp.
/// 2. Read. Statements see the snapshot plus the transaction's own writes. `ReadValidation` records
///    the tables and keys that they read, and the tables and rows that they lock.
/// 3. Write. Changes to a keyed table go into its write set (`Changes`): each key's new value, and
///    the offset of the row that it replaces. Other records and DDL go into the `StagedLog`.
///    Changes and locks carry their savepoint step, so that ROLLBACK TO SAVEPOINT can undo them.
/// 4. Lock, at the end of each statement (transaction_locks.h). If a row has changed meanwhile,
///    READ COMMITTED undoes the statement and restarts it. Higher levels fail with 40001.
/// 5. Validate and commit, in one log transaction (staged_commit.cc). The log accepts a record only
///    if its key is still at the expected offset. Rows locked FOR UPDATE are rewritten unchanged,
///    under the same condition. Locked tables must have no new records. Under SERIALIZABLE, neither
///    may a table that was read, unless every key read from it is also written. A read-only
///    transaction block writes nothing, and only validates (`ReadValidation::check_reader`).
/// 6. Pass the committed records to the row stores, which then need not read them from the log.
///    The session releases the locks afterwards.
///
/// Invariants:
/// - A snapshot changes only while no query runs, and touches only the topics that are read.
/// - Only an autocommit statement, or one that locks the row that it reads, may read one partition
///   without a full snapshot (`pin_partition`).
/// - A write set has one change per key, which keeps the expected offset of the key's first change.
/// - Savepoint steps only increase, so each undo log is ordered by step.
/// - A successful commit has passed on all write sets and row locks. No other session sees the
///   transaction's rows before that.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "contract/engine.h"
#include "contract/log.h"
#include "ddl/database.h"
#include "duck/duckdb.h"
#include "duck/transaction_hooks.h"
#include "duck/types/session_client.h"
#include "tables/catalog_cache.h"
#include "tables/transaction_locks.h"
#include "tables/write_set.h"

namespace dlog::contract {
class StagedLog;
}

namespace dlog::duck {

class ColumnStore;
class KeyedTable;
class ReadValidation;
class RowStore;
class RowStores;
class SpilledInserts;
struct PointInTime;

using TemporarySequences = std::map<std::string, std::pair<schema::Sequence, ddl::SequenceValue>>;

struct ConflictClause {
    /// THROW if the statement has no such clause.
    duckdb::OnConflictAction action = duckdb::OnConflictAction::THROW;
    /// The conflict target. Empty means all unique keys.
    std::vector<std::string> columns = {};

    bool is_upsert() const {
        return action == duckdb::OnConflictAction::UPDATE ||
               action == duckdb::OnConflictAction::REPLACE;
    }
};

enum class StatementKind : std::uint8_t {
    kQuery,    ///< one query, and the checks of its constraints
    kLocking,  ///< a query with a locking clause, such as FOR UPDATE
    /// Several queries, such as DDL or Cypher. Their tables are not known in advance, so their
    /// snapshot has a timestamp at every isolation level.
    kComposite,
};

/// The client's statement that is running. Its internal statements share this state.
struct RunningStatement {
    bool is_running = false;
    /// Whether the statement is restarted if it is stale: in autocommit, or under READ COMMITTED.
    bool can_restart = false;
    /// True after the first attempt.
    bool is_rerun = false;
    /// Atomic, because a streaming query outlives its statement.
    std::atomic<StatementKind> kind = StatementKind::kQuery;
    /// Whether the snapshot needs a timestamp from the start, also under READ COMMITTED.
    std::atomic<bool> needs_timestamp = false;
    /// Undo the effects of this attempt that are not transactional, before a restart.
    std::vector<std::function<void()>> undo_actions;

    void prepare_rerun() {
        is_rerun = true;
        for (const auto& undo : std::exchange(undo_actions, {})) undo();
    }
};

/// The session state that DuckDB's callbacks need.
struct SessionState : ClientState {
    /// The log outside of any transaction. Statements use `log_of`.
    std::shared_ptr<contract::Log> log;
    /// Null once the session is being closed.
    TransactionControl* block = nullptr;
    std::string user;  ///< the value of `current_user`
    /// Whether `key` is an alias of `_key`, and so on. Statements are first bound without the
    /// aliases, so that names defined in the statement take precedence.
    bool has_plain_names = false;
    /// The row stores of keyed tables.
    std::shared_ptr<RowStores> views;
    /// Null if the engine has no column files.
    std::shared_ptr<ColumnStore> columns;
    /// Called after a commit with the number of records that it has written to each topic, by id.
    std::function<void(const std::string& topic_id, std::int64_t count)> on_written;
    /// True if the statement is only being described, and so needs no rows.
    bool is_describing = false;
    /// The ON CONFLICT clause of the running statement.
    ConflictClause on_conflict;
    RunningStatement statement;
    TransactionLocks locks;
    /// The row stores that the statement has read.
    std::vector<std::shared_ptr<RowStore>> read_stores;
    /// Why the last commit failed.
    std::optional<duckdb::ErrorData> commit_error;
    /// The keyed table whose placeholder scan is being replaced.
    KeyedTable* bound_table = nullptr;
    /// The tables that the session has used. The cache is per session, because type names are.
    CatalogCache tables;
    /// Keyed by name. The sequence functions guard it with their own mutex.
    TemporarySequences temporary_sequences;
    /// Empty before the session's first NOTIFY.
    std::string notifications_topic;

    /// Returns null for DuckDB's internal connections.
    static duckdb::shared_ptr<SessionState> of(duckdb::ClientContext& context) {
        return context.registered_state->Get<SessionState>(kName);
    }
};

/// Returns the log as the session's next statement sees it, including the uncommitted changes of an
/// open transaction block.
contract::Log& log_of(duckdb::ClientContext& context);

/// Lives from BEGIN to COMMIT, or for one attempt of an autocommit statement.
class LogTransaction : public duckdb::Transaction {
  public:
    LogTransaction(duckdb::TransactionManager& manager, duckdb::ClientContext& context);
    ~LogTransaction() override;

    static LogTransaction& of(duckdb::ClientContext& context, duckdb::Catalog& catalog) {
        return duckdb::Transaction::Get(context, catalog).Cast<LogTransaction>();
    }
    static LogTransaction& of(duckdb::ClientContext& context);
    /// Returns null if no statement of the transaction has used the log.
    static LogTransaction* if_begun(duckdb::ClientContext& context);

    /// Changes made through this log take effect at COMMIT. Until then only this transaction sees
    /// them.
    contract::Log& log() const;
    contract::StagedLog& staged() const;
    /// Whether this transaction creates the topic.
    bool is_staged(const contract::Topic& topic) const;
    ReadValidation& checks() const;
    SessionState& session() const;
    TransactionLocks& locks() const { return session().locks; }

    /// Returns null if there is no such topic. Tolerates case, since PostgreSQL clients lowercase
    /// names.
    contract::TopicPtr find(const std::string& name);
    /// Like `find`, as of a time. It returns the present definition if that reads the same, or if
    /// no table had the name then. For any other result `contract::is_past` is true.
    contract::TopicPtr find_at(const std::string& name, const PointInTime& at);
    /// Drops the cached metadata of a topic that changed outside the transaction, so `find` reloads
    /// it.
    void forget(const std::string& name);

    /// Registers a topic that a statement will read, so that the next snapshot includes it.
    void will_read(const contract::TopicPtr& topic);
    /// Announces a call of `ranges_at` before the statement's first read, which avoids a restart.
    void will_travel(const PointInTime& at);
    /// Returns the snapshot's offset range for each partition, and adds the topic to the read set.
    /// A statement's first call takes the snapshot of all topics that it reads.
    const std::vector<contract::OffsetRange>& ranges(const contract::TopicPtr& topic);
    /// Like `ranges`, but the caller must record the rows that it reads in `checks()`.
    const std::vector<contract::OffsetRange>& snapshot(const contract::TopicPtr& topic);
    /// Returns the cut of each partition at a time travel point, but not after the snapshot. It
    /// does not check that compaction and retention have kept that history. Throws 72000 if the
    /// commit timestamps around that time are lost.
    std::vector<contract::OffsetRange> ranges_at(const contract::TopicPtr& topic,
                                                 const PointInTime& at);
    /// Takes a lasting snapshot now, unless there is one.
    void fix_snapshot();
    /// Throws 40001 if `dlog forget` has erased values of a table that the transaction uses. Its
    /// row store snapshots and write sets could still have them.
    void expect_no_erasure();
    /// Whether any statement has read a topic.
    bool has_read() const;
    /// Whether the transaction may have written to the topic.
    bool may_have_written(const contract::Topic& topic);
    /// Drops the snapshot, so that the next read takes a new one. No query may be running.
    void renew_snapshot();
    /// Like `renew_snapshot`, for constraint checks. Until the next renewal, each table is read at
    /// its latest state.
    void read_latest();
    /// Whether the running statement may call `renew_snapshot` between its queries.
    bool can_renew_snapshot() const;
    /// For a statement that reads one key: fetches only this partition's range, unless the topic
    /// already has a snapshot. It may lack a transaction that an earlier statement has seen.
    void pin_partition(const contract::TopicPtr& topic, std::int32_t partition);
    /// Returns the partition's range from `pin_partition`, or else from `snapshot`.
    contract::OffsetRange range_of(const contract::TopicPtr& topic, std::int32_t partition);
    /// Calls `Log::first_at`, and caches the result for each timestamp.
    std::vector<std::int64_t> first_at(const contract::TopicPtr& topic, std::int64_t timestamp_ms);

    /// Keeps a table alive until the transaction ends, because plans point to it.
    LogTable& keep(std::shared_ptr<LogTable> table);
    /// Returns the catalog entry of the view stored in `topic`, and calls `make` only the first
    /// time, because DuckDB detects a recursive view by object identity.
    duckdb::CatalogEntry* view(const contract::Topic& topic,
                               const std::function<std::unique_ptr<duckdb::CatalogEntry>()>& make);

    /// Returns the transaction's write set for a keyed table, after moving its spilled rows there.
    Changes& changes(const contract::TopicPtr& topic);
    SpilledInserts& spilled() const;
    /// Adds rows to the write set, and requests their locks. For `is_insert`, see `SeenRow`.
    void change_rows(const contract::TopicPtr& topic, std::vector<RowChange> rows,
                     bool is_insert = false);
    /// Lets the transaction change rows of a keyless table, and moves the rows that it has inserted
    /// into the write set. For `is_optional`, see `StagedLog::give_row_ids`.
    void give_row_ids(const contract::TopicPtr& topic, bool is_optional);

    /// Stages records, which later statements can read. Unlike `commit`, it is thread-safe.
    void write(std::vector<contract::NewRecord> records);
    /// Does nothing if it was already called.
    void commit();
    void roll_back();

    /// Returns the savepoint's step number, for `roll_back_to`.
    std::uint64_t set_savepoint();
    /// Keeps the locks, which the caller may release.
    void roll_back_to(std::uint64_t step);
    void release_savepoints();

  protected:
    /// Returns null if the transaction has not called `changes` for the topic.
    std::pair<contract::TopicPtr, Changes>* find_changes(const std::string& topic_id);

  private:
    struct State;

    /// Ends the snapshots of all row stores.
    virtual void forget_stores() = 0;
    /// Discards the row stores that are private to this transaction.
    virtual void discard_stores() = 0;
    /// Passes the committed records to their row stores, so that they need not be read back from
    /// the log.
    virtual void update_stores(RowStores& stores) = 0;

    void write_changes(duckdb::ClientContext& client);

    /// Null for DuckDB's internal connections.
    const std::unique_ptr<State> state_;
};

class LogTransactionManager : public duckdb::TransactionManager {
  public:
    using duckdb::TransactionManager::TransactionManager;

    duckdb::Transaction& StartTransaction(duckdb::ClientContext& context) override;
    duckdb::ErrorData CommitTransaction(duckdb::ClientContext& context,
                                        duckdb::Transaction& transaction) override;
    void RollbackTransaction(duckdb::Transaction& transaction) override;
    void Checkpoint(duckdb::ClientContext&, bool) override {}

  private:
    virtual std::unique_ptr<LogTransaction> make_transaction(duckdb::ClientContext& context) = 0;
    std::unique_ptr<LogTransaction> take(duckdb::Transaction& transaction);

    std::mutex mutex_;
    std::map<duckdb::Transaction*, std::unique_ptr<LogTransaction>> open_;
};

}  // namespace dlog::duck
