#include "tables/transaction_locks.h"

#include <algorithm>
#include <charconv>

#include "base/assert.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "base/trim.h"
#include "contract/client.h"
#include "contract/staged_log.h"
#include "duck/errors.h"
#include "tables/read_validation.h"
#include "tables/table_indexes.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using contract::LockMode;
using contract::LockWait;
using contract::TopicPtr;

/// The most rows of one table that a transaction locks one by one. New rows may use only half, so
/// that a bulk load leaves capacity for updates.
constexpr std::size_t kTransactionRowsMax = 2 * TransactionLocks::kStatementRowsMax;
static_assert(kTransactionRowsMax < contract::Locks::kRowsMax);

template <class T>
bool has_failed_with(const contract::Result<T>& result, std::string_view state) {
    return !result && result.error().sqlstate == state;
}

/// Returns the table lock that is as strong as this lock on each row.
LockMode table_mode_of(LockMode row_mode) {
    return row_mode <= LockMode::kShared ? LockMode::kShared : LockMode::kExclusive;
}

bool has_step(const std::optional<contract::Step>& step) {
    return step.has_value();
}

}  // namespace

std::int64_t lock_timeout_ms(duckdb::ClientContext& context) {
    constexpr std::pair<std::string_view, std::int64_t> kUnits[] = {
        {"ms", 1}, {"s", 1000}, {"min", 60'000}, {"h", 3'600'000}, {"d", 86'400'000}};
    contract::Client* const client = SessionState::of(context)->client;
    const std::string shown = client == nullptr ? "" : client->setting("lock_timeout").value_or("");
    std::int32_t number = 0;
    const char* const end = shown.data() + shown.size();
    const std::string_view unit = trim({std::from_chars(shown.data(), end, number).ptr, end});
    if (number <= 0) return 0;
    for (const auto& [name, ms] : kUnits)
        if (name == unit) return number * ms;
    return number;
}

// ---- The locks that are held

bool TransactionLocks::HeldTable::covers(LockMode mode) const {
    return std::ranges::any_of(locks, [&](const HeldLock& held) {
        // The modes are declared by strength, except that these two are not comparable.
        return held.mode >= mode &&
               !(held.mode == LockMode::kShared && mode == LockMode::kIntentionExclusive);
    });
}

bool TransactionLocks::HeldTable::covers(LockMode mode, const std::string& key) const {
    const auto row = rows.find(key);
    const auto from = static_cast<std::size_t>(mode);
    return (row != rows.end() &&
            std::ranges::any_of(std::span(row->second).subspan(from), has_step)) ||
           covers(table_mode_of(mode));
}

std::vector<std::string> TransactionLocks::Request::keys() const {
    std::vector<std::string> keys;
    keys.reserve(rows.size());
    for (const auto& [key, seen] : rows) keys.push_back(key);
    return keys;
}

bool TransactionLocks::holds(const contract::Topic& topic, const std::string& key) {
    const std::lock_guard lock(mutex_);
    return held_[topic.id].covers(LockMode::kExclusive, key);
}

std::size_t TransactionLocks::row_count(const contract::Topic& topic) {
    const std::lock_guard lock(mutex_);
    return held_[topic.id].rows.size();
}

bool TransactionLocks::has_capacity(const contract::Topic& topic, std::size_t count) {
    return row_count(topic) + count <= kStatementRowsMax;
}

std::shared_ptr<contract::Locks> TransactionLocks::locks_of(LogTransaction& transaction) {
    const std::lock_guard lock(mutex_);
    if (!locks_) locks_ = transaction.session().log->begin_locks();
    return locks_;
}

contract::LockOptions TransactionLocks::options_of(LogTransaction& transaction, LockKind kind) {
    const std::int64_t timeout_ms = lock_timeout_ms(*transaction.context.lock());
    const contract::Step step = transaction.staged().step();
    const std::lock_guard lock(mutex_);
    step_ = std::max(step_, step);
    // No other lock has the next step, so a rollback to it releases only the instant locks.
    return {.mode = kind.mode,
            .wait = kind.wait,
            .timeout_ms = timeout_ms,
            .step = kind.is_instant ? step_ + 1 : step_};
}

bool TransactionLocks::are_enforced() {
    const std::lock_guard lock(mutex_);
    return locks_ != nullptr;
}

void TransactionLocks::confirm(bool guards_reads) {
    std::unique_lock lock(mutex_);
    auto locks = locks_;
    lock.unlock();
    if (!locks) return;
    // `release` frees the locks only if it has the last reference.
    const contract::Result<void> confirmed = std::exchange(locks, nullptr)->confirm(guards_reads);
    if (confirmed) return;
    release();
    raise(confirmed.error());
}

void TransactionLocks::release(contract::Step step) {
    std::unique_lock lock(mutex_);
    requests_.clear();
    if (step == 0) {
        held_.clear();
        step_ = 0;
    }
    for (auto& [id, table] : held_) {
        std::erase_if(table.locks, [&](const HeldLock& held) { return held.step >= step; });
        for (auto& [key, row] : table.rows)
            for (std::optional<contract::Step>& locked : row)
                if (locked >= step) locked.reset();
        std::erase_if(table.rows,
                      [](const auto& row) { return std::ranges::none_of(row.second, has_step); });
    }
    const auto locks = step == 0 ? std::exchange(locks_, nullptr) : locks_;
    lock.unlock();
    if (locks && step > 0) locks->roll_back_to(step);
}

// ---- Locking immediately

std::vector<TransactionLocks::Grant> TransactionLocks::lock_rows(
    LogTransaction& transaction, const TopicPtr& topic, LockKind kind,
    std::span<const std::string> keys) {
    auto grants = try_lock_rows(transaction, topic, kind, keys, SIZE_MAX);
    if (has_failed_with(grants, sqlstate::kOutOfMemory)) return std::vector<Grant>(keys.size());
    return value_or_raise(std::move(grants));
}

std::vector<TransactionLocks::Grant> TransactionLocks::lock_free_rows(
    LogTransaction& transaction, const TopicPtr& topic, LockMode mode,
    std::span<const std::string> keys, std::size_t grants_max) {
    return value_or_raise(
        try_lock_rows(transaction, topic, {mode, LockWait::kSkip}, keys, grants_max));
}

contract::Result<std::vector<TransactionLocks::Grant>> TransactionLocks::try_lock_rows(
    LogTransaction& transaction, const TopicPtr& topic, LockKind kind,
    std::span<const std::string> keys, std::size_t grants_max) {
    DLOG_ASSERT(locking::is_row_mode(kind.mode));
    std::vector<Grant> grants(keys.size());
    // Other transactions cannot write keys of a table that this one has created or given its key.
    const TopicPtr committed = transaction.staged().committed(topic);
    const auto locks = committed && committed->is_keyed() ? locks_of(transaction) : nullptr;
    std::unique_lock lock(mutex_);
    const auto is_held = [&](const std::string& key) {
        return held_[topic->id].covers(kind.mode, key);
    };
    if (!locks || std::ranges::all_of(keys, is_held)) return grants;
    lock.unlock();
    const contract::LockOptions options = options_of(transaction, kind);
    DLOG_TRY_ASSIGN(const auto granted, locks->lock_rows(committed, keys, options, grants_max));
    DLOG_ASSERT(granted.size() == keys.size(), granted.size(), keys.size());
    transaction.checks().note_lock();
    lock.lock();
    HeldTable& held = held_[topic->id];
    for (std::size_t i = 0; i < keys.size(); ++i) {
        if (held.covers(kind.mode, keys[i])) continue;
        grants[i].is_granted = granted[i].is_granted;
        if (!granted[i].is_granted) continue;
        grants[i].latest = granted[i].latest;
        held.rows[keys[i]].at(static_cast<std::size_t>(kind.mode)) = options.step;
    }
    return grants;
}

contract::Result<void> TransactionLocks::try_lock_table(LogTransaction& transaction,
                                                        const TopicPtr& topic, LockKind kind) {
    const TopicPtr committed = transaction.staged().committed(topic);
    const auto locks = committed ? locks_of(transaction) : nullptr;
    std::unique_lock lock(mutex_);
    if (!locks || held_[topic->id].covers(kind.mode)) return {};
    lock.unlock();
    const contract::LockOptions options = options_of(transaction, kind);
    DLOG_TRY(locks->lock_table(committed, options));
    transaction.checks().note_lock();
    lock.lock();
    held_[topic->id].locks.push_back({kind.mode, options.step});
    return {};
}

void TransactionLocks::lock_table(LogTransaction& transaction, const TopicPtr& topic,
                                  LockKind kind) {
    value_or_raise(try_lock_table(transaction, topic, kind));
}

TopicPtr TransactionLocks::lock_definition(LogTransaction& transaction, const std::string& name) {
    contract::StagedLog& staged = transaction.staged();
    SessionState& session = transaction.session();
    for (TopicPtr topic = transaction.find(name);;) {
        // A materialized view's lock belongs to its refreshes.
        if (!topic || topic->is_live() || transaction.is_staged(*topic)) return topic;
        // COMMIT detects every conflict, so DDL can go on without the lock if the user may not
        // write to the table, or a partition has no leader.
        const auto locked = try_lock_table(transaction, topic, {});
        for (const char* const state :
             {sqlstate::kLockNotAvailable, sqlstate::kDeadlockDetected, sqlstate::kQueryCanceled})
            if (has_failed_with(locked, state)) raise(locked.error());
        if (!session.statement.can_restart && transaction.has_read()) return topic;
        session.log->forget_topics();
        staged.expire_topics();
        const TopicPtr seen = std::exchange(topic, transaction.find(name));
        if (!topic || topic->id != seen->id || (!locked && topic->version != seen->version))
            continue;
        if (session.statement.can_restart && staged.note_locked(*topic))
            transaction.renew_snapshot();
        return topic;
    }
}

// ---- Locking at the end of a statement

void TransactionLocks::request_row(const TopicPtr& topic, LockKind kind, const std::string& key,
                                   SeenRow seen) {
    DLOG_ASSERT(kind.wait != LockWait::kSkip);
    const std::lock_guard lock(mutex_);
    if (held_[topic->id].covers(kind.mode, key)) return;
    Request& request = requests_.try_emplace({topic->id, kind}, topic).first->second;
    request.has_existing_rows = request.has_existing_rows || seen.offset != contract::kNoRecord;
    // One key beyond the limit is enough to tell `acquire` that there are too many.
    if (request.rows.size() > kStatementRowsMax) return;
    // Keys usually arrive in ascending order.
    request.rows.try_emplace(request.rows.end(), key, seen);
}

void TransactionLocks::request_table(const TopicPtr& topic, LockKind kind) {
    const std::lock_guard lock(mutex_);
    requests_.try_emplace({topic->id, kind}, topic);
}

void TransactionLocks::acquire(LogTransaction& transaction) {
    std::unique_lock lock(mutex_);
    const auto requests = std::exchange(requests_, {});
    lock.unlock();
    for (const auto& [id, request] : requests) {
        const LockKind kind = id.second;
        const std::size_t count = request.rows.size();
        if (count == 0) {
            lock_table(transaction, request.topic, kind);
        } else if (kind.is_instant) {
            await_writers(transaction, request, kind);
        } else if (!request.has_existing_rows && !has_capacity(*request.topic, count)) {
            lock_table(transaction, request.topic, {LockMode::kIntentionExclusive});
        } else if (count > kStatementRowsMax) {
            escalate(transaction, request.topic, kind);
        } else if (row_count(*request.topic) + count > kTransactionRowsMax) {
            // Two transactions that each hold many rows would deadlock if both waited here. If the
            // table is in use, the further rows stay unlocked.
            escalate(transaction, request.topic, {kind.mode, LockWait::kSkip});
        } else {
            acquire_rows(transaction, request, kind);
        }
        check_definition(transaction, request.topic);
    }
}

void TransactionLocks::check_definition(LogTransaction& transaction, const TopicPtr& topic) {
    // COMMIT checks the definition too, but cannot restart a statement of a transaction block.
    SessionState& session = transaction.session();
    if (!session.statement.can_restart || transaction.staged().is_definition_fixed(*topic)) return;
    const TopicPtr now = value_or_raise(session.log->find(topic->name));
    if (!now || now->id != topic->id || now->version != topic->version ||
        now->fields != topic->fields || now->constraints != topic->constraints)
        raise(contract::outdated_definition(topic->name));
}

void TransactionLocks::acquire_rows(LogTransaction& transaction, const Request& request,
                                    LockKind kind) {
    auto locked = try_lock_rows(transaction, request.topic, kind, request.keys(), SIZE_MAX);
    // The node also limits the row locks of each user.
    if (has_failed_with(locked, sqlstate::kOutOfMemory)) {
        if (request.has_existing_rows) escalate(transaction, request.topic, kind);
        return;
    }
    const std::vector<Grant> grants = value_or_raise(std::move(locked));
    const SessionState& session = transaction.session();
    auto grant = grants.begin();
    for (const auto& [key, seen] : request.rows) {
        if ((grant++)->latest.value_or(seen.offset) == seen.offset) continue;
        // Under SERIALIZABLE the transaction may have seen that the key was free.
        if (seen.is_insert && !session.statement.can_restart && !session.block->is_serializable())
            reject_duplicate_key(*request.topic, key);
        reject_stale(*request.topic);
    }
}

void TransactionLocks::await_writers(LogTransaction& transaction, const Request& request,
                                     LockKind kind) {
    auto locked = try_lock_rows(transaction, request.topic, kind, request.keys(), SIZE_MAX);
    release(options_of(transaction, kind).step);
    if (has_failed_with(locked, sqlstate::kOutOfMemory)) return;
    const std::vector<Grant> grants = value_or_raise(std::move(locked));
    // An UPDATE may have changed a unique value. A restart holds no lock on a busy row, so it would
    // find another UPDATE every time.
    const bool checks_updates =
        !request.topic->constraints.empty() && !transaction.session().statement.is_rerun;
    auto grant = grants.begin();
    for (const auto& [key, seen] : request.rows) {
        const std::int64_t latest = (grant++)->latest.value_or(seen.offset);
        if (latest == contract::kNoRecord || (checks_updates && latest != seen.offset))
            reject_stale(*request.topic);
    }
}

void TransactionLocks::escalate(LogTransaction& transaction, const TopicPtr& topic, LockKind kind) {
    // Without a lock, a restart would make no progress.
    if (transaction.is_staged(*topic) || !locks_of(transaction)) return;
    const bool is_optional = kind.wait == LockWait::kSkip;
    const auto locked = try_lock_table(
        transaction, topic, {table_mode_of(kind.mode), is_optional ? LockWait::kFail : kind.wait});
    if (is_optional && has_failed_with(locked, sqlstate::kLockNotAvailable)) return;
    value_or_raise(locked);
    // A table lock does not say which rows have changed. Without a restart, COMMIT finds out.
    if (!transaction.session().statement.can_restart) return;
    const auto ranges = value_or_raise(transaction.session().log->ranges({&topic, 1})).at(0);
    std::vector<contract::OffsetRange> seen;
    for (std::int32_t i = 0; i < std::ssize(ranges); ++i)
        seen.push_back(transaction.range_of(topic, i));
    if (!contract::are_same_cuts(ranges, seen)) reject_stale(*topic);
}

void TransactionLocks::reject_stale(const contract::Topic& topic) {
    is_stale_ = true;
    raise({.sqlstate = sqlstate::kSerializationFailure,
           .message = "could not serialize access due to concurrent update",
           .detail = "Another transaction has changed a row of " + topic.name +
                     " since this transaction's snapshot.",
           .hint = "Run the transaction again."});
}

bool TransactionLocks::end_attempt() {
    const std::lock_guard lock(mutex_);
    requests_.clear();
    return is_stale_.exchange(false);
}

}  // namespace dlog::duck
