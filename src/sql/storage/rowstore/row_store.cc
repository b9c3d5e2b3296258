#include "rowstore/row_store.h"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <utility>

#include "base/assert.h"
#include "base/quotes.h"
#include "duck/context_link.h"
#include "duck/errors.h"
#include "duck/freed_memory.h"
#include "rowstore/overlays.h"
#include "rowstore/store_indexes.h"
#include "rowstore/store_merge.h"
#include "rowstore/store_ranks.h"
#include "rowstore/tail.h"
#include "rowstore/tail_rows.h"
#include "tables/keyed_rows.h"
#include "tables/scan_plan.h"

namespace dlog::duck {
namespace {

using duckdb::KeywordHelper;

/// A merge scans all keys of `base`, so `tail` may first grow to 1/kBasePart of its rows.
constexpr std::int64_t kBasePart = 20;
/// If a background thread does the merges, a statement merges only when `tail` reaches this many
/// times the normal threshold.
constexpr std::int64_t kStatementPatience = 3;
/// While replaying a long offset range, merge only when `tail` is full.
constexpr std::int64_t kEndlessPatience = 1 << 20;
/// Records are added to `tail` in slices of this size: one compressed batch can hold gigabytes.
constexpr std::size_t kAddedBytes = std::size_t{256} << 10;
/// Tails smaller than this are not merged, even if all tails together exceed the memory limit.
constexpr std::size_t kMergedBytesMin = std::size_t{64} << 10;
/// The maximum number of local commits whose records may be queued for `tail`.
constexpr std::size_t kWaitingRunsMax = 256;
constexpr std::size_t kWaitingBytesMax = std::size_t{16} << 10;  ///< per run
/// A copy is requested only if it saves replaying this many times `tail_max` records.
constexpr std::int64_t kCopyFactor = 3;
/// Extra history to keep, because a running statement may need a version that has just expired.
constexpr std::int64_t kSpareMs = 600'000;

std::string column_definitions(const RowShape& shape) {
    const bool has_key = std::ranges::any_of(shape.fields, &contract::Field::is_key);
    std::string definitions;
    for (std::size_t i = 0; i < shape.fields.size(); ++i) {
        definitions += "c" + std::to_string(i) + " " + shape.types[i].ToString();
        // Graph element ids are random, so compression saves little. To read one compressed value,
        // DuckDB decompresses up to 2,048.
        const bool is_id = shape.is_graph && shape.types[i] == duckdb::LogicalType::BIGINT;
        // DuckDB takes 200 microseconds to decompress one 128-bit number. A materialized view,
        // which has no key columns, is read row by row at each refresh.
        const bool is_wide = shape.types[i].InternalType() == duckdb::PhysicalType::INT128;
        const bool is_refreshed = !has_key && !shape.types[i].IsNested();
        definitions +=
            is_id || is_wide || is_refreshed ? " USING COMPRESSION uncompressed, " : ", ";
    }
    // Keys are unique, and DuckDB's compression analysis of them would cost an eighth of a merge.
    const std::string packing = has_key ? "" : " USING COMPRESSION uncompressed";
    return definitions + "key VARCHAR USING COMPRESSION uncompressed, rest JSON" + packing +
           ", error VARCHAR, moment TIMESTAMPTZ" + packing + ", pos BIGINT" + packing +
           ", part INTEGER";
}

/// Returns an offset slightly before the earliest one that time travel may still request.
std::int64_t history_start(const RowStore::Reader& reader, const StoreState& view) {
    const auto starts = history_starts(reader.shared_log, reader.topic,
                                       now_ms() - reader.topic->history_ms - kSpareMs);
    // If the log cannot tell, a later merge drops the expired history.
    return starts ? starts->at(static_cast<std::size_t>(view.partition)) : 0;
}

bool still_has(const RowStore::Reader& reader, const StoreState& view) {
    return value_or_raise(
        reader.log.still_has(reader.topic, view.partition, {.end = view.end, .epoch = view.epoch}));
}

}  // namespace

RowStore::RowStore(duckdb::DatabaseInstance& database, const KeyedTable& table,
                   StoreOptions options)
    : database_(database),
      options_(std::move(options)),
      topic_id_(table.topic()->id),
      database_name_(kStorePrefix + topic_id_ + "-" + options_.version + options_.number),
      overlays_(std::make_shared<Overlays>(options_.partition, options_.tails)),
      has_file_(!options_.file.empty()),
      state_{.database = database_name_,
             .partition = options_.partition,
             .column_count = table.sources().size(),
             .shape = std::make_shared<RowShape>(table, options_.partition),
             .overlays = overlays_},
      watch_(options_.partition) {
    const CompactionStrategy& strategy = table.topic()->strategy;
    if (strategy.is_ranked()) ranks_ = std::make_shared<StoreRanks>(strategy);
}

RowStore::~RowStore() {
    count_tail_bytes(0);
    release_file(options_.file);
}

bool RowStore::read(const Reader& reader, const contract::OffsetRange& range,
                    const Snapshot& look) {
    overlays_->expire(looked_end_);
    return advance(reader, range.stable(), range.stable_end(),
                   followed_end_ < 0 ? 1 : kStatementPatience, look);
}

bool RowStore::has_large_lag(const contract::OffsetRange& range) const {
    return range.stable_end() - std::max(range.first, looked_end_.load()) > options_.tail_max;
}

bool RowStore::follow(const Reader& reader, const contract::OffsetRange& cut) {
    const contract::OffsetRange range = cut.stable();
    const bool has_grown = followed_end_.exchange(range.end) != range.end;
    contract::ReadMark mark;
    const auto note = [&](const StoreState& view) {
        mark = {.end = view.end, .epoch = view.epoch};
    };
    while (advance(reader, range, 0, kEndlessPatience, note) && mark.end < range.end &&
           extend_unlocked(reader, range, mark)) {
    }
    advance(reader, range, 0, 1, note);
    overlays_->expire(mark.end);
    return has_grown;
}

bool RowStore::advance(const Reader& reader, const contract::OffsetRange& range, std::int64_t until,
                       std::int64_t patience, const Snapshot& look) {
    DLOG_ASSERT(range.excluded.empty() && until <= range.end, until, range.end);
    Lock merging(merge_mutex_, std::defer_lock);
    // The initial replay holds this lock across all its merges. Otherwise another thread could
    // discard the row store between two of them, or mistake it for a stale one.
    if (!is_ready_) reader.wait_for(merging);
    const auto began_at = std::chrono::steady_clock::now();
    bool has_merged = false;
    for (bool is_first = true;; is_first = false) {
        Lock lock(mutex_, std::defer_lock);
        reader.wait_for(lock);
        if (is_broken_) return false;
        try {
            if ((is_first || may_have_lost(range)) && !prepare(reader, range)) return false;
            extend_tail(reader, range, until);
            check_gaps(reader, range.compacted_end);
        } catch (...) {
            check();
            throw;
        }
        const bool wants_merge = !has_merged && is_merge_due(patience);
        if (state_.end >= until && !(wants_merge && (merging || merging.try_lock()))) {
            if (state_.end == range.end) read_at_ = began_at;
            is_ready_ = true;
            looked_end_ = state_.end;
            DLOG_ASSERT(state_.tail == tail_ && state_.tail_count <= tail_->size());
            look(state_);
            return true;
        }
        lock.unlock();
        // After waiting for another thread's merge, check again whether a merge is needed.
        has_merged = merging.owns_lock();
        has_merged ? merge(reader) : reader.wait_for(merging);
    }
}

bool RowStore::prepare(const Reader& reader, const contract::OffsetRange& range) {
    const bool has_lost = is_open_ && may_have_lost(range) && !still_has(reader, state_);
    if (!is_open_) open(reader, range);
    // An open transaction can keep `end` from advancing long after a leader change.
    if (!has_lost && state_.end <= range.end) state_.epoch = std::max(state_.epoch, range.epoch);
    take_written();
    if (!has_lost && !may_miss_deletions(reader, range)) return true;
    distrust();
    return false;
}

bool RowStore::may_have_lost(const contract::OffsetRange& range) const {
    const bool is_told = range.epoch == contract::kNoEpoch || range.epoch == state_.epoch;
    return !is_told || range.end < state_.first;
}

bool RowStore::may_miss_deletions(const Reader& reader, const contract::OffsetRange& range) const {
    const contract::Topic& topic = *reader.topic;
    if (!topic.deletions_ms || state_.end == 0 || range.end <= state_.end || range.is_dense())
        return false;
    using std::chrono::milliseconds;
    if (read_at_ && duration_cast<milliseconds>(std::chrono::steady_clock::now() - *read_at_) <
                        milliseconds(*topic.deletions_ms))
        return false;
    return may_lack_tombstones(reader, options_.partition, state_.end);
}

void RowStore::open(const Reader& reader, const contract::OffsetRange& range) {
    duckdb::Connection connection(database_);
    if (!attach(connection, reader)) restart_empty(connection, reader);
    take_copy(connection, reader, range);
    // A file's history counts only as far as the log still has it, because no file can say that its
    // history starts after its end.
    if (state_.merged > 0) unchecked_gap_ = state_.first;
    StoreState next = state_;
    auto tail = begin_tail(next, 0);
    set_state(std::move(next), std::move(tail));
    is_open_ = true;
}

bool RowStore::attach(duckdb::Connection& connection, const Reader& reader) {
    bool is_readable = true;
    try {
        read_file(connection);
    } catch (const std::exception&) {
        if (!has_file_) throw;
        is_readable = false;
    }
    if (is_readable && still_has(reader, state_)) return true;
    (void)connection.Query("ROLLBACK");
    (void)connection.Query("DETACH DATABASE IF EXISTS " + sql_identifier(state_.database));
    remove_file(options_.file);
    return false;
}

void RowStore::restart_empty(duckdb::Connection& connection, const Reader& reader) {
    if (attach(connection, reader)) return;
    has_file_ = false;
    read_file(connection);
}

void RowStore::read_file(duckdb::Connection& connection) {
    const std::string name = sql_identifier(state_.database);
    const std::string path = has_file_ ? options_.file : ":memory:";
    const std::string described = topic_id_ + "-" + options_.version;
    run(connection, "ATTACH IF NOT EXISTS " + KeywordHelper::WriteQuoted(path, '\'') + " AS " +
                        name + kAttached);
    const std::string columns = column_definitions(*state_.shape);
    const std::string make = "CREATE TABLE IF NOT EXISTS " + name + ".main.";
    run(connection, "BEGIN");
    run(connection, make + "base(" + columns + ")");
    run(connection, make + "hist(" + columns + ", ended BIGINT)");
    run(connection, make + "merged AS SELECT 0::BIGINT AS pos, 0::BIGINT AS kept, " +
                        std::to_string(contract::kNoEpoch) + "::INTEGER AS epoch");
    run(connection,
        make + "about AS SELECT " + KeywordHelper::WriteQuoted(described, '\'') + " AS version");
    run(connection, "COMMIT");
    const auto found = run(connection, "SELECT pos, kept, (SELECT count(*) FROM " + name +
                                           ".main.base), version, epoch FROM " + name +
                                           ".main.merged, " + name + ".main.about");
    if (found->GetValue(3, 0).ToString() != described)
        throw duckdb::IOException("the row store file belongs to another table");
    if (found->GetValue<std::int64_t>(1, 0) > found->GetValue<std::int64_t>(0, 0))
        throw duckdb::IOException("the row store file has an invalid offset range");
    state_.merged = state_.end = found->GetValue<std::int64_t>(0, 0);
    state_.first = found->GetValue<std::int64_t>(1, 0);
    state_.base_count = found->GetValue<std::int64_t>(2, 0);
    state_.epoch = found->GetValue<std::int32_t>(4, 0);
    if (ranks_) ranks_->load(connection, state_);
}

void RowStore::take_copy(duckdb::Connection& connection, const Reader& reader,
                         const contract::OffsetRange& range) {
    const std::int64_t least =
        std::max(state_.merged, range.first) + kCopyFactor * options_.tail_max;
    if (!has_file_ || !options_.takes_copies || range.end < least) return;
    const auto copy = reader.log.find_copy(reader.topic, options_.version, least);
    if (!copy) return;
    const TempStoreFile spare(options_.file);
    if (!write_copy(reader.context, *copy, spare.path())) return;
    run(connection, "DETACH " + sql_identifier(state_.database));
    remove_file(options_.file);
    std::error_code failed;
    std::filesystem::rename(spare.path(), options_.file, failed);
    if (!attach(connection, reader)) restart_empty(connection, reader);
}

std::unique_ptr<contract::TableCopy> RowStore::copy(const std::atomic<bool>& is_unwanted) const {
    return copy_store(database_, database_name_, options_.file, is_unwanted);
}

void RowStore::extend_tail(const Reader& reader, const contract::OffsetRange& range,
                           std::int64_t until) {
    if (until <= state_.end || is_tail_full()) return;
    state_.epoch = range.epoch;
    const std::int64_t first = std::clamp(range.first, state_.end, until);
    const auto cursor = reader.read(options_.partition, {.first = first, .end = until});
    while (const contract::RecordsPtr records = value_or_raise(cursor->next())) {
        reader.stop_if_unwanted();
        if (!add_to_tail(records->all()) || is_tail_full()) return;
    }
    skip_to(until);
    take_written();
}

bool RowStore::extend_unlocked(const Reader& reader, const contract::OffsetRange& range,
                               contract::ReadMark mark) {
    const std::int64_t first = std::clamp(range.first, mark.end, range.end);
    const auto cursor = reader.read(options_.partition, {.first = first, .end = range.end});
    for (;;) {
        const contract::RecordsPtr records = value_or_raise(cursor->next());
        reader.stop_if_unwanted();
        Lock lock(mutex_, std::defer_lock);
        reader.wait_for(lock);
        // A statement has advanced the row store meanwhile, possibly with another leader's records.
        if (is_broken_ || state_.end != mark.end || state_.epoch != mark.epoch || is_tail_full())
            return false;
        state_.epoch = range.epoch;
        if (!records) {
            skip_to(range.end);
            return false;
        }
        if (!add_to_tail(records->all()) || is_tail_full()) return true;
        mark = {.end = state_.end, .epoch = state_.epoch};
    }
}

void RowStore::skip_to(std::int64_t end) {
    DLOG_ASSERT(state_.end <= end, state_.end, end);
    if (!unchecked_gap_ && state_.end < end) unchecked_gap_ = state_.end;
    state_.end = end;
}

void RowStore::check_gaps(const Reader& reader, std::int64_t known_end) {
    if (!unchecked_gap_) return;
    const std::int64_t end = std::max(known_end, watch_.compacted_end(reader, *unchecked_gap_));
    if (end > *unchecked_gap_) state_.first = std::max(state_.first, end);
    unchecked_gap_.reset();
}

bool RowStore::add_to_tail(std::span<const contract::Record> records) {
    while (!records.empty() && !is_tail_full()) {
        std::size_t count = 0;
        for (std::size_t bytes = 0; count < records.size() && bytes < kAddedBytes; ++count)
            bytes += records[count].key.size() + records[count].value.size() + sizeof(records[0]);
        if (!ranks_) {
            // If this throws, the next call skips the records that `tail` already has.
            tail_->add(records.first(count));
        } else {
            try {
                ranks_->take(records.first(count), *tail_);
            } catch (...) {
                // `ranks_` may now reflect records that `tail` lacks.
                is_broken_ = true;
                throw;
            }
        }
        state_.tail_count = tail_->size();
        for (const contract::Record& record : records.first(count)) {
            skip_to(record.offset);
            ++state_.end;
        }
        count_tail_bytes(tail_->bytes());
        records = records.subspan(count);
    }
    return records.empty();
}

void RowStore::add_written(WrittenRun run) {
    if (run.records.empty() || run.records.size() != run.place.timestamps_ms.size()) return;
    std::size_t bytes = 0;
    for (const RowChange& change : run.records)
        bytes += sizeof(change) + change.key.size() + (change.value ? change.value->size() : 0);
    // A commit whose records would fill `tail` is not queued. They are read from the log in pieces,
    // with merges in between.
    if (bytes > options_.tails->bytes_max / 2) return;
    const Lock lock(mutex_, std::try_to_lock);
    if (!is_ready()) return;
    if (lock) take_written();
    const bool is_next = lock && run.place.first == state_.end && !is_tail_full();
    if (!is_next && bytes > kWaitingBytesMax) return;
    {
        const std::lock_guard written_lock(written_mutex_);
        if (!is_next && written_.size() >= kWaitingRunsMax) return;
        if (const auto marker = run.place.marker) {
            const contract::Appended place{.first = *marker, .epoch = run.place.epoch};
            written_.try_emplace(*marker, WrittenRun{.place = place, .records = {}});
        }
        const std::int64_t first = run.place.first;
        written_.insert_or_assign(first, std::move(run));
    }
    if (lock) take_written();
}

void RowStore::take_written() {
    while (!is_tail_full()) {
        std::unique_lock lock(written_mutex_);
        if (written_.empty() || written_.begin()->first > state_.end) return;
        const WrittenRun run = std::move(written_.extract(written_.begin()).mapped());
        lock.unlock();
        // The commit's records are known to continue the row store's only if they have the same
        // leader epoch.
        if (run.place.first < state_.end || run.place.epoch != state_.epoch) continue;
        if (run.records.empty()) ++state_.end;
        std::vector<contract::Record> records;
        for (const RowChange& change : run.records) {
            records.push_back({.offset = run.place.first + std::ssize(records),
                               .timestamp_ms = run.place.timestamps_ms[records.size()],
                               .key = change.key});
            if (change.value) records.back().value = *change.value;
        }
        add_to_tail(records);
    }
}

void RowStore::count_tail_bytes(std::size_t bytes) {
    DLOG_ASSERT(counted_bytes_ <= options_.tails->bytes, counted_bytes_);
    options_.tails->bytes += bytes - std::exchange(counted_bytes_, bytes);
}

bool RowStore::is_memory_spent() const {
    return options_.tails->bytes >= 2 * options_.tails->bytes_max;
}

bool RowStore::is_tail_full() const {
    if (counted_bytes_ >= kMergedBytesMin && is_memory_spent()) return true;
    return counted_bytes_ >= std::max(options_.tails->bytes_max / 2, merge_bytes_min_);
}

bool RowStore::is_merge_due(std::int64_t patience) const {
    if (is_tail_full()) return true;
    if (counted_bytes_ < merge_bytes_min_) return false;
    const bool lacks_memory = options_.tails->bytes > options_.tails->bytes_max;
    if (lacks_memory && counted_bytes_ >= kMergedBytesMin) return true;
    return state_.tail_count / patience >=
           std::max(options_.tail_max, state_.base_count / kBasePart);
}

void RowStore::merge(const Reader& reader) {
    Lock lock(mutex_, std::defer_lock);
    reader.wait_for(lock);
    DLOG_ASSERT(is_open_, database_name_);
    check_gaps(reader, 0);
    const StoreState view = state_;
    const bool is_bulk = is_tail_full();
    lock.unlock();
    // During a long replay, the allocators would keep the freed tails and blocks of each thread.
    if (is_bulk) release_free_memory();
    try {
        merge_up_to(reader, view);
    } catch (const std::exception&) {
        lock.lock();
        check();
        if (is_broken_ || reader.is_unwanted || (is_tail_full() && is_memory_spent())) throw;
        merge_bytes_min_ = 2 * counted_bytes_;
    }
}

void RowStore::merge_up_to(const Reader& reader, const StoreState& view) {
    const std::int64_t first =
        std::min(std::max(view.first, history_start(reader, view)), view.end);
    duckdb::Connection connection(database_);
    run(connection, "BEGIN");
    // This must come first: it tells DuckDB that the transaction writes to this file.
    run(connection, "UPDATE " + view.path_of("merged") + " SET pos = " + std::to_string(view.end) +
                        ", kept = " + std::to_string(first) +
                        ", epoch = " + std::to_string(view.epoch));
    run(connection,
        "DELETE FROM " + view.path_of("hist") + " WHERE ended < " + std::to_string(first));
    std::int64_t base_count = 0;
    connection.context->RunFunctionInTransaction([&] {
        const ContextLink link(reader.context, *connection.context);
        base_count =
            write_merge(*connection.context, view, first, [&] { reader.stop_if_unwanted(); });
    });
    if (ranks_) StoreRanks::write(connection, view);

    const Lock lock(mutex_);
    DLOG_ASSERT(tail_ == view.tail && state_.merged == view.merged, state_.merged, view.merged);
    StoreState next = state_;
    next.merged = view.end;
    next.first = std::max(next.first, first);
    next.base_count = base_count;
    auto tail = begin_tail(next, view.tail_count);
    run(connection, "COMMIT");
    set_state(std::move(next), std::move(tail));
}

std::shared_ptr<Tail> RowStore::begin_tail(StoreState& next, std::int64_t first) const {
    auto tail = std::make_shared<Tail>();
    for (std::int64_t place = first; place < state_.tail_count; ++place) {
        const Tail::Version version = tail_->at(place);
        tail->append(version.record, version.rank);
    }
    next.tail = tail;
    next.tail_count = tail->size();
    next.tail_rows = std::make_shared<TailRows>(database_, next.shape, tail);
    next.indexes = std::make_shared<StoreIndexes>(database_);
    return tail;
}

void RowStore::set_state(StoreState next, std::shared_ptr<Tail> tail) {
    state_ = std::move(next);
    tail_ = std::move(tail);
    count_tail_bytes(tail_->bytes());
    merge_bytes_min_ = 0;
    saved_ = has_file_ && !is_broken_ ? state_.merged : 0;
}

void RowStore::check() {
    if (!is_open_ || is_broken_) return;
    duckdb::Connection connection(database_);
    if (connection.Query("SELECT count(*) FROM " + state_.path_of("merged"))->HasError())
        is_broken_ = true;
}

void RowStore::distrust() {
    is_broken_ = true;
    saved_ = 0;
    remove_file(options_.file);
}

void RowStore::discard() {
    const std::lock_guard merging(merge_mutex_);
    const std::lock_guard lock(mutex_);
    duckdb::Connection connection(database_);
    (void)connection.Query("DETACH DATABASE IF EXISTS " + sql_identifier(database_name_));
    distrust();
    is_open_ = false;
    state_ = {};
    tail_ = nullptr;
    ranks_ = nullptr;
    count_tail_bytes(0);
}

}  // namespace dlog::duck
