/// Leaves the row lock of an autocommit statement to its commit (contract/commit_lock.h).
#pragma once

#include "contract/commit_lock.h"
#include "contract/topic.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// Create it when a statement that is a whole transaction has written one row of `topic`, and has
/// requested no other lock. Destroy it right after that transaction has ended.
class DeferredLock {
  public:
    DeferredLock(duckdb::ClientContext& context, const contract::TopicPtr& topic);
    DeferredLock(const DeferredLock&) = delete;
    DeferredLock& operator=(const DeferredLock&) = delete;
    ~DeferredLock() {
        if (log_ != nullptr) log_->lock_at_commit({});
    }

  private:
    /// Null if the statement locks its row as usual.
    contract::CommitLock* log_ = nullptr;
};

}  // namespace dlog::duck
