/// The log as a statement, or all statements from BEGIN to COMMIT, see it and write to it.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tables/write_set.h"
#include "duck/duckdb.h"
#include "tables/catalog_cache.h"
#include "rowstore/row_stores.h"
#include "operators/upserts.h"
#include "contract/engine.h"
#include "contract/log.h"

namespace dlog::contract {
class StagedLog;
}

namespace dlog::duck {

class ColumnStore;
class ReadChecks;
class TransactionBlock;

/// The session of a statement, as DuckDB's callbacks need it.
struct SessionState : duckdb::ClientContextState {
    /// The log outside of any transaction. Statements use `log_of`.
    std::shared_ptr<contract::Log> log;
    /// Null once the session is being closed.
    TransactionBlock* block = nullptr;
    contract::Client* client = nullptr;  ///< null unless it speaks PostgreSQL's protocol
    std::string user;                  ///< what `current_user` says
    /// Whether `key` means `_key`, and so on. Statements are first bound without: names that a
    /// statement defines by itself come before these.
    bool has_plain_names = false;
    /// The rows of keyed tables.
    std::shared_ptr<TableViews> views;
    /// Null if the engine has no column files.
    std::shared_ptr<ColumnStore> columns;
    /// The statement is only to be described: it needs no rows.
    bool is_describing = false;
    /// The clause of the running statement.
    ConflictClause on_conflict;
    /// The log has refused what the statement wrote when it ran first.
    bool is_rerun = false;
    /// The views that the statement has read.
    std::vector<std::shared_ptr<TableView>> read_views;
    /// Why the last commit failed.
    std::optional<duckdb::ErrorData> commit_error;
    /// The table whose rows are being put into a plan.
    KeyedTable* bound_table = nullptr;
    /// The tables that its statements have named. They are the session's, as the names of types
    /// are.
    KeptTables tables;

    static constexpr const char* kName = "dlog_session";
    /// Null for connections that DuckDB opens for itself.
    static duckdb::shared_ptr<SessionState> of(duckdb::ClientContext& context) {
        return context.registered_state->Get<SessionState>(kName);
    }
};

/// Returns `SessionState::bound_table`. Throws 42883 if there is none: then a statement has named
/// the function, which is only for the engine's own SQL.
KeyedTable& bound_table(duckdb::ClientContext& context, const char* function);

/// The log as the session's next statement sees it: with the changes of its transaction, if BEGIN
/// has opened one.
contract::Log& log_of(duckdb::ClientContext& context);

/// Lives from BEGIN to COMMIT, or for one statement. The ranges of a topic are asked for at the
/// first statement that reads it, for all topics of that statement at once, and are the same from
/// then on. Between BEGIN and COMMIT the first statement asks for all keyed tables, so that they
/// are seen as of one moment.
class LogTransaction : public duckdb::Transaction {
  public:
    LogTransaction(duckdb::TransactionManager& manager, duckdb::ClientContext& context);
    ~LogTransaction() override;

    static LogTransaction& of(duckdb::ClientContext& context, duckdb::Catalog& catalog) {
        return duckdb::Transaction::Get(context, catalog).Cast<LogTransaction>();
    }
    static LogTransaction& of(duckdb::ClientContext& context);
    /// Null if no statement of the transaction has used the log.
    static LogTransaction* if_begun(duckdb::ClientContext& context);

    /// Its changes of topics take effect at COMMIT. Until then only this transaction sees them.
    contract::Log& log() const;
    contract::StagedLog& staged() const;
    /// Whether this transaction creates the topic.
    bool is_staged(const contract::Topic& topic) const;
    ReadChecks& checks() const;

    /// Null if there is no such topic. PostgreSQL's clients write names in small letters.
    contract::TopicPtr find(const std::string& name);
    /// After a change of the topic outside of the transaction: `find` asks the log again.
    void forget(const std::string& name);

    /// A statement is going to read the topic.
    void will_read(const contract::TopicPtr& topic);
    /// One for each partition. The first call of a statement asks for all topics that it reads.
    const std::vector<contract::OffsetRange>& ranges(const contract::TopicPtr& topic);
    /// Like `ranges`, for a caller that tells `checks` itself which rows it reads.
    const std::vector<contract::OffsetRange>& snapshot(const contract::TopicPtr& topic);
    /// For a statement that is a transaction by itself and wants one key: if it has no `snapshot`
    /// yet, only this partition is asked for its range.
    void ask_alone(const contract::TopicPtr& topic, std::int32_t partition);
    /// The partition's range in `snapshot`, or that which `ask_alone` has got.
    contract::OffsetRange range_of(const contract::TopicPtr& topic, std::int32_t partition);
    /// As `Log::first_at`, which is asked once for each time.
    std::vector<std::int64_t> first_at(const contract::TopicPtr& topic, std::int64_t timestamp_ms);

    /// Keeps a table for as long as the transaction lives, since plans point at it.
    LogTable& keep(std::shared_ptr<LogTable> table);
    /// The view that a topic is. `make` gives it when it is first asked for: DuckDB knows a view
    /// that reads itself by the object.
    duckdb::CatalogEntry* view(const contract::Topic& topic,
                               const std::function<std::unique_ptr<duckdb::CatalogEntry>()>& make);

    /// The rows in one partition of a keyed table. If only this transaction has the table with
    /// these columns, the view is its own, and has no file.
    std::shared_ptr<TableView> rows_of(duckdb::ClientContext& context, const KeyedTable& table,
                                       std::int32_t partition);
    /// As the transaction sees the partition from its first look on: DuckDB's transaction on the
    /// view's database began then. Null before.
    const ViewState* seen(const contract::Topic& topic, std::int32_t partition) const;
    void remember(const contract::TopicPtr& topic, const ViewState& state);
    /// The transaction's own changes of a keyed table.
    Changes& changes(const contract::TopicPtr& topic);

    /// From several threads, as `commit` is not. Later statements read the records.
    void write(std::vector<contract::NewRecord> records);
    /// Does nothing if it was called before.
    void commit();
    void roll_back();

    /// Returns the number by which `roll_back_to` knows the savepoint.
    std::uint64_t set_savepoint();
    void roll_back_to(std::uint64_t step);
    void release_savepoints();

  private:
    struct State;

    std::vector<contract::TopicPtr> other_tables() const;
    void write_changes(duckdb::ClientContext& client);
    /// After a commit: its records go to the tails of their tables.
    void update_views(TableViews& views);

    /// Null for connections that DuckDB opens for itself.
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
    std::unique_ptr<LogTransaction> take(duckdb::Transaction& transaction);

    std::mutex mutex_;
    std::map<duckdb::Transaction*, std::unique_ptr<LogTransaction>> open_;
};

}  // namespace dlog::duck
