#include "search/searchstore/segment_store.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/sqlstate.h"
#include "columnstore/block_files.h"
#include "contract/staged_log.h"
#include "duck/context_link.h"
#include "duck/errors.h"
#include "iceberg/columnar/segment_jobs.h"
#include "search/searchstore/segment_builder.h"
#include "tables/scan_plan.h"

namespace dlog::duck {
namespace {

using columnar::OffsetSpan;

/// This many new offsets get a segment at once, and fewer after `kSmallSegmentDelay`.
constexpr std::int64_t kNewSegmentOffsets = 1024;
constexpr std::chrono::seconds kSmallSegmentDelay(10);
constexpr RetryPolicy kSegmentRetry{seconds(1), seconds(300)};
constexpr std::chrono::seconds kUnknownIndexGrace(5);
/// A keyed table that changes slowly has its current rows counted this often.
constexpr std::chrono::minutes kRowCountInterval(10);
/// A segment of this age is rebuilt if any of its rows has been superseded or deleted.
constexpr std::int64_t kStaleSegmentAgeMs = 24 * 3600 * 1000;
/// A segment of this age is rebuilt if the log has deleted any of its records.
constexpr std::int64_t kTrimmedSegmentAgeMs = 3600 * 1000;
constexpr std::chrono::milliseconds kBuildLockPoll(50);
constexpr std::size_t kTablesWithNewIndexesMax = 256;
/// The index of a transaction that commits later than this is built when it is first used.
constexpr std::chrono::minutes kNewIndexWait(10);

/// Thrown to abandon a job in favour of CREATE INDEX.
struct JobPreempted {};

/// A job's query may load or sort a whole partition before it returns a row and `tick` is called.
struct JobSession {
    JobSession(const SegmentStore::OpenSession& connect, const SegmentStore::Target& target)
        : session(connect(target.log)) {
        if (target.statement != nullptr) link.emplace(*target.statement, session->context());
    }

    const std::unique_ptr<DuckSession> session;
    std::optional<ContextLink> link;
};

std::vector<columnar::KnownSegment> known_segments(const std::vector<SegmentPtr>& segments) {
    std::vector<columnar::KnownSegment> known;
    for (const SegmentPtr& segment : segments) {
        const SegmentTrailer& built = segment->trailer();
        const std::int64_t rows = segment->current_rows;
        const std::int64_t age_ms = now_ms() - built.built_ms;
        const bool is_old = age_ms > kStaleSegmentAgeMs;
        known.push_back({.offsets = segment->offsets(),
                         .row_count = rows,
                         .build_bytes = built.build_bytes,
                         .is_stale = (is_old ? rows : 2 * rows) < built.row_count,
                         .is_recent = age_ms >= 0 && age_ms < kTrimmedSegmentAgeMs});
    }
    return known;
}

void insert_segment(std::vector<SegmentPtr>& segments, SegmentPtr added) {
    std::erase_if(segments,
                  [&](const SegmentPtr& old) { return old->offsets().overlaps(added->offsets()); });
    const auto first_of = [](const SegmentPtr& segment) { return segment->offsets().first; };
    const auto place = std::ranges::upper_bound(segments, first_of(added), {}, first_of);
    segments.insert(place, std::move(added));
}

SegmentParts cover_cut(const SegmentStore::Target& target, const std::vector<SegmentPtr>& segments,
                       const contract::OffsetRange& cut, OffsetSpan usable) {
    SegmentParts parts;
    contract::OffsetRange whole = cut;
    whole.first = 0;
    for (const SegmentPtr& segment : segments) {
        const OffsetSpan covered = segment->offsets().within(usable);
        if (covered.is_empty()) continue;
        if (target.index.topic->is_keyed() && !whole.includes(segment->trailer().cut)) continue;
        parts.push_back({segment, covered});
    }
    return parts;
}

/// Maintains a partition's in-memory segments on behalf of a statement.
void build_for_statement(duckdb::ClientContext& context, SegmentStore& store,
                         const SearchIndex& index, std::int32_t partition) {
    contract::Log& log = *SessionState::of(context)->log;
    const auto tick = [&] {
        if (context.IsInterrupted()) throw duckdb::InterruptException();
    };
    try {
        const SegmentStore::Target latest{
            log, index, partition, value_or_raise(log.range_of(index.topic, partition)), &context};
        while (store.work(latest, tick)) tick();
    } catch (const std::exception&) {
        // The statement scans what is left, and reports any error that is not the build's own.
        tick();
    }
}

}  // namespace

SegmentStore::SegmentStore(std::shared_ptr<ColumnStore> files, std::size_t memory_bytes,
                           OpenSession connect)
    : files_(std::move(files)),
      budget_bytes_(std::clamp<std::int64_t>(static_cast<std::int64_t>(memory_bytes / 4), 8 << 20,
                                             std::int64_t{1} << 30)),
      connect_(std::move(connect)) {
    for (const std::string& id : files_->index_series_ids())
        if (!is_sample_block_series(id)) series_.try_emplace(id);
}

std::string SegmentStore::id_of(const SearchIndex& index) {
    return columnar::FileName{.topic_id = index.topic->id, .offsets = {}, .series = index.series}
        .series_id();
}

void SegmentStore::note_use(const SearchIndex& index) {
    const std::lock_guard lock(mutex_);
    series_[id_of(index)].used_at = Clock::now();
}

void SegmentStore::note_new_index(const std::string& table) {
    const std::lock_guard lock(mutex_);
    if (tables_with_new_indexes_.size() < kTablesWithNewIndexesMax ||
        tables_with_new_indexes_.contains(table))
        tables_with_new_indexes_[table] = Clock::now();
}

std::vector<std::string> SegmentStore::tables_with_new_indexes() {
    const std::lock_guard lock(mutex_);
    std::vector<std::string> tables;
    for (const auto& [table, noted] : tables_with_new_indexes_) tables.push_back(table);
    std::erase_if(tables_with_new_indexes_,
                  [oldest = Clock::now() - kNewIndexWait](const auto& entry) {
                      return entry.second < oldest;
                  });
    return tables;
}

std::vector<std::string> SegmentStore::ids() {
    const std::lock_guard lock(mutex_);
    std::vector<std::string> ids;
    for (const auto& [id, series] : series_) ids.push_back(id);
    return ids;
}

void SegmentStore::discard(const std::string& id) {
    const std::lock_guard lock(mutex_);
    const auto found = series_.find(id);
    if (found == series_.end() || found->second.used_at > Clock::now() - kUnknownIndexGrace) return;
    files_->remove_topic(id);
    series_.erase(found);
}

SegmentStore::Partition& SegmentStore::partition_of(const Target& target) {
    return series_[id_of(target.index)].partitions[target.partition];
}

void SegmentStore::open_files(const Target& target) {
    std::unique_lock lock(mutex_);
    const std::vector<ColumnFilePtr> files = files_->files(id_of(target.index), target.partition);
    std::erase_if(partition_of(target).segments, [&](const SegmentPtr& segment) {
        return std::ranges::count(files, segment->file()) == 0;
    });
    const std::vector<SegmentPtr> opened = partition_of(target).segments;
    lock.unlock();
    for (const ColumnFilePtr& file : files) {
        file->touch();
        const auto known = std::ranges::find(opened, file, &Segment::file);
        if (!files_->check_bytes(file)) {
            if (known != opened.end()) remove(target, *known);
            continue;
        }
        if (known != opened.end()) continue;
        const SegmentPtr segment = Segment::map(file, target.index.is_fulltext());
        if (!segment) files_->remove_corrupt(file);
        // A merge may have replaced the file meanwhile.
        const std::lock_guard again(mutex_);
        if (segment &&
            std::ranges::count(files_->files(id_of(target.index), target.partition), file))
            insert_segment(partition_of(target).segments, segment);
    }
}

void SegmentStore::remove(const Target& target, const SegmentPtr& segment) {
    const std::lock_guard lock(mutex_);
    if (segment->file()) files_->remove(segment->file());
    std::erase(partition_of(target).segments, segment);
}

std::vector<SegmentPtr> SegmentStore::segments(const Target& target, bool is_committed) {
    const contract::TopicPtr& topic = target.index.topic;
    if (has_segment_files(*topic)) open_files(target);
    std::unique_lock lock(mutex_);
    std::vector<SegmentPtr> found = partition_of(target).segments;
    lock.unlock();
    const std::int64_t first = indexable_offsets(*topic, target.range).first;
    std::erase_if(found, [&](const SegmentPtr& segment) {
        const bool is_deleted = segment->offsets().end <= first;
        if (!is_deleted && segment->is_in_log(target.log, topic, target.partition, target.range))
            return false;
        if (!is_deleted || is_committed) remove(target, segment);
        return true;
    });
    return found;
}

void SegmentStore::sweep(const Target& target) {
    const std::vector<SegmentPtr> found = segments(target, true);
    std::unique_lock lock(mutex_);
    const bool is_failing = partition_of(target).schedule.backoff.has_failed();
    lock.unlock();
    const contract::Topic& topic = *target.index.topic;
    if (!found.empty() && (is_failing || !has_segment_files(topic)) &&
        found.front()->offsets().first < indexable_offsets(topic, target.range).first)
        remove(target, found.front());
}

std::int64_t SegmentStore::bytes_max(const SearchIndex& index) const {
    return has_segment_files(*index.topic) ? budget_bytes_ : budget_bytes_ / 2;
}

void SegmentStore::expect_free_memory() {
    const std::lock_guard lock(mutex_);
    std::int64_t bytes = 0;
    for (const auto& [id, series] : series_)
        for (const auto& [number, partition] : series.partitions)
            for (const SegmentPtr& segment : partition.segments)
                bytes += segment->file() ? 0 : segment->bytes();
    if (bytes >= budget_bytes_)
        raise(sqlstate::kOutOfMemory,
              "the indexes of tables without column files have reached their memory limit",
              "Queries scan the rows that are not indexed. Increase sql.memory.bytes.");
}

std::int64_t SegmentStore::build(const Target& target, OffsetSpan offsets,
                                 const std::function<void(std::int64_t)>& tick) {
    const bool has_files = has_segment_files(*target.index.topic);
    SegmentJob job{.index = target.index,
                   .partition = target.partition,
                   .offsets = offsets,
                   .bytes_max = bytes_max(target.index),
                   .store = has_files ? files_.get() : nullptr,
                   .tick = tick};
    for (const SegmentPtr& old : segments(target))
        if (old->offsets().overlaps(offsets)) job.replaced_bytes += old->bytes();
    if (!has_files && job.replaced_bytes == 0) expect_free_memory();
    const SegmentPtr segment = build_segment(*JobSession(connect_, target).session, job);
    if (!segment) return offsets.first;
    (job.replaced_bytes == 0 ? counters_.made_rows : counters_.merged_rows) +=
        segment->trailer().row_count;
    const std::lock_guard lock(mutex_);
    insert_segment(partition_of(target).segments, segment);
    return segment->offsets().end;
}

bool SegmentStore::run_job(const Target& target, Schedule& schedule,
                           const std::function<void()>& tick) {
    const contract::Topic& topic = *target.index.topic;
    const std::vector<SegmentPtr> found = segments(target);
    const Clock::time_point now = Clock::now();
    if (topic.is_keyed() && !found.empty() && target.range.end != schedule.counted_end) {
        std::int64_t rows = 0;
        for (const SegmentPtr& segment : found) rows += segment->current_rows;
        if (8 * (target.range.end - schedule.counted_end) >= rows ||
            now - schedule.counted_at >= kRowCountInterval) {
            count_current_rows(*JobSession(connect_, target).session, target.index,
                               target.partition, found);
            schedule.counted_at = now;
            schedule.counted_end = target.range.end;
        }
    }
    const std::vector<columnar::KnownSegment> known = known_segments(found);
    const bool has_waited = now - schedule.covered_at >= kSmallSegmentDelay;
    const columnar::IndexedPartition partition{
        .log = indexable_offsets(topic, target.range),
        .segments = known,
        .new_offsets_min = has_waited ? 1 : kNewSegmentOffsets,
        .build_bytes_max = bytes_max(target.index)};
    const std::vector<OffsetSpan> gaps = columnar::find_unindexed(partition);
    if (gaps.empty()) schedule.covered_at = now;
    const std::vector<OffsetSpan> jobs = columnar::plan_segments(partition);
    if (jobs.empty()) return false;
    const OffsetSpan job = jobs[schedule.job_count++ % jobs.size()];
    if (!gaps.empty() && job == gaps.back()) schedule.covered_at = now;
    const auto yield = [&](std::int64_t /*offset*/) {
        tick();
        if (waiting_statements_ > 0) throw JobPreempted();
    };
    return build(target, job, yield) > job.first;
}

bool SegmentStore::work(const Target& target, const std::function<void()>& tick) {
    const std::unique_lock building(build_mutex_, std::try_to_lock);
    if (!building || waiting_statements_ > 0) return false;
    std::unique_lock lock(mutex_);
    Schedule schedule = partition_of(target).schedule;
    lock.unlock();
    if (Clock::now() < schedule.due) return false;
    const auto save = [&] {
        lock.lock();
        partition_of(target).schedule = schedule;
    };
    try {
        const bool has_worked = run_job(target, schedule, tick);
        schedule.backoff.reset();
        save();
        return has_worked;
    } catch (const JobPreempted&) {
        return false;
    } catch (const duckdb::InterruptException&) {
        throw;
    } catch (const std::exception&) {
        ++counters_.failed_jobs;
        const Duration pause = schedule.backoff.next(kSegmentRetry);
        schedule.due = Clock::now() + std::chrono::nanoseconds(pause.ns);
        save();
        throw;
    }
}

void SegmentStore::build_all(duckdb::ClientContext& context, const SearchIndex& index,
                             const BuildProgress& progress) {
    contract::Log& log = *SessionState::of(context)->log;
    ++waiting_statements_;
    const auto leave = [](std::atomic<int>* count) { --*count; };
    const std::unique_ptr<std::atomic<int>, decltype(leave)> waiting(&waiting_statements_, leave);
    const auto ranges = value_or_raise(log.ranges({&index.topic, 1})).at(0);
    std::int64_t total = 0;
    for (const contract::OffsetRange& range : ranges)
        total += indexable_offsets(*index.topic, range).size();
    std::int64_t done = 0;
    for (std::size_t i = 0; i < ranges.size(); ++i) {
        const Target target{log, index, static_cast<std::int32_t>(i), ranges[i], &context};
        const OffsetSpan all = indexable_offsets(*index.topic, target.range);
        const auto tick = [&](std::int64_t offset) {
            note_use(index);
            progress(done + offset - all.first, total);
        };
        for (std::int64_t next = all.first; next < all.end;) {
            std::unique_lock building(build_mutex_, std::defer_lock);
            do {
                tick(next);
            } while (!building.try_lock_for(kBuildLockPoll));
            std::vector<columnar::KnownSegment> known = known_segments(segments(target));
            std::erase_if(known, [&](const auto& segment) { return segment.offsets.end <= next; });
            const auto gaps = columnar::find_unindexed({.log = {next, all.end}, .segments = known});
            if (gaps.empty()) break;
            // No progress means that the log has deleted the gap's records meanwhile.
            const std::int64_t end = build(target, gaps.front(), tick);
            next = end > gaps.front().first ? end : gaps.front().end;
        }
        done += all.size();
    }
    note_use(index);
    progress(total, total);
}

SegmentParts find_segments(duckdb::ClientContext& context, const SearchIndex& index,
                           std::int32_t partition, const contract::OffsetRange& cut) {
    const auto store = context.registered_state->Get<SegmentStore>(SegmentStore::kName);
    const auto number = static_cast<std::size_t>(partition);
    LogTransaction& transaction = LogTransaction::of(context);
    // The log also checks the user's read privilege here.
    const SegmentStore::Target target{transaction.log(), index, partition,
                                      transaction.snapshot(index.topic).at(number)};
    if (!store || transaction.is_staged(*index.topic)) return {};
    store->note_use(index);
    const OffsetSpan usable{
        std::max(cut.first, indexable_offsets(*index.topic, target.range).first),
        std::min(cut.stable_end(), transaction.staged().stable_ends_of(*index.topic).at(number))};
    SegmentParts parts = cover_cut(target, store->segments(target), cut, usable);
    if (has_segment_files(*index.topic) || SessionState::of(context)->is_describing) return parts;
    std::int64_t missing = usable.size();
    for (const SegmentPart& part : parts) missing -= part.offsets.size();
    if (missing < kNewSegmentOffsets) return parts;
    build_for_statement(context, *store, index, partition);
    return cover_cut(target, store->segments(target), cut, usable);
}

void build_segments(duckdb::ClientContext& context, const SearchIndex& index,
                    const BuildProgress& progress) {
    const auto store = context.registered_state->Get<SegmentStore>(SegmentStore::kName);
    if (!store)
        raise(sqlstate::kObjectNotInPrerequisiteState,
              "the index cannot be built, because column files are disabled on this node",
              "Queries scan the table instead. Set sql.columns.bytes to a positive size.");
    store->build_all(context, index, progress);
}

void build_segments_after_commit(duckdb::ClientContext& context, const std::string& table) {
    if (const auto store = context.registered_state->Get<SegmentStore>(SegmentStore::kName))
        store->note_new_index(table);
}

}  // namespace dlog::duck
