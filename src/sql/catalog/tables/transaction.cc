#include "tables/transaction.h"

#include <algorithm>
#include <new>
#include <set>
#include <tuple>

#include "base/assert.h"
#include "base/reserved_name.h"
#include "base/sqlstate.h"
#include "contract/staged_log.h"
#include "contract/transaction_snapshot.h"
#include "ddl/views.h"
#include "duck/errors.h"
#include "duck/spilled_inserts.h"
#include "tables/catalog.h"
#include "tables/keyed_rows.h"
#include "tables/read_validation.h"
#include "tables/scan_plan.h"
#include "tables/table.h"
#include "tables/table_indexes.h"
#include "tables/time_travel.h"

namespace dlog::duck {

using contract::TopicPtr;

namespace {

/// The author of an RDF triple is in the record's value. A tombstone has no value, so it gets a
/// header.
void name_author(std::vector<contract::NewRecord>& records, duckdb::ClientContext& context) {
    const std::string& user = SessionState::of(context)->user;
    for (contract::NewRecord& record : records)
        if (!record.value) record.headers.emplace_back("author", user);
}

bool reads_alike(const contract::Topic& one, const contract::Topic& other) {
    const auto parts = [](const contract::Topic& topic) {
        return std::tie(topic.id, topic.name, topic.fields, topic.model, topic.view,
                        topic.dependencies, topic.view_columns, topic.start_offsets);
    };
    return parts(one) == parts(other);
}

/// Whether `now` would misread the rows that were written under `then`.
bool needs_rewrite(const contract::Topic& now, const contract::Topic& then) {
    const auto has_other_type = [&](const contract::Field& field) {
        const contract::Field* const was = then.find_member(field.member());
        return was != nullptr &&
               (was->type != field.type || (was->is_generated() && !field.is_generated()));
    };
    return now.has_primary_key() != then.has_primary_key() ||
           std::ranges::any_of(now.fields, has_other_type);
}

/// Returns the end offsets of the rows that the DDL at this time has written, or none if it wrote
/// no rows. Without commit times, it must assume that there are some.
std::vector<std::int64_t> ends_of_rewrite(contract::Log& log, const TopicPtr& topic,
                                          std::int64_t time_ns) {
    const auto after = log.ranges_at({&topic, 1}, contract::Snapshot{.time_ns = time_ns});
    const auto before = log.ranges_at({&topic, 1}, contract::Snapshot{.time_ns = time_ns - 1});
    if (!after || !before || topic->live.is_copy)
        return value_or_raise(log.first_at(topic, time_ns / 1'000'000 + 1));
    const auto is_same = [](const auto& one, const auto& other) {
        return one.end == other.end && one.excluded == other.excluded;
    };
    if (std::ranges::equal(after->ranges.at(0), before->ranges.at(0), is_same)) return {};
    return contract::stable_ends(after->ranges.at(0));
}

/// Whether the cuts are not empty, and lack a record before `ends`.
bool ends_before(contract::Log& log, const TopicPtr& topic,
                 std::span<const contract::OffsetRange> cuts, std::span<const std::int64_t> ends) {
    if (contract::sum_of_ends(cuts) == 0) return false;
    for (std::size_t i = 0; i < std::min(cuts.size(), ends.size()); ++i) {
        if (cuts[i].end >= ends[i]) continue;
        const auto cursor = log.read({.topic = topic,
                                      .partition = static_cast<std::int32_t>(i),
                                      .range = {.first = cuts[i].end, .end = ends[i]}});
        if (value_or_raise(cursor->next())) return true;
    }
    return false;
}

/// Whether the offsets of `at` denote rows that the topic's TRUNCATE has removed.
bool is_truncated_at(const contract::Topic& topic, const PointInTime& at) {
    bool has_rows = false;
    bool has_later_rows = false;
    for (std::int32_t i = 0; at.is_offset && i < std::ssize(topic.start_offsets); ++i) {
        const std::int64_t start = topic.start_offsets[static_cast<std::size_t>(i)];
        const std::int64_t end = at.offset_in(topic, i);
        if (0 < end && end < start) return true;
        has_rows = has_rows || end > 0;
        has_later_rows = has_later_rows || end > start;
    }
    return has_rows && !has_later_rows;
}

[[noreturn]] void reject_earlier_rows(const contract::Topic& topic) {
    raise(sqlstate::kFeatureNotSupported,
          "VERSION and record time cannot read \"" + topic.name +
              "\" as it was before it was truncated or rewritten",
          "Use AT (TIMESTAMP => ...) with time_travel_by = commit_time.");
}

/// Offsets and record times select no definition. Throws if the present one would hide or misread
/// the rows at `cuts`.
void check_same_rows(contract::Log& log, const TopicPtr& topic, const PointInTime& at,
                     std::span<const contract::OffsetRange> cuts) {
    const bool is_truncated = is_truncated_at(*topic, at);
    if (!is_truncated && !topic->is_keyed()) return;
    // Unlike the table's name, the reserved name of its topic survives RENAME.
    const std::string address = std::string(kReservedNamePrefix) + topic->id;
    for (TopicPtr later = topic; later->defined_ns > 0;) {
        const auto found = log.find_at(address, later->defined_ns - 1);
        // Records are not retained for longer than their definitions.
        if (!found && found.error().sqlstate == sqlstate::kSnapshotTooOld) return;
        const TopicPtr earlier = value_or_raise(found);
        if (!earlier || earlier->id != topic->id || earlier->defined_ns >= later->defined_ns)
            return;
        if (is_truncated ||
            (needs_rewrite(*later, *earlier) &&
             ends_before(log, topic, cuts, ends_of_rewrite(log, topic, later->defined_ns))))
            reject_earlier_rows(*topic);
        later = earlier;
    }
}

}  // namespace

contract::Log& log_of(duckdb::ClientContext& context) {
    if (context.transaction.IsAutoCommit()) return *SessionState::of(context)->log;
    return LogTransaction::of(context).log();
}

struct LogTransaction::State {
    /// A topic id and a partition number.
    using Partition = std::pair<std::string, std::int32_t>;

    State(const LogTransaction& transaction, duckdb::shared_ptr<SessionState> of)
        : owner(transaction),
          session(std::move(of)),
          shared_log(*session->log),
          snapshot(shared_log),
          log(session->log, contract::StagedLog::kHeldBytesMax,
              [this](std::span<const TopicPtr> topics) {
                  return restart_if_stale(snapshot.cut(topics, snapshot_kind(topics)));
              }) {}

    bool is_read_committed() const {
        return session->block != nullptr && session->block->is_read_committed();
    }

    contract::SnapshotKind snapshot_kind(std::span<const TopicPtr> topics) const {
        using enum contract::SnapshotKind;
        const auto client = owner.context.lock();
        if (client && !client->transaction.IsAutoCommit() && !owner.can_renew_snapshot())
            return kLasting;
        if (reads_latest) return kLatest;
        if (session->statement.needs_timestamp) return kLasting;
        // A statement that is only being prepared cannot be restarted, and returns no rows.
        if (!session->statement.is_running) return kLatest;
        // The shared page orders the commits of different partitions by their replication instead.
        const bool has_order = topics.size() > 1 || topics.front()->partition_count > 1;
        const bool is_serializable =
            has_order && session->block != nullptr && session->block->is_serializable();
        return is_serializable ? kLasting : kStatement;
    }

    template <class T>
    contract::Result<T> restart_if_stale(contract::Result<T> result) {
        if (!result && snapshot.is_stale() && session->statement.is_running) {
            session->statement.needs_timestamp = true;
            session->locks.mark_stale();
        }
        return result;
    }

    const LogTransaction& owner;
    const duckdb::shared_ptr<SessionState> session;
    contract::Log& shared_log;
    contract::TransactionSnapshot snapshot;
    contract::StagedLog log;
    ReadValidation checks;
    std::mutex mutex;
    /// The topics that statements will read, and that may have no snapshot yet.
    std::vector<TopicPtr> unread;
    std::atomic<bool> reads_latest = false;
    bool has_pinned = false;
    /// The results of `cut_by_commit_time`, keyed by topic id, `defined_ns` and microseconds.
    std::map<std::tuple<std::string, std::int64_t, std::int64_t>,
             std::optional<std::vector<contract::OffsetRange>>>
        past_cuts;
    /// The results of `Log::find_at`, keyed by name and microseconds.
    std::map<std::pair<std::string, std::int64_t>, TopicPtr> past_topics;
    /// The ids of the topics that had another name, or none, at a time in microseconds.
    std::set<std::pair<std::string, std::int64_t>> unnamed;
    /// Keyed by topic, timestamp and the staged log's version.
    std::map<std::tuple<TopicPtr, std::int64_t, std::uint64_t>, std::vector<std::int64_t>> first_at;
    std::set<std::shared_ptr<LogTable>> tables;
    /// Keyed by topic id and view definition.
    std::map<std::pair<std::string, std::string>, std::unique_ptr<duckdb::CatalogEntry>> views;
    /// The ranges fetched by `pin_partition`. Used by one thread at a time.
    std::map<Partition, contract::OffsetRange> lone_ranges;
    /// The write sets, keyed by topic id.
    std::map<std::string, std::pair<TopicPtr, Changes>> changes;
    SpilledInserts spilled;
    std::mutex changes_mutex;
    bool has_committed = false;
};

LogTransaction::LogTransaction(duckdb::TransactionManager& manager, duckdb::ClientContext& context)
    : Transaction(manager, context), state_([&] {
          const auto session = SessionState::of(context);
          return session && session->log ? std::make_unique<State>(*this, session) : nullptr;
      }()) {}

LogTransaction::~LogTransaction() {
    // A query that runs outside any statement has no other owner for its locks.
    if (!state_ || session().statement.is_running) return;
    if (session().block == nullptr || !session().block->is_open()) locks().release();
}

LogTransaction& LogTransaction::of(duckdb::ClientContext& context) {
    return of(context, duckdb::Catalog::GetCatalog(context, LogCatalog::kDatabase));
}

LogTransaction* LogTransaction::if_begun(duckdb::ClientContext& context) {
    if (!context.transaction.HasActiveTransaction()) return nullptr;
    auto& meta = context.ActiveTransaction();
    const auto database = meta.GetReferencedDatabase(LogCatalog::kDatabase);
    auto begun = database ? meta.TryGetTransaction(*database.get_mutable()) : nullptr;
    return begun ? &begun->Cast<LogTransaction>() : nullptr;
}

contract::Log& LogTransaction::log() const {
    return staged();
}

contract::StagedLog& LogTransaction::staged() const {
    // DuckDB's internal connections have no log. They never get here, because `find` returns no
    // topics for them.
    DLOG_ASSERT(state_ != nullptr);
    return state_->log;
}

bool LogTransaction::is_staged(const contract::Topic& topic) const {
    return contract::StagedTopic::is_new(topic);
}

ReadValidation& LogTransaction::checks() const {
    return state_->checks;
}

SessionState& LogTransaction::session() const {
    return *state_->session;
}

TopicPtr LogTransaction::find(const std::string& name) {
    return state_ ? value_or_raise(state_->log.find(name)) : nullptr;
}

TopicPtr LogTransaction::find_at(const std::string& name, const PointInTime& at) {
    TopicPtr now = find(name);
    if (!state_ || at.is_offset || travels_by_record_time(*context.lock())) return now;
    const std::int64_t time_ns = state_->snapshot.limit(commit_time_of(at));
    if (now && 0 < now->defined_ns && now->defined_ns <= time_ns && staged().committed(now) == now)
        return now;
    const std::lock_guard lock(state_->mutex);
    auto known = state_->past_topics.find({name, at.value});
    if (known == state_->past_topics.end()) {
        TopicPtr then = value_or_raise(state_->shared_log.find_at(name, time_ns));
        if (then) {
            auto past = std::make_shared<contract::Topic>(*then);
            past->version = contract::kAnyVersion;
            // Column files have the present columns.
            past->columns = contract::ColumnPolicy::kNever;
            then = std::move(past);
        }
        known = state_->past_topics.emplace(std::pair(name, at.value), std::move(then)).first;
    }
    const TopicPtr& past = known->second;
    if (!past && now) state_->unnamed.emplace(now->id, at.value);
    return !past || (now && reads_alike(*now, *past)) ? now : past;
}

void LogTransaction::forget(const std::string& name) {
    staged().forget(name);
}

void LogTransaction::will_read(const TopicPtr& topic) {
    value_or_raise(ddl::check_not_external(*topic, "read the log of"));
    if (staged().has_snapshot(*topic)) return;
    const std::lock_guard lock(state_->mutex);
    auto& unread = state_->unread;
    if (std::ranges::count(unread, topic->id, &contract::Topic::id) == 0) unread.push_back(topic);
}

void LogTransaction::will_travel(const PointInTime& at) {
    RunningStatement& statement = session().statement;
    if (!at.is_offset && statement.is_running) statement.needs_timestamp = true;
}

const std::vector<contract::OffsetRange>& LogTransaction::snapshot(const TopicPtr& topic) {
    contract::StagedLog& log = staged();
    if (!log.has_snapshot(*topic)) {
        will_read(topic);
        const std::lock_guard lock(state_->mutex);
        // Clear the list first, so that an unreadable topic does not also fail statements after
        // ROLLBACK TO SAVEPOINT.
        value_or_raise(log.take_snapshot(std::exchange(state_->unread, {})));
    } else if (session().block != nullptr && session().block->is_open() &&
               !state_->is_read_committed()) {
        value_or_raise(state_->shared_log.check_current(*topic));
    }
    return *value_or_raise(log.ranges_of(topic));
}

std::vector<contract::OffsetRange> LogTransaction::ranges_at(const TopicPtr& topic,
                                                             const PointInTime& at) {
    will_travel(at);
    std::vector<contract::OffsetRange> cuts = snapshot(topic);
    const auto client = context.lock();
    if (!at.is_offset && !is_staged(*topic) && !travels_by_record_time(*client)) {
        const std::lock_guard lock(state_->mutex);
        const bool existed =
            contract::is_past(*topic) || !state_->unnamed.contains({topic->id, at.value});
        const std::tuple key(topic->id, topic->defined_ns, at.value);
        auto past = state_->past_cuts.find(key);
        if (past == state_->past_cuts.end()) {
            value_or_raise(state_->restart_if_stale(state_->snapshot.fix()));
            auto found = cut_by_commit_time(*client, state_->shared_log, state_->snapshot, topic,
                                            at, existed);
            past = state_->past_cuts.emplace(key, std::move(found)).first;
        }
        // A table is empty before its creation. One that had rows has been renamed since. The cuts
        // of facts may include a later commit, so this takes the exact ones.
        const auto had_rows = [&] {
            const auto exact = value_or_raise(state_->snapshot.cut_at(topic, commit_time_of(at)));
            return exact && contract::sum_of_ends(*exact) > 0;
        };
        if (past->second && !existed && had_rows())
            raise(sqlstate::kUndefinedTable,
                  "table \"" + topic->name + "\" did not exist under this name at that time",
                  "Use the name that it had then.");
        if (past->second) return *past->second;
    }
    if (!at.is_offset && topic->has_row_ids())
        reject("cannot read \"" + topic->name +
                   "\" by record time: an updated row keeps its _timestamp",
               "Read it by commit time, or AT an offset.");
    std::vector<std::int64_t> ends;
    if (!at.is_offset) ends = first_at(topic, milliseconds_before(at.value) + 1);
    for (std::size_t i = 0; i < cuts.size(); ++i) {
        contract::OffsetRange& cut = cuts[i];
        // An earlier definition still shows the records that a later TRUNCATE has removed.
        if (contract::is_past(*topic) && first_at(topic, 0).at(i) < cut.first) {
            cut.first = first_at(topic, 0).at(i);
            cut.record_count.reset();
        }
        const std::int64_t end =
            at.is_offset ? at.offset_in(*topic, static_cast<std::int32_t>(i)) : ends.at(i);
        cut = cut.part(cut.first, std::max(cut.first, std::min(end, cut.end)));
        at.exclude_from(cut, static_cast<std::int32_t>(i));
        cut.has_commit_times = false;
    }
    const TopicPtr committed = staged().committed(topic);
    if (!committed || contract::is_past(*topic)) return cuts;
    if (needs_rewrite(*topic, *committed) && contract::sum_of_ends(cuts) > 0)
        reject_earlier_rows(*topic);
    check_same_rows(state_->shared_log, committed, at, cuts);
    return cuts;
}

void LogTransaction::fix_snapshot() {
    value_or_raise(state_->snapshot.fix());
}

void LogTransaction::expect_no_erasure() {
    std::vector<TopicPtr> topics = staged().kept_topics();
    for (const auto& [name, past] : state_->past_topics)
        if (past) topics.push_back(past);
    for (const TopicPtr& topic : topics) {
        if (topic->secrecy.empty()) continue;
        const TopicPtr now = value_or_raise(state_->shared_log.find(topic->address()));
        if (now && now->id == topic->id && now->secrecy == topic->secrecy) continue;
        // Time travel also reads dropped tables, which `find` does not return.
        if (!now && contract::is_past(*topic)) continue;
        raise(sqlstate::kSerializationFailure,
              "could not serialize access: the encrypted table \"" + topic->name +
                  "\" was renamed or dropped, or dlog forget has erased some of its values",
              "Run the transaction again.");
    }
}

bool LogTransaction::may_have_written(const contract::Topic& topic) {
    if (!topic.is_keyed()) return topic.view.empty() && staged().has_changes();
    const auto* const written = find_changes(topic.id);
    return spilled().has(topic) || (written != nullptr && !written->second.all().empty());
}

bool LogTransaction::has_read() const {
    return staged().has_any_snapshot() || state_->has_pinned;
}

bool LogTransaction::can_renew_snapshot() const {
    return session().statement.kind != StatementKind::kComposite && state_->is_read_committed();
}

void LogTransaction::renew_snapshot() {
    staged().drop_snapshots();
    forget_stores();
    state_->unread.clear();
    state_->snapshot.renew();
    state_->reads_latest = false;
    state_->past_cuts.clear();
    state_->past_topics.clear();
    state_->unnamed.clear();
    state_->first_at.clear();
    state_->lone_ranges.clear();
}

void LogTransaction::read_latest() {
    renew_snapshot();
    state_->reads_latest = true;
}

const std::vector<contract::OffsetRange>& LogTransaction::ranges(const TopicPtr& topic) {
    const std::vector<contract::OffsetRange>& found = snapshot(topic);
    // Once a table has a primary key, compaction removes its earlier records, which have no key.
    if (!topic->is_keyed() && !contract::is_past(*topic) && !is_staged(*topic) &&
        session().block != nullptr && session().block->is_open() && !state_->is_read_committed()) {
        const TopicPtr now = value_or_raise(state_->shared_log.find(topic->address()));
        if (now && now->id == topic->id && now->has_primary_key())
            raise(contract::outdated_definition(topic->name));
    }
    state_->checks.note_read(topic);
    return found;
}

void LogTransaction::pin_partition(const TopicPtr& topic, std::int32_t partition) {
    DLOG_ASSERT(context.lock()->transaction.IsAutoCommit() || can_renew_snapshot(), topic->name);
    State::Partition place(topic->id, partition);
    if (staged().has_snapshot(*topic) || is_staged(*topic) || state_->lone_ranges.contains(place))
        return;
    const auto range = value_or_raise(state_->shared_log.range_of(topic, partition));
    state_->lone_ranges.emplace(std::move(place), range);
    state_->has_pinned = true;
}

contract::OffsetRange LogTransaction::range_of(const TopicPtr& topic, std::int32_t partition) {
    const auto lone = state_->lone_ranges.find({topic->id, partition});
    if (lone != state_->lone_ranges.end()) return lone->second;
    return snapshot(topic).at(static_cast<std::size_t>(partition));
}

std::vector<std::int64_t> LogTransaction::first_at(const TopicPtr& topic,
                                                   std::int64_t timestamp_ms) {
    const std::lock_guard lock(state_->mutex);
    auto& found = state_->first_at[{topic, timestamp_ms, state_->log.version()}];
    if (found.empty()) found = value_or_raise(state_->log.first_at(topic, timestamp_ms));
    return found;
}

LogTable& LogTransaction::keep(std::shared_ptr<LogTable> table) {
    const std::lock_guard lock(state_->mutex);
    return **state_->tables.insert(std::move(table)).first;
}

duckdb::CatalogEntry* LogTransaction::view(
    const contract::Topic& topic,
    const std::function<std::unique_ptr<duckdb::CatalogEntry>()>& make) {
    // The view may read no table, and may have been dropped.
    value_or_raise(state_->shared_log.check_current(topic));
    const std::lock_guard lock(state_->mutex);
    const auto [known, is_new] = state_->views.try_emplace({topic.id, topic.view});
    if (is_new) known->second = make();
    return known->second.get();
}

std::pair<TopicPtr, Changes>* LogTransaction::find_changes(const std::string& topic_id) {
    const auto found = state_->changes.find(topic_id);
    return found == state_->changes.end() ? nullptr : &found->second;
}

Changes& LogTransaction::changes(const TopicPtr& topic) {
    // `nextval` can call this from any thread of a statement.
    const std::lock_guard lock(state_->changes_mutex);
    auto& [known, changes] = state_->changes[topic->id];
    if (!known || !contract::is_past(*topic)) known = topic;
    spilled().restore(*topic, [&](contract::Step step, std::string key, std::string value) {
        if (changes.find(key) != nullptr) reject_duplicate_key(*topic, key);
        changes.set_step(step);
        changes.add({{.key = std::move(key), .value = std::move(value)}});
    });
    changes.set_step(state_->log.step());
    return changes;
}

SpilledInserts& LogTransaction::spilled() const {
    return state_->spilled;
}

void LogTransaction::change_rows(const TopicPtr& topic, std::vector<RowChange> rows,
                                 bool is_insert) {
    Changes& all = changes(topic);
    // No other transaction can write a misplaced record's key in that partition.
    for (const RowChange& row : rows)
        if (!row.misplaced && all.find(row.key) == nullptr)
            locks().request_row(topic, {locking::kNoKeyExclusive}, row.key,
                                {row.expected, is_insert});
    all.add(std::move(rows));
}

void LogTransaction::give_row_ids(const TopicPtr& topic, bool is_optional) {
    auto appended = staged().give_row_ids(topic, is_optional);
    if (!appended && appended.error().sqlstate == sqlstate::kInvalidParameterValue)
        reject("cannot change rows of \"" + topic->name + "\": " + appended.error().message,
               "Add a PRIMARY KEY, or copy the rows with CREATE TABLE ... AS.");
    const TopicPtr keyed = find(topic->name);
    std::vector<RowChange> rows;
    for (contract::NewRecord& record : value_or_raise(std::move(appended))) {
        if (record.key || !record.headers.empty())
            reject("cannot change rows of \"" + topic->name +
                       "\" in a transaction that has inserted a _key or _headers",
                   "COMMIT first.");
        rows.push_back({.key = new_row_id(*keyed, record.partition),
                        .value = std::move(record.value).value_or("{}"),
                        .timestamp_ms = record.timestamp_ms});
    }
    if (!rows.empty()) change_rows(keyed, std::move(rows), true);
}

void LogTransaction::write(std::vector<contract::NewRecord> records) {
    value_or_raise(staged().add(std::move(records), !context.lock()->transaction.IsAutoCommit()));
    staged().show_added();
}

std::uint64_t LogTransaction::set_savepoint() {
    return staged().set_savepoint();
}

void LogTransaction::roll_back_to(std::uint64_t step) {
    value_or_raise(staged().roll_back_to(step));
    for (auto& [id, changed] : state_->changes) changed.second.roll_back_to(step);
    state_->spilled.roll_back_to(step);
    state_->checks.roll_back_to(step);
    state_->unread.clear();
}

void LogTransaction::release_savepoints() {
    staged().release_savepoints();
    const std::lock_guard lock(state_->changes_mutex);
    for (auto& [id, changed] : state_->changes) changed.second.set_step(0);
    state_->spilled.release_savepoints();
}

void LogTransaction::commit() {
    if (!state_ || std::exchange(state_->has_committed, true)) return;
    const auto client = context.lock();
    locks().acquire(*this);
    const auto has_rows = [](const auto& changed) { return !changed.second.second.all().empty(); };
    const bool has_changes = state_->log.has_changes() || !spilled().is_empty() ||
                             std::ranges::any_of(state_->changes, has_rows);
    const TransactionControl* const block = SessionState::of(*client)->block;
    const bool is_in_block = block != nullptr && block->is_open();
    if (has_changes) {
        write_changes(*client);
    } else if (is_in_block) {
        locks().confirm(false);
        state_->checks.check_reader(state_->log, state_->shared_log);
    }
    try {
        discard_stores();
        if (has_changes) update_stores(*SessionState::of(*client)->views);
        if (session().on_written)
            for (const auto& [id, count] : staged().sent_counts()) session().on_written(id, count);
    } catch (const std::bad_alloc&) {
        // Ignore the allocation failure: the commit has succeeded, and the row stores will read its
        // records from the log.
        return;
    }
}

void LogTransaction::write_changes(duckdb::ClientContext& client) {
    const TransactionControl* const block = SessionState::of(client)->block;
    ReadValidation& checks = state_->checks;
    const auto written_over = [&](const contract::Topic& topic,
                                  const std::string& key) -> std::optional<std::int64_t> {
        // A large load stays spilled. It replaces no row, and a key that was read is validated.
        const auto* const own = spilled().prefers_scan(topic) ? nullptr : find_changes(topic.id);
        const RowChange* const change = own == nullptr ? nullptr : changes(own->first).find(key);
        if (change == nullptr || (!change->value && change->expected == contract::kNoRecord))
            return std::nullopt;
        return change->expected;
    };
    locks().confirm(checks.has_shared_locks() || (block != nullptr && block->is_open() &&
                                                  checks.has_locked_reads(written_over)));
    // Without enforced locks, only a rewrite makes a concurrent writer fail.
    if (!locks().are_enforced()) checks.upgrade_shared_locks();
    checks.check_shared_rows(state_->log, state_->shared_log);
    auto locked = checks.rewrite_locked_rows(state_->log, written_over);
    auto next = state_->changes.begin();
    const auto more = [&] {
        for (; next != state_->changes.end(); ++next) {
            auto& [topic, changes] = next->second;
            auto records = changes.take(topic);
            if (topic->model == "facts") name_author(records, client);
            if (!records.empty()) return records;
        }
        if (locked.empty()) return spilled().take();
        auto records = std::move(locked.back());
        locked.pop_back();
        return records;
    };
    const bool is_serializable = block != nullptr && checks.has_reads() && block->is_serializable();
    value_or_raise(state_->log.commit(
        {.more = std::ref(more),
         .unchanged = is_serializable ? checks.read_topics(written_over) : std::vector<TopicPtr>(),
         .unchanged_since = checks.locked_tables(),
         .was_read = [&](const contract::Topic& topic) { return checks.was_read(topic); }}));
    DLOG_ASSERT(next == state_->changes.end() && locked.empty(), locked.size());
}

void LogTransaction::roll_back() {
    if (!state_) return;
    state_->log.roll_back();
    discard_stores();
}

duckdb::Transaction& LogTransactionManager::StartTransaction(duckdb::ClientContext& context) {
    auto transaction = make_transaction(context);
    auto& started = *transaction;
    std::lock_guard lock(mutex_);
    open_.emplace(&started, std::move(transaction));
    return started;
}

duckdb::ErrorData LogTransactionManager::CommitTransaction(duckdb::ClientContext& context,
                                                           duckdb::Transaction& transaction) {
    const auto own = take(transaction);
    try {
        own->commit();
    } catch (const std::exception& error) {
        own->roll_back();
        const duckdb::ErrorData reason(error);
        // DuckDB passes on only the message text, so keep the full error.
        if (const auto session = SessionState::of(context)) session->commit_error = reason;
        return reason;
    }
    return {};
}

void LogTransactionManager::RollbackTransaction(duckdb::Transaction& transaction) {
    take(transaction)->roll_back();
}

std::unique_ptr<LogTransaction> LogTransactionManager::take(duckdb::Transaction& transaction) {
    std::lock_guard lock(mutex_);
    auto found = open_.extract(&transaction);
    // DuckDB ends each transaction once.
    DLOG_ASSERT(!found.empty());
    return std::move(found.mapped());
}

}  // namespace dlog::duck
