/// Lets other state of a session follow its transaction: its savepoints, its COMMIT and its end.
#pragma once

#include <cstddef>
#include <memory>

#include "duck/duckdb.h"

namespace dlog::duck {

class DuckSession;

/// A savepoint's `depth` is the number of savepoints around it: 0 for the outermost.
class TransactionPart {
  public:
    virtual ~TransactionPart() = default;
    /// Runs at COMMIT, and may run statements. If it throws, the transaction is rolled back.
    virtual void before_commit(DuckSession& /*session*/) {}
    /// A savepoint is set. Any earlier ones of this depth or a greater one are gone. A part that
    /// joins later hears of all savepoints that are there, so it joins before it changes.
    virtual void savepoint(std::size_t /*depth*/) {}
    /// The state is to be as it was at that savepoint, which stays. Deeper ones are gone.
    virtual void roll_back_to(std::size_t /*depth*/) {}
    /// That savepoint and the deeper ones are gone. What was changed since stays.
    virtual void release(std::size_t /*depth*/) {}
    /// The COMMIT has succeeded. `end` follows. Neither may throw.
    virtual void after_commit() {}
    /// The transaction is committed or rolled back, and the part has left it.
    virtual void end() {}
};

/// Does nothing if the part has joined already. Outside of BEGIN and COMMIT it only calls `end`.
/// Any thread of a running statement may call it.
void join_transaction(DuckSession& session, std::shared_ptr<TransactionPart> part);
void join_transaction(duckdb::ClientContext& context, std::shared_ptr<TransactionPart> part);

}  // namespace dlog::duck
