#include "partition/log_cleaner.h"

#include <algorithm>
#include <memory>
#include <span>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "partition/commit_times.h"
#include "partition/log_writer.h"
#include "partition/partition.h"
#include "partition/partition_state.h"
#include "partition/services.h"
#include "partition/tiered_log.h"
#include "port/clock.h"
#include "port/entropy.h"
#include "port/spawn.h"
#include "record/batch.h"
#include "storage/batches.h"
#include "storage/cleaner.h"
#include "storage/log.h"
#include "storage/offset_map.h"

namespace dlog::partition {

using port::DiskError;
using port::FilePtr;
using port::Task;
using storage::Segment;

namespace {

/// Added to the urgency of a partition past max.compaction.lag.ms, so that it is compacted before
/// partitions that only have a high dirty ratio.
constexpr double kOverdue = 1;
/// The compaction priority of a partition that is midway through replacing segments. It is the
/// highest.
constexpr double kSwapping = 3;
/// The maximum backoff after a failed round.
constexpr Duration kDelayMax = seconds(3600);
/// Rewritten bytes are synced in steps of this size, because syncing a whole segment at once would
/// delay the producers' syncs.
constexpr std::uint64_t kSyncBytes = std::uint64_t{8} << 20;
/// How often a throttled round checks whether its partition is closing.
constexpr Duration kPaceStep = milliseconds(100);
/// Compaction adds client latency, so after each chunk it sleeps kRestTimes as long as the chunk
/// took. The sleeps stop once a compaction backlog has lasted for kRestsFor.
constexpr std::int64_t kRestTimes = 3;
constexpr Duration kRestsFor = seconds(300);

storage::SwapFileName swap_name(const Segment& segment) {
    return {segment.base_offset, segment.end_offset};
}

/// Tombstones and markers stay until every copy of the log has them: the replicas and the tier.
Offset deletions_end(const PartitionState& state) {
    const Offset end = state.owner.tier().is_writable() ? state.kept_for_tier : Offset(INT64_MAX);
    return state.consensus == nullptr ? end : std::min(end, state.consensus->held_by_all());
}

}  // namespace

LogCleaner::LogCleaner(PartitionState& state, LogWriter& writer, CommitTimes& times)
    : state_(state), services_(state.services), log_(*state.log), writer_(writer), times_(times) {}

/// Returns the segments that may be compacted. It excludes uncommitted records, which a follower
/// may still lose, and open transactions. Under write.caching it also excludes unsynced records: if
/// one replaced an older record and was then lost, the key would have neither.
std::span<const Segment> LogCleaner::committed_segments() const {
    // A tombstone must outlive the records that it cancels, and remote-only ones are not compacted.
    if (log_.has_remote_range()) return {};
    Offset end = std::min(state_.last_stable_offset(), state_.kept_for_ledger);
    // The tier's copy must not lose a record before it has the record that supersedes it.
    if (state_.owner.tier().is_writable() && !state_.config().tier.is_copy_disabled) {
        end = std::min(end, state_.kept_for_tier);
    }
    if (state_.config().write_caching) {
        end = std::min(end, log_.persisted_offset());
        if (state_.consensus != nullptr) end = std::min(end, state_.consensus->synced_by_quorum());
    }
    return storage::segments_before(log_.sealed_segments(), end);
}

/// Returns the stable offset of the cut at min.compaction.lag.ms before now. Compaction below it
/// changes no later cut, whatever the record timestamps are and however long a transaction was
/// open.
Task<Offset> LogCleaner::history_start() {
    const std::int64_t lag_ms = state_.config().min_compaction_lag_ms;
    if (lag_ms <= 0) co_return Offset(INT64_MAX);
    const Duration now{times_.clock().physical().value};
    const HybridTime time(lag_ms < now.ms() ? (now - milliseconds(lag_ms)).ns : 0);
    auto cut = co_await times_.find_cut(time);
    // Until that time has passed a gap, the cut before the gap is the limit.
    if (cut && !*cut) cut = co_await times_.find_cut(cut->error().earliest - 1);
    co_return cut.has_value() && cut->has_value() ? (*cut)->stable : Offset{};
}

/// Kafka's limit by record timestamps applies too: it protects records without commit timestamps.
storage::Cleanable LogCleaner::find_cleanable(Timestamp now, Offset end) const {
    return storage::find_cleanable(storage::segments_before(committed_segments(), end),
                                   log_.cleaned_to(), now, state_.config().min_compaction_lag_ms);
}

Task<double> LogCleaner::urgency() {
    const bool is_wanted = !is_suspended_ && services_.ports.clock.now() >= wanted_from_;
    if (state_.is_closed || !is_wanted) co_return 0;
    if (log_.swapping()) co_return kSwapping;
    // Stale settings may lack a legal hold.
    if (!state_.config().compacts || !services_.has_current_settings()) co_return 0;
    const PartitionState::Work work = state_.begin_work();
    const Timestamp now = times_.clock().expiry_now();
    if (auto rolled = log_.roll_for_compaction(now)) {
        std::vector<storage::WriteStep> steps;
        steps.emplace_back(*std::move(rolled));
        (void)co_await state_.dir.perform(std::move(steps));
    }
    // Finding the cut may read a file, so do it only for a partition that is otherwise due.
    if (co_await urgency_before(now, Offset(INT64_MAX)) == 0) co_return 0;
    const Offset end = co_await history_start();
    co_return co_await urgency_before(now, end);
}

Task<double> LogCleaner::urgency_before(Timestamp now, Offset end) {
    const storage::Cleanable cleanable = find_cleanable(now, end);
    if (cleanable.is_empty()) co_return 0;
    const double ratio = cleanable.dirty_ratio();
    if (ratio > state_.config().min_cleanable_dirty_ratio) co_return ratio;
    if (state_.config().max_compaction_lag_ms == INT64_MAX) co_return 0;
    const auto sealed = committed_segments();
    const auto dirty =
        std::ranges::upper_bound(sealed, cleanable.dirty_from, {}, &Segment::end_offset);
    if (dirty == sealed.end()) co_return 0;
    const Segment first = *dirty;
    const auto bytes =
        co_await state_.dir.read_segment(first.base_offset, 0, record::kBatchHeaderSize);
    if (!bytes) co_return 0;
    const auto header = record::read_batch_header(bytes->view());
    const bool has_time = header && header->max_timestamp.ms >= 0;
    const Timestamp oldest = has_time ? header->max_timestamp : first.last_append;
    co_return now.ms - oldest.ms > state_.config().max_compaction_lag_ms ? kOverdue + ratio : 0;
}

Task<bool> LogCleaner::clean() {
    if (state_.is_closed || is_suspended_) co_return false;
    const PartitionState::Work work = state_.begin_work();
    is_cleaning_ = true;
    const bool was_cleaned = co_await clean_once();
    is_cleaning_ = false;
    state_.notify_readers();
    if (was_cleaned) {
        is_uncleanable_ = false;
        backoff_.reset();
    } else {
        put_off();
    }
    co_return was_cleaned;
}

Task<void> LogCleaner::suspend() {
    is_suspended_ = true;
    while (is_cleaning_) co_await state_.progress.wait();
}

void LogCleaner::put_off() {
    const Duration first = std::max(services_.config.cleaner.backoff, milliseconds(1));
    wanted_from_ = services_.ports.clock.now() + backoff_.next({first, kDelayMax});
}

Task<bool> LogCleaner::clean_once() {
    if (log_.swapping() && !co_await finish_swap()) co_return false;
    if (log_.is_swap_noted() && !co_await writer_.write_checkpoint(false)) co_return false;
    if (!state_.config().compacts || !services_.has_current_settings()) co_return false;

    const Offset end = co_await history_start();
    const Timestamp now = times_.clock().expiry_now();
    const storage::Cleanable cleanable = find_cleanable(now, end);
    if (cleanable.is_empty()) co_return false;
    const auto sealed = committed_segments().first(cleanable.segment_count);
    const std::vector<Segment> segments(sealed.begin(), sealed.end());
    if (!begin_round(segments)) co_return false;
    const auto dirty =
        std::ranges::upper_bound(segments, cleanable.dirty_from, {}, &Segment::end_offset);

    const auto keys_max =
        static_cast<std::uint64_t>(cleanable.dirty_to.since(cleanable.dirty_from));
    const auto memory = services_.cleaner_budget->take(
        storage::OffsetMap::bytes_for(keys_max, state_.config().strategy.is_ranked()));
    std::optional<storage::OffsetMap> map(
        std::in_place, memory.size_bytes(), keys_max,
        storage::HashKey{services_.ports.entropy.next(), services_.ports.entropy.next()},
        cleanable.dirty_from, state_.config().strategy);
    auto aborted = std::make_shared<const storage::AbortedRecords>(log_.transactions().aborted());
    storage::DirtyScan scan({dirty, segments.end()}, cleanable.dirty_from, std::move(aborted),
                            *map);
    const bool was_cleaned = co_await clean_segments(segments, now, &scan, &*map);
    // Freeing a large offset map takes milliseconds, so do it in the thread pool.
    co_await services_.ports.spawn.offload([&map] { map.reset(); });
    if (const auto segment = std::exchange(corrupt_segment_, std::nullopt))
        co_await scrub_segment(*segment);
    co_return was_cleaned;
}

/// Finds the extent of the corruption at which a round has stopped, so that it gets repaired.
Task<void> LogCleaner::scrub_segment(Offset base_offset) {
    const auto segment = std::ranges::find(log_.segments(), base_offset, &Segment::base_offset);
    const Offset end = segment == log_.segments().end() ? base_offset : segment->end_offset;
    for (Offset next = base_offset; next < end && !breaks_off();) {
        const Instant began = services_.ports.clock.now();
        const auto piece = co_await state_.owner.scrub(next);
        if (!piece) break;
        next = piece->next_offset;
        co_await pace(began, piece->size_bytes);
    }
}

Task<bool> LogCleaner::clean_segments(std::vector<Segment> segments, Timestamp now,
                                      storage::DirtyScan* scan, storage::OffsetMap* map) {
    if (!co_await scan_keys(scan)) co_return false;
    storage::CleaningRules rules{
        .map_end = scan->end(),
        .now = now,
        .retained_from = std::max(now, times_.clock().wall_now()),
        .delete_retention_ms = state_.config().delete_retention_ms,
        .deletions_end = deletions_end(state_),
        .index_interval_bytes = state_.config().index_interval_bytes,
        .producer_tails = storage::producer_tails(log_.producers().states()),
        .aborted = scan->aborted(),
        .begun = std::make_shared<storage::BegunTransactions>()};
    const auto end = std::ranges::lower_bound(segments, scan->end(), {}, &Segment::base_offset);
    for (std::span rest(segments.begin(), end); !rest.empty();) {
        const std::size_t count = storage::group_size(rest, state_.config().segment_bytes);
        const auto group = rest.first(count);
        if (!co_await clean_group({group.begin(), group.end()}, rules, map)) co_return false;
        rest = rest.subspan(count);
    }
    log_.set_cleaned_to(std::max(log_.cleaned_to(), scan->end()));
    ++services_.metrics.cleaner_rounds;
    co_return true;
}

/// Compaction must never remove evidence of corruption, so it does not start on a log with known
/// corruption.
bool LogCleaner::begin_round(const std::vector<Segment>& segments) {
    for (const storage::Corruption& corruption : log_.verified().damages()) {
        if (corruption.first_offset >= segments.back().end_offset ||
            corruption.next_offset <= segments.front().base_offset) {
            continue;
        }
        give_up(corruption);
        return false;
    }
    for (std::size_t i = 1; i < segments.size(); ++i) {
        const Offset expected = segments[i - 1].end_offset;
        if (segments[i].base_offset == expected) continue;
        give_up({.segment = expected,
                 .first_offset = expected,
                 .next_offset = segments[i].base_offset,
                 .reason = storage::CorruptionReason::kMissingFile});
        return false;
    }
    return true;
}

void LogCleaner::give_up(const storage::Corruption& corruption) {
    is_uncleanable_ = true;
    corrupt_segment_ = corruption.segment;
    ++services_.metrics.cleaner_failures;
    services_.ports.log.error(
        "compaction of a partition stopped at corrupt data; will retry later",
        {{"file", state_.dir.file_path(corruption.segment, storage::FileKind::kLog)},
         {"position", corruption.position},
         {"first_offset", corruption.first_offset},
         {"reason", storage::corruption_reason_text(corruption.reason)}});
}

void LogCleaner::failed(DiskError error) {
    ++services_.metrics.cleaner_failures;
    services_.ports.log.warn(
        "a partition could not be compacted; will retry",
        {{"folder", state_.dir.path()}, {"error", port::disk_error_name(error)}});
}

/// Returns nullopt if the round cannot continue.
Task<std::optional<Buffer>> LogCleaner::read(storage::NeedBytes need) {
    if (breaks_off()) co_return std::nullopt;
    auto bytes = co_await state_.dir.read_segment(need.segment, need.position, need.size_bytes);
    if (bytes) {
        services_.metrics.cleaner_read_bytes += bytes->size();
        storage::restore_leader_epochs(bytes->mutable_view(), log_.epochs());
        co_return *std::move(bytes);
    }
    // Retention deleted the segment during the read.
    if (need.segment < log_.segments().front().base_offset) co_return std::nullopt;
    if (bytes.error() == DiskError::kIo || bytes.error() == DiskError::kNotFound) {
        const bool is_missing = bytes.error() == DiskError::kNotFound;
        give_up({.segment = need.segment,
                 .position = need.position,
                 .first_offset = need.segment,
                 .next_offset = need.segment,
                 .reason = is_missing ? storage::CorruptionReason::kMissingFile
                                      : storage::CorruptionReason::kUnreadable});
    } else {
        failed(bytes.error());
    }
    co_return std::nullopt;
}

bool LogCleaner::breaks_off() const {
    return state_.is_closed || is_suspended_ || services_.stopping.is_raised();
}

Task<void> LogCleaner::pace(Instant piece_began, std::uint64_t size_bytes) {
    port::Clock& clock = services_.ports.clock;
    const Instant now = clock.now();
    Instant next = services_.cleaner_budget->rate().spend(now, size_bytes);
    const std::optional<Instant> since = services_.compacting_since;
    if (since && now - *since < kRestsFor) {
        next = std::max(next, now + (now - piece_began) * kRestTimes);
    }
    while (!breaks_off() && clock.now() < next) {
        co_await port::sleep_for(clock, std::min(kPaceStep, next - clock.now()));
    }
}

Task<bool> LogCleaner::scan_keys(storage::DirtyScan* scan) {
    while (const auto need = scan->need()) {
        const Instant began = services_.ports.clock.now();
        const auto bytes = co_await read(*need);
        if (!bytes) co_return false;
        scan->feed(bytes->view());
        co_await services_.ports.spawn.offload_steps([&] { return scan->step(); });
        co_await pace(began, bytes->size());
    }
    if (scan->corruption()) give_up(*scan->corruption());
    co_return !scan->corruption();
}

Task<bool> LogCleaner::clean_group(std::vector<Segment> group, storage::CleaningRules rules,
                                   storage::OffsetMap* map) {
    storage::GroupCleaner cleaner(group, rules, *map);
    const storage::SwapFileName name{group.front().base_offset, group.back().end_offset};
    const auto file = co_await state_.dir.create_cleaned(name.base_offset);
    if (!file) {
        failed(file.error());
        co_return false;
    }
    const bool is_rewritten = co_await rewrite(&cleaner, *file);
    if (is_rewritten && cleaner.has_changed()) {
        co_return co_await swap_in(std::move(group), &cleaner, *file, &rules);
    }
    if (is_rewritten) log_.forget_aborted(cleaner.emptied_markers());
    co_await state_.dir.remove_rewritten(name);
    co_return is_rewritten;
}

Task<bool> LogCleaner::rewrite(storage::GroupCleaner* cleaner, FilePtr file) {
    std::uint64_t position = 0;
    std::uint64_t synced_to = 0;
    while (const auto need = cleaner->need()) {
        const Instant began = services_.ports.clock.now();
        const auto bytes = co_await read(*need);
        if (!bytes) co_return false;
        std::vector<Buffer> output;
        std::size_t output_bytes = 0;
        cleaner->feed(bytes->view());
        co_await services_.ports.spawn.offload_steps([&] {
            if (cleaner->step()) return true;
            output.push_back(Buffer::copy_of(cleaner->take_output()));
            output_bytes = output.front().size();
            return false;
        });
        if (output_bytes > 0) {
            auto done = co_await services_.ports.disk.write(file, position, std::move(output));
            position += output_bytes;
            if (done && position - synced_to >= kSyncBytes) {
                done = co_await services_.ports.disk.sync({file}, {});
                synced_to = position;
            }
            if (!done) {
                failed(done.error());
                co_return false;
            }
            services_.metrics.cleaner_written_bytes += output_bytes;
        }
        co_await pace(began, bytes->size() + output_bytes);
    }
    if (cleaner->corruption()) give_up(*cleaner->corruption());
    co_return !cleaner->corruption();
}

Task<bool> LogCleaner::swap_in(std::vector<Segment> group, storage::GroupCleaner* cleaner,
                               FilePtr file, const storage::CleaningRules* rules) {
    const Segment segment = cleaner->segment();
    const auto offered = co_await state_.dir.offer_swap(swap_name(segment), file);
    const std::size_t held_before = log_.tail_bytes_held();
    // A holder may have lowered the limit since the round began, as the tier does for an upload.
    const auto allowed = committed_segments();
    const bool is_allowed = !allowed.empty() && allowed.back().end_offset >= segment.end_offset;
    if (!offered || breaks_off() || !is_allowed || !log_.replace_segments(group, segment)) {
        if (!offered) failed(offered.error());
        co_await state_.dir.remove_rewritten(swap_name(segment));
        co_return false;
    }
    times_.compacted(rules->map_end);
    if (cleaner->purged_end() > Offset{}) {
        // A copy that this round did not wait for must see a change, even after an earlier purge of
        // later offsets.
        const Offset next =
            std::min({times_.purged_end() + 1, rules->map_end, rules->deletions_end});
        times_.purged(std::max(cleaner->purged_end(), next));
    }
    log_.forget_aborted(cleaner->emptied_markers());
    services_.tail_bytes_held -= held_before - log_.tail_bytes_held();
    state_.dir.read_from(segment.base_offset, std::move(file));
    for (const Segment& old : group) {
        services_.indexes.erase(state_.dir.file_path(old.base_offset, storage::FileKind::kLog));
    }
    const auto index = std::make_shared<const storage::SegmentIndex>(cleaner->take_index());
    services_.indexes.put(state_.dir.file_path(segment.base_offset, storage::FileKind::kLog), index,
                          index->memory_bytes());
    services_.metrics.cleaner_removed_records += cleaner->removed_records();
    state_.notify_readers();
    if (!co_await finish_swap()) co_return false;
    std::vector<storage::WriteStep> steps;
    steps.emplace_back(storage::SealSegment{segment.base_offset, index});
    (void)co_await state_.dir.perform(std::move(steps));
    co_return (co_await writer_.write_checkpoint(false)).has_value();
}

/// The in-memory log already uses the rewritten segment. Writes the checkpoint, then renames the
/// files. After a failure, the next round or the next startup resumes the swap.
Task<bool> LogCleaner::finish_swap() {
    if (!co_await writer_.write_checkpoint(false)) co_return false;
    DLOG_ASSERT(log_.swapping().has_value() && log_.is_swap_noted());
    const auto finished = co_await state_.dir.finish_swap(swap_name(*log_.swapping()));
    if (!finished) {
        failed(finished.error());
        co_return false;
    }
    log_.swap_ended();
    co_return true;
}

}  // namespace dlog::partition
