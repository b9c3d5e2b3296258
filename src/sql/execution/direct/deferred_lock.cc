#include "direct/deferred_lock.h"

#include "duck/errors.h"
#include "tables/transaction.h"

namespace dlog::duck {

DeferredLock::DeferredLock(duckdb::ClientContext& context, const contract::TopicPtr& topic) {
    auto& transaction = LogTransaction::of(context);
    SessionState& session = transaction.session();
    // A restarted statement holds its lock already. Without a version, the node could not check
    // under the lock that the table's definition is unchanged.
    if (session.statement.is_rerun || !topic->is_keyed() || topic->version <= 0) return;
    const std::vector<RowChange>& rows = transaction.changes(topic).all();
    if (rows.size() != 1 || rows[0].misplaced) return;
    log_ = dynamic_cast<contract::CommitLock*>(session.log.get());
    if (log_ == nullptr) return;
    log_->lock_at_commit([&transaction, topic, key = rows[0].key,
                          seen = SeenRow{rows[0].expected}]() -> contract::Result<void> {
        try {
            transaction.locks().request_row(topic, {locking::kNoKeyExclusive}, key, seen);
            transaction.locks().acquire(transaction);
            return {};
        } catch (const std::exception& thrown) {
            return std::unexpected(error_from(duckdb::ErrorData(thrown), {}));
        }
    });
    // This drops the statement's request for the lock.
    session.locks.release();
}

}  // namespace dlog::duck
