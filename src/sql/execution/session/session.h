/// The engine's implementation of `contract::Session`.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include <duckdb/parser/statement/call_statement.hpp>

#include "contract/engine.h"
#include "direct/direct_statement.h"
#include "duck/duckdb.h"
#include "pgcatalog/engine/namespaces/client_names.h"
#include "tables/transaction.h"

namespace dlog::parser {
struct Statement;
}

namespace dlog::duck {

class TransactionBlock;

class DuckSession;

/// The statement kinds that the modules above `session` implement. A handler may throw. If it
/// returns null, DuckDB runs the statement.
struct StatementHandlers {
    using Prepared = std::unique_ptr<contract::Statement>;

    /// Resets the limits that apply to each statement, before it is prepared.
    void (*reset_limits)(duckdb::ClientContext& context);
    /// For the statements that DLog's own parser recognizes.
    Prepared (*for_own)(DuckSession&, const std::shared_ptr<const parser::Statement>&,
                        const ClientSql& sql);
    /// Tried in order for a CALL, which is parsed once for all handlers.
    std::vector<Prepared (*)(DuckSession&, const duckdb::CallStatement&, const ClientSql& sql)>
        for_call = {};
    /// These two are null in a build without the graphs feature.
    std::string (*rewrite_property_graph)(const std::string& definition) = nullptr;
    ReadTriplePattern read_triple_pattern = nullptr;
};

class DuckSession : public contract::Session {
  public:
    /// `handlers` must outlive the session.
    DuckSession(const StatementHandlers& handlers, std::shared_ptr<duckdb::DuckDB> database,
                std::shared_ptr<RowStores> views, std::shared_ptr<contract::Log> log,
                std::string_view user);
    ~DuckSession() override;

    contract::Result<std::unique_ptr<contract::Statement>> prepare(
        std::string_view text, std::span<const std::string> parameter_types = {}) override;
    contract::TransactionState transaction() const override;
    void interrupt() override;
    /// Defined in client_functions.cc.
    void set_client(contract::Client* client) override;
    contract::Node* node() override { return state_->log->node(); }
    contract::Result<std::vector<contract::Error>> change_access(
        const contract::AccessChange& change) override;
    /// These two are defined in sequences.cc.
    std::optional<std::vector<contract::SavedValue>> save() override;
    void restore(std::span<const contract::SavedValue> saved) override;

    /// Opens a session for a statement's internal queries, with its own settings and transactions.
    /// Interrupting this session also interrupts the inner one.
    std::shared_ptr<DuckSession> open_inner(std::shared_ptr<contract::Log> log);
    /// Unlike DuckDB's interrupt flag, this is not cleared by the next statement.
    bool was_ever_interrupted() const { return interrupt_count_ > 0; }
    /// Counts calls of `interrupt`. DuckDB's own flag is also set by any task that fails.
    std::uint64_t interrupt_count() const { return interrupt_count_; }

    duckdb::ClientContext& context() { return *connection_.context; }
    const StatementHandlers& handlers() const { return handlers_; }
    SessionState& state() { return *state_; }
    TransactionBlock& block() { return *block_; }
    /// Returns the pending commit error if there is one, which is the real cause, and otherwise
    /// `thrown`.
    duckdb::ErrorData cause_of(const duckdb::ErrorData& thrown);
    /// After an I/O error, discards the row stores that the statement has read. They are rebuilt
    /// from their topics.
    void discard_corrupt_stores(const duckdb::ErrorData& error);
    /// Counts how often row stores were discarded, including by nested statements.
    std::uint64_t corruption_count() const { return corruption_count_; }
    /// Records a failed statement. An open transaction then accepts only ROLLBACK.
    void note_failure() override;
    /// Runs BEGIN, COMMIT or ROLLBACK. As in PostgreSQL, a command without effect is not an error.
    /// Returns the command tag.
    contract::Result<std::string> run(const duckdb::TransactionStatement& statement);
    /// Throws 25P02 if the transaction has failed, and 57P01 if DuckDB was invalidated. Call it
    /// before a statement reads anything: DuckDB uses another SQLSTATE, and rejects the statement
    /// only after some failures.
    void expect_no_failure() const;
    /// Throws 25006 if the transaction, or the session outside a transaction, is read-only.
    void expect_writable(const std::string& command) const;

  private:
    /// Prepares it for the present meaning of its names.
    contract::Result<std::unique_ptr<contract::Statement>> prepare_once(const ClientSql& written);

    const StatementHandlers& handlers_;
    std::shared_ptr<duckdb::DuckDB> database_;
    duckdb::Connection connection_;
    duckdb::shared_ptr<SessionState> state_;
    std::uint64_t corruption_count_ = 0;
    std::unique_ptr<TransactionBlock> block_;
    std::atomic<std::uint64_t> interrupt_count_ = 0;
    std::mutex inner_mutex_;
    std::vector<std::weak_ptr<DuckSession>> inner_;
};

}  // namespace dlog::duck
