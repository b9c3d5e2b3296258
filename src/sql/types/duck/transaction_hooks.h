/// Hooks that let session state take part in a transaction: savepoints, COMMIT and rollback.
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "duck/duckdb.h"

namespace dlog::duck {

class DuckSession;

/// A savepoint's `depth` is the number of enclosing savepoints: 0 for the outermost.
class TransactionPart {
  public:
    virtual ~TransactionPart() = default;
    /// Runs at COMMIT, and may run statements. If it throws, the transaction is rolled back.
    virtual void before_commit(DuckSession& /*session*/) {}
    /// Sets a savepoint, and discards earlier ones at this depth or deeper. When this object joins
    /// a transaction, it gets this call for each existing savepoint, so it must join before it
    /// changes its state.
    virtual void savepoint(std::size_t /*depth*/) {}
    /// Restores the state at that savepoint, which remains set. Deeper savepoints are discarded.
    virtual void roll_back_to(std::size_t /*depth*/) {}
    /// Discards that savepoint and the deeper ones, and keeps the changes made since.
    virtual void release(std::size_t /*depth*/) {}
    /// Called after a successful COMMIT, before `end`. Neither may throw.
    virtual void after_commit() {}
    /// Called after commit or rollback, when the part has left the transaction.
    virtual void end() {}
};

/// The interface to the session's `TransactionBlock` for the modules below `session`.
class TransactionControl {
  public:
    virtual ~TransactionControl() = default;
    /// True between BEGIN and the end of COMMIT.
    [[nodiscard]] virtual bool is_open() const = 0;
    /// Outside a transaction, the isolation level and the read-only mode are the session's
    /// defaults.
    [[nodiscard]] virtual bool is_serializable() const = 0;
    /// True in a transaction block whose statements each take their own snapshot.
    [[nodiscard]] virtual bool is_read_committed() const = 0;
    [[nodiscard]] virtual bool has_savepoints() const = 0;
    virtual void expect_writable(const std::string& command) const = 0;
    /// Does nothing if the part has already joined. Outside a transaction block, it only calls
    /// `end`. Any thread of a running statement may call it.
    virtual void join(std::shared_ptr<TransactionPart> part) = 0;
};

}  // namespace dlog::duck
