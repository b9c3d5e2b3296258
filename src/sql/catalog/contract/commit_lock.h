/// Locks a row, commits it and releases the lock in one request.
#pragma once

#include <functional>

#include "contract/error.h"

namespace dlog::contract {

/// An optional interface of a `Log` whose locks cost a round trip each. Thread-safe.
class CommitLock {
  public:
    using Acquire = std::function<Result<void>()>;

    /// Makes the next `Writer` of the log lock the key of its one record for the duration of its
    /// commit. If that lock is not free, or the record's condition does not hold, the commit calls
    /// `acquire`, which takes the lock through `Locks`, and continues if that succeeds. An empty
    /// function cancels the request.
    virtual void lock_at_commit(Acquire acquire) = 0;

  protected:
    ~CommitLock() = default;
};

}  // namespace dlog::contract
