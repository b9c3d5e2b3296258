/// Sessions and their statements: the door's inside.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "duck/duckdb.h"
#include "tables/transaction.h"
#include "contract/engine.h"

namespace dlog::duck {

class DuckSession : public contract::Session {
  public:
    DuckSession(std::shared_ptr<duckdb::DuckDB> database, std::shared_ptr<TableViews> views,
                std::shared_ptr<contract::Log> log, std::string_view user);
    ~DuckSession() override;

    contract::Result<std::vector<std::string>> split(std::string_view text) override;
    contract::Result<std::unique_ptr<contract::Statement>> prepare(std::string_view text) override;
    contract::TransactionState transaction() const override;
    void interrupt() override;
    /// Defined in client_functions.cc.
    void set_client(contract::Client* client) override;
    contract::Node* node() override { return state_->log->node(); }

    /// Opens a session for the statements of one statement, with settings and transactions of its
    /// own. An interrupt of this session interrupts it too.
    std::shared_ptr<DuckSession> open_inner(std::shared_ptr<contract::Log> log);
    /// Unlike DuckDB's own flag, the next statement does not clear this one.
    bool was_ever_interrupted() const { return interrupt_count_ > 0; }
    /// Counts calls of `interrupt`. DuckDB's own flag is also set by any task that fails.
    std::uint64_t interrupt_count() const { return interrupt_count_; }

    duckdb::ClientContext& context() { return *connection_.context; }
    SessionState& state() { return *state_; }
    TransactionBlock& block() { return *block_; }
    /// Finds the error behind one that DuckDB gives for a statement.
    duckdb::ErrorData cause_of(const duckdb::ErrorData& thrown);
    /// If a file could not be read, forgets those of the tables that the statement has read: their
    /// topics have the rows.
    void forget_damaged_views(const duckdb::ErrorData& error);
    /// How often it has forgotten any, for the statements within a statement too.
    std::uint64_t damage_count() const { return damage_count_; }
    /// A statement failed: if it was one of several, only ROLLBACK helps now.
    void note_failure();
    /// BEGIN, COMMIT or ROLLBACK, as PostgreSQL has them: what has no effect is no error. Gives the
    /// word for what was done.
    contract::Result<std::string> run(const duckdb::TransactionStatement& statement);
    /// Throws 25P02 if a statement of the transaction has failed, and 57P01 if the session is over.
    /// To be called before the next one reads anything: DuckDB refuses it with another SQLSTATE,
    /// and only after some failures.
    void expect_no_failure() const;
    /// Throws 25006 if the transaction, or a statement outside of one, may only read.
    void expect_writable(const std::string& command) const;

  private:
    std::shared_ptr<duckdb::DuckDB> database_;
    duckdb::Connection connection_;
    duckdb::shared_ptr<SessionState> state_;
    std::uint64_t damage_count_ = 0;
    std::unique_ptr<TransactionBlock> block_;
    std::atomic<std::uint64_t> interrupt_count_ = 0;
    std::mutex inner_mutex_;
    std::vector<std::weak_ptr<DuckSession>> inner_;
};

}  // namespace dlog::duck
