/// A session's transaction from BEGIN to COMMIT, as PostgreSQL has it: its modes, its savepoints,
/// and what is left of it after an error.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "duck/duckdb.h"
#include "duck/transaction_hooks.h"
#include "contract/engine.h"
#include "contract/transaction_command.h"

namespace dlog::duck {

class DuckSession;

/// For the session's thread, unless a function says otherwise.
class TransactionBlock {
  public:
    /// The session outlives it.
    explicit TransactionBlock(DuckSession& session) : session_(session) {}
    TransactionBlock(const TransactionBlock&) = delete;
    TransactionBlock& operator=(const TransactionBlock&) = delete;
    ~TransactionBlock() { end(); }

    /// Returns the word for what was done. BEGIN within a transaction changes its modes, and COMMIT
    /// outside of one does nothing.
    [[nodiscard]] contract::Result<std::string_view> run(const contract::TransactionCommand& command);

    [[nodiscard]] contract::TransactionState state() const;
    /// Between BEGIN and the end of COMMIT.
    [[nodiscard]] bool is_open() const { return is_open_; }
    /// These two go by the session's defaults outside of a transaction.
    [[nodiscard]] bool is_serializable() const;
    void expect_writable(const std::string& command) const;

    /// A statement failed: if it was one of several, only ROLLBACK helps now.
    void note_failure();
    /// Any thread of a running statement.
    void join(std::shared_ptr<TransactionPart> part);
    /// Any thread. A COMMIT that has begun to write goes on.
    void interrupt();

  private:
    struct Savepoint {
        std::string name;
        std::uint64_t step = 0;
        bool is_read_only = false;
    };

    std::string_view dispatch(const contract::TransactionCommand& command);
    void begin(const contract::TransactionModes& modes);
    void set_modes(const contract::TransactionModes& modes);
    /// COMMIT or ROLLBACK. Returns whether it has committed.
    bool finish(const contract::TransactionCommand& command);
    void commit();
    void end();
    void set_savepoint(const std::string& name);
    [[nodiscard]] std::size_t depth_of(const std::string& name) const;
    void release(std::size_t depth);
    void roll_back_to(std::size_t depth);
    void lock_tables(const contract::TransactionCommand& command);
    void expect_open(std::string_view command) const;
    /// Runs BEGIN, COMMIT or ROLLBACK in DuckDB.
    void tell_duckdb(const char* statement);
    void hold_interrupts(bool is_held);
    /// As the client sees it. Outside of a transaction that is the default.
    [[nodiscard]] std::string shown_isolation() const;
    [[nodiscard]] bool is_read_only_by_default() const;

    DuckSession& session_;
    bool is_open_ = false;
    bool has_failed_ = false;
    bool is_read_only_ = false;
    std::string isolation_;
    std::vector<Savepoint> savepoints_;
    std::mutex parts_mutex_;
    std::vector<std::shared_ptr<TransactionPart>> parts_;
    std::mutex interrupt_mutex_;
    bool holds_interrupts_ = false;
};

/// Null unless the text is a `TransactionCommand`. Throws.
std::unique_ptr<contract::Statement> prepare_transaction_statement(DuckSession& session,
                                                                 std::string_view text);

}  // namespace dlog::duck
