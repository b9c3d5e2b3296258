/// The row and table locks of a transaction, and the check that it has locked the rows that it saw.
///
/// 1. A statement runs on its snapshot without waiting, and requests a lock for each row that it
///    changes or selects FOR UPDATE, with the offset at which it saw the row.
/// 2. At the end of the statement, `acquire` sends one request per table, and may wait. Keys are
///    sorted, so that two statements on the same rows cannot deadlock.
/// 3. A grant returns the key's latest offset. If the statement saw another one, or another
///    definition of the table, it is stale. It then fails with 40001, or is undone and restarted at
///    a new snapshot, keeping its locks.
/// 4. A key that is already locked is neither requested nor checked again. Each restart therefore
///    holds more locks than the one before, even if a Kafka producer keeps writing the key.
/// 5. Too many existing rows escalate to a table lock. Too many new rows stay unlocked.
/// 6. A foreign key locks the referenced row in a mode that excludes only FOR UPDATE. COMMIT does
///    not check that lock, because the conflict table enforces the constraint.
///
/// COMMIT confirms that no lock was lost, and still detects conflicts with writers that take no
/// locks (transaction.h).
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "contract/held_records.h"
#include "contract/locks.h"
#include "contract/log.h"
#include "duck/duckdb.h"

namespace dlog::duck {

class LogTransaction;

/// Returns the setting `lock_timeout`; 0 means no limit.
[[nodiscard]] std::int64_t lock_timeout_ms(duckdb::ClientContext& context);

struct LockKind {
    contract::LockMode mode = contract::LockMode::kExclusive;
    contract::LockWait wait = contract::LockWait::kBlock;
    /// For requested rows: only wait for their writers, and release the locks at once.
    bool is_instant = false;

    auto operator<=>(const LockKind&) const = default;
};

/// The state of a key in a statement's snapshot.
struct SeenRow {
    std::int64_t offset = contract::kNoRecord;
    /// The statement is a plain INSERT, for which an existing row is a duplicate key.
    bool is_insert = false;
};

/// Belongs to the session, because the locks of an autocommit statement outlive the DuckDB
/// transaction of each attempt. Any thread of a running statement may call it. The functions that
/// take a transaction contact the node, and throw the errors of `contract::Locks`.
class TransactionLocks {
  public:
    /// The most rows of one table that a statement locks one by one.
    static constexpr std::size_t kStatementRowsMax = 20'000;

    struct Grant {
        bool is_granted = true;
        /// The offset of the key's latest record. Set only if this call has acquired the lock.
        std::optional<std::int64_t> latest = {};
    };

    void request_row(const contract::TopicPtr& topic, LockKind kind, const std::string& key,
                     SeenRow seen);
    void request_table(const contract::TopicPtr& topic, LockKind kind);
    /// Acquires the requested locks. Throws as `reject_stale` does if a row has changed.
    void acquire(LogTransaction& transaction);

    /// Locks rows immediately, as `contract::Locks::lock_rows` does. The caller checks the grants.
    /// If the node has no memory for them, rows stay unlocked.
    [[nodiscard]] std::vector<Grant> lock_rows(LogTransaction& transaction,
                                               const contract::TopicPtr& topic, LockKind kind,
                                               std::span<const std::string> keys);
    /// For SKIP LOCKED, which must not return an unlocked row, and fails instead.
    [[nodiscard]] std::vector<Grant> lock_free_rows(LogTransaction& transaction,
                                                    const contract::TopicPtr& topic,
                                                    contract::LockMode mode,
                                                    std::span<const std::string> keys,
                                                    std::size_t grants_max);
    void lock_table(LogTransaction& transaction, const contract::TopicPtr& topic, LockKind kind);
    [[nodiscard]] contract::Result<void> try_lock_table(LogTransaction& transaction,
                                                        const contract::TopicPtr& topic,
                                                        LockKind kind);
    /// See `ddl::Database::lock`. No query may be running.
    [[nodiscard]] contract::TopicPtr lock_definition(LogTransaction& transaction,
                                                     const std::string& name);
    [[nodiscard]] bool holds(const contract::Topic& topic, const std::string& key);
    /// Whether this many more new keys may be locked.
    [[nodiscard]] bool has_capacity(const contract::Topic& topic, std::size_t count);
    /// False if the log has no locks.
    [[nodiscard]] bool are_enforced();

    /// Throws 40001 if a lock was lost. It then releases the others, so that a retry takes all
    /// again. See `contract::Locks::confirm`.
    void confirm(bool guards_reads);

    /// Makes `end_attempt` report the running statement as stale.
    void mark_stale() { is_stale_ = true; }
    /// Marks the running statement as stale, and throws 40001.
    [[noreturn]] void reject_stale(const contract::Topic& topic);
    /// Returns whether the statement that has just failed was stale, and drops its requests.
    [[nodiscard]] bool end_attempt();
    /// Releases the locks that were acquired at this savepoint step or later; all if it is 0.
    void release(contract::Step step = 0);

  private:
    /// Sorts by length first, so that integer keys are in numeric order.
    struct KeyOrder {
        bool operator()(const std::string& one, const std::string& other) const {
            return one.size() != other.size() ? one.size() < other.size() : one < other;
        }
    };
    /// A request without rows is for the table.
    struct Request {
        contract::TopicPtr topic;
        std::map<std::string, SeenRow, KeyOrder> rows = {};
        bool has_existing_rows = false;

        [[nodiscard]] std::vector<std::string> keys() const;
    };
    struct HeldLock {
        contract::LockMode mode;
        contract::Step step;
    };
    /// The step at which a row was locked in each mode.
    using HeldRow = std::array<std::optional<contract::Step>, locking::kModeCount>;
    struct HeldTable {
        std::vector<HeldLock> locks;
        std::unordered_map<std::string, HeldRow> rows;

        /// Whether a lock on the table is at least as strong as `mode`.
        [[nodiscard]] bool covers(contract::LockMode mode) const;
        [[nodiscard]] bool covers(contract::LockMode mode, const std::string& key) const;
    };

    void acquire_rows(LogTransaction& transaction, const Request& request, LockKind kind);
    void await_writers(LogTransaction& transaction, const Request& request, LockKind kind);
    /// Throws `outdated_definition` if another transaction has altered or dropped the table.
    void check_definition(LogTransaction& transaction, const contract::TopicPtr& topic);
    void escalate(LogTransaction& transaction, const contract::TopicPtr& topic, LockKind kind);
    [[nodiscard]] contract::Result<std::vector<Grant>> try_lock_rows(
        LogTransaction& transaction, const contract::TopicPtr& topic, LockKind kind,
        std::span<const std::string> keys, std::size_t grants_max);
    /// Returns null if the log has no locks.
    [[nodiscard]] std::shared_ptr<contract::Locks> locks_of(LogTransaction& transaction);
    [[nodiscard]] contract::LockOptions options_of(LogTransaction& transaction, LockKind kind);
    [[nodiscard]] std::size_t row_count(const contract::Topic& topic);

    std::atomic<bool> is_stale_ = false;
    /// Guards the members below. It is never held during a wait.
    std::mutex mutex_;
    std::shared_ptr<contract::Locks> locks_;
    /// The step of the last request. The transaction's own returns to 0 without savepoints.
    contract::Step step_ = 0;
    // Keyed by topic id.
    std::map<std::pair<std::string, LockKind>, Request> requests_;
    std::map<std::string, HeldTable> held_;
};

}  // namespace dlog::duck
