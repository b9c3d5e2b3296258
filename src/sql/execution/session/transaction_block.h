/// A transaction block from BEGIN to COMMIT, with PostgreSQL's semantics for modes, savepoints and
/// the aborted state.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "contract/engine.h"
#include "contract/transaction_command.h"
#include "duck/duckdb.h"
#include "duck/transaction_hooks.h"
#include "statements/parser/name_source.h"

namespace dlog::duck {

class DuckSession;

/// Use only on the session's thread, unless a function says otherwise.
class TransactionBlock final : public TransactionControl {
  public:
    /// `session` must outlive this object.
    explicit TransactionBlock(DuckSession& session) : session_(session) {}
    TransactionBlock(const TransactionBlock&) = delete;
    TransactionBlock& operator=(const TransactionBlock&) = delete;
    ~TransactionBlock() override { end(); }

    /// Returns the command tag. BEGIN inside a transaction changes its modes, and COMMIT outside
    /// one does nothing.
    [[nodiscard]] contract::Result<std::string_view> run(
        const contract::TransactionCommand& command);

    /// Calls `body` as one statement of the open transaction, and acquires its locks. If it is
    /// stale and `RunningStatement::can_restart`, undoes it and calls it again at a new snapshot.
    /// Throws.
    void run_statement(const std::function<void()>& body);
    /// As in PostgreSQL, the first query takes a lasting snapshot even if it has read no table.
    void end_query();

    /// Under READ COMMITTED, lets the client's next statement see committed DDL.
    void expire_definitions();

    [[nodiscard]] contract::TransactionState state() const;
    [[nodiscard]] bool is_open() const override { return is_open_; }
    [[nodiscard]] bool is_serializable() const override;
    [[nodiscard]] bool is_read_committed() const override;
    [[nodiscard]] bool has_savepoints() const override;
    void expect_writable(const std::string& command) const override;

    /// Records a failed statement. An open transaction then accepts only ROLLBACK, and releases the
    /// locks that it has acquired since its last savepoint.
    void note_failure();
    void join(std::shared_ptr<TransactionPart> part) override;
    /// Thread-safe. Does not interrupt a COMMIT that has started to write.
    void interrupt();

  private:
    struct Savepoint {
        std::string name;  ///< empty for the savepoint of a statement
        std::uint64_t step = 0;
        bool is_read_only = false;
    };

    std::string_view dispatch(const contract::TransactionCommand& command);
    void begin(const contract::TransactionModes& modes);
    void set_modes(const contract::TransactionModes& modes);
    /// Runs COMMIT or ROLLBACK. Returns whether the transaction committed.
    bool finish(const contract::TransactionCommand& command);
    void commit();
    void roll_back();
    void end();
    void set_savepoint(const std::string& name);
    [[nodiscard]] std::size_t depth_of(const std::string& name) const;
    void release(std::size_t depth);
    void roll_back_to(std::size_t depth);
    /// Undoes the changes since `step`, and keeps the locks.
    void undo(std::uint64_t step);
    void lock_tables(const contract::TransactionCommand& command);
    void expect_open(std::string_view command) const;
    void hold_interrupts(bool is_held);
    /// Returns the isolation level that the client sees, which outside a transaction is the
    /// default.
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

/// Returns null unless the text is a `TransactionCommand`. Throws on error.
std::unique_ptr<contract::Statement> prepare_transaction_statement(DuckSession& session,
                                                                   std::string_view text,
                                                                   parser::NameSource* names);

}  // namespace dlog::duck
