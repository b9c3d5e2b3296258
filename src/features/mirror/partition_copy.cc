#include "mirror/partition_copy.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "client/ranges.h"
#include "mirror/comparison.h"
#include "mirror/journal.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "transfer/merkle_trees.h"
#include "transfer/results.h"

namespace dlog::mirror {

using protocol::ErrorCode;

namespace {

/// The backoff after an error that is not transient.
constexpr Duration kLongPause = seconds(10);

std::int64_t record_count_of(const Page& page) {
    std::int64_t count = 0;
    for (const auto& batch : page.batches) count += batch.header.record_count;
    return count;
}

/// The error is retriable.
std::unexpected<Error> not_available(const Place& source) {
    return unexpected(
        client::broker_error(ErrorCode::kOffsetNotAvailable, source.text() + " at the source"));
}

/// Makes the page look as if the log ended at `end`. A cut is at a batch boundary, but compaction
/// may replace the batches around it with an empty one.
void clip(Page& page, Offset end) {
    if (page.next > end) {
        const auto is_beyond = [end](const auto& one) { return one.header.next_offset() > end; };
        std::erase_if(page.batches, is_beyond);
        std::size_t size_bytes = 0;
        for (const auto& batch : page.batches) size_bytes += batch.bytes.size();
        page.bytes = size_bytes > 0 ? page.bytes.slice(0, size_bytes) : Buffer();
        page.next = end;
    }
    page.log.end = page.stable_end = end;
}

/// Returns the partition's GC threshold, or 0 if the source does not report one.
port::Task<Result<Offset>> read_compacted_end(client::Cluster* source, Place place) {
    DLOG_CO_TRY_ASSIGN(const bool is_dlog, co_await takes_copies(*source));
    if (!is_dlog) co_return Offset{0};
    const client::TopicSizes topics = {{place.topic, place.partition + 1}};
    client::RangesQuery query{.topics = topics,
                              .only_partition = static_cast<std::size_t>(place.partition)};
    DLOG_CO_TRY_ASSIGN(const client::TopicRanges ranges,
                       co_await client::query_ranges(*source, query, source->default_deadline()));
    co_return Offset(ranges.at(place.topic).back().compacted_end);
}

}  // namespace

bool is_transient_copy_error(const Error& error) {
    return error.is_retriable() || error.code == ErrorCode::kPolicyViolation;
}

port::Task<void> Link::close() {
    co_await source.close();
    co_await target.close();
    co_await writer.close();
    co_await source_writer.close();
    // A reader, the writer or `Mirror::stop` may have resumed this coroutine, and has to return
    // first.
    co_await port::yield(sites.ports().spawn);
}

PartitionCopy::PartitionCopy(Link& link, Config config)
    : link_(link), config_(std::move(config)), caught_up_at_(now()) {}

Instant PartitionCopy::now() const {
    return link_.sites.ports().clock.now();
}

void PartitionCopy::start(const std::shared_ptr<PartitionCopy>& self, port::Gate& gate,
                          Until until) {
    if (self->link_.is_once) until = Until::kCaughtUp;
    if (std::exchange(self->until_, until) != until) self->goal_.reset();
    if (until == Until::kStopped) self->is_done_ = false;
    if (self->is_done_ || self->has_given_up_ || std::exchange(self->is_running_, true)) return;
    self->link_.sites.ports().spawn.spawn(run(gate.enter(), self));
}

port::Task<void> PartitionCopy::run([[maybe_unused]] port::Gate::Hold hold,
                                    std::shared_ptr<PartitionCopy> self) {
    client::Cluster& target = self->link_.sites.target;
    Backoff backoff;
    while (!self->is_done_ && !self->stopping_.is_raised()) {
        auto followed = co_await self->follow();
        if (followed || self->stopping_.is_raised()) continue;
        if (!self->error_) {
            self->failing_since_ = self->now();
            backoff.reset();
        }
        self->error_ = std::move(followed).error();
        const bool passes = is_transient_copy_error(*self->error_);
        const bool is_late = self->now() - self->failing_since_ > target.config().request_timeout;
        self->has_given_up_ = self->link_.is_once && (!passes || is_late);
        if (self->has_given_up_) break;
        static_cast<void>(co_await self->stopping_.pause_for(
            target.ports().clock, passes ? target.next_pause(backoff) : kLongPause));
    }
    self->is_running_ = false;
}

port::Task<Result<void>> PartitionCopy::locate() {
    DLOG_CO_TRY_ASSIGN(
        const client::CopyRange range,
        at_target(co_await link_.writer.append(config_.target, {.source = config_.mirror_source})));
    if (range.end != copy_.end) witness_.reset();
    copy_ = {.start = range.start, .end = range.end};
    staged_.reset();
    if (copy_.end == stale_end_) co_return transfer::refused(std::string(kMissedTombstones));
    co_return Result<void>();
}

port::Task<Result<void>> PartitionCopy::follow() {
    witness_.reset();
    DLOG_CO_TRY(co_await locate());
    Instant next_requested_at = now();
    Reader::ReadPtr read = link_.source.begin(config_.source, copy_.end, ReadKind::kBulk);
    while (!is_done_ && !stopping_.is_raised()) {
        const Reader::ReadPtr answered = std::exchange(read, nullptr);
        const Result<Page> page = at_source(co_await answered->page.get());
        if (!page) {
            DLOG_CO_TRY_ASSIGN(const Offset start,
                               co_await offset_after_rejection(answered->from, page.error()));
            read = link_.source.begin(config_.source, start, ReadKind::kBulk);
            continue;
        }
        // A new Apache Kafka leader reports a stale high watermark until its followers have
        // fetched.
        if (page->log.end < page->next) co_return not_available(config_.source);
        source_end_ = page->log.end;
        if (!goal_) goal_ = page->stable_end;
        const bool is_last = until_ == Until::kCaughtUp && page->next >= *goal_;
        const bool is_behind = page->next < page->stable_end;
        const Instant requested_at = std::exchange(next_requested_at, now());
        // Prefetch the next batches while these are appended.
        if (!is_last) {
            read = link_.source.begin(config_.source, page->next,
                                      is_behind ? ReadKind::kBulk : ReadKind::kWait);
        }
        DLOG_CO_TRY(co_await check_continuity(&*page));
        DLOG_CO_TRY(co_await check_tombstones(&*page, requested_at, is_last || !is_behind));
        DLOG_CO_TRY_ASSIGN(const bool is_alone, co_await append(&*page));
        if (!is_alone) break;
        if (!is_behind) complete_at_ = requested_at;
        DLOG_CO_TRY(co_await complete_tree());
        note_progress(*page, requested_at);
        is_done_ = is_last && until_ == Until::kCaughtUp;
        if (is_last) break;
    }
    co_return Result<void>();
}

port::Task<Result<bool>> PartitionCopy::stage(Range cut, Journal* journal) {
    DLOG_ASSERT(!is_running_, config_.source.text());
    Result<bool> is_complete = true;
    if (!staged_ || staged_->generation != journal->generation()) {
        // This follows the opening of the journal, so it sees the fence of a failover that has
        // displaced this mirror (roll_forward.h).
        if (const auto located = co_await locate(); located) {
            staged_ = {journal, journal->generation(), copy_.end};
        } else {
            is_complete = unexpected(located.error());
        }
    }
    if (is_complete) is_complete = co_await stage_pages(cut);
    if (is_complete) co_return is_complete;
    witness_.reset();
    if (journal->is_open() && !is_transient_copy_error(is_complete.error())) {
        error_ = is_complete.error();
        failing_since_ = now();
    }
    co_return is_complete;
}

/// Fetches at least once, so that an idle partition is compared with the source too.
port::Task<Result<bool>> PartitionCopy::stage_pages(Range cut) {
    // A mirror with another journal may have copied a later snapshot.
    const Offset end = std::max(cut.end, copy_.end);
    bool is_complete = true;
    for (Offset from = copy_.end; !stopping_.is_raised();) {
        const Instant requested_at = now();
        const Reader::ReadPtr read = link_.source.begin(config_.source, from, ReadKind::kDirty);
        Result<Page> page = at_source(co_await read->page.get());
        if (!page) {
            DLOG_CO_TRY_ASSIGN(from, co_await offset_after_rejection(from, page.error()));
            if (from > end) co_return false;
            continue;
        }
        if (page->log.end < std::max(end, page->next) || (page->next == from && from < end)) break;
        source_end_ = page->log.end;
        clip(*page, end);
        // The log still stores the records that a TRUNCATE before the snapshot has removed.
        page->log.start = std::max(page->log.start, cut.start);
        DLOG_CO_TRY(co_await check_continuity(&*page));
        DLOG_CO_TRY(co_await check_tombstones(&*page, requested_at, page->next == end));
        DLOG_CO_TRY(co_await append(&*page));
        is_complete = is_complete && !has_gaps(*page, from);
        from = page->next;
        if (from == end) co_return is_complete;
    }
    co_return not_available(config_.source);
}

port::Task<Result<void>> PartitionCopy::finish_round(Instant snapshot_at) {
    const Offset staged_end = copy_.end;
    DLOG_CO_TRY(co_await locate());
    if (copy_.end < staged_end) {
        co_return unexpected(client::broker_error(ErrorCode::kOffsetNotAvailable,
                                                  config_.target.text() + " at the target"));
    }
    error_.reset();
    has_followed_ = is_done_ = true;
    caught_up_at_ = snapshot_at;
    complete_at_ = synced_at_ = snapshot_at;
    co_return co_await complete_tree();
}

bool PartitionCopy::is_suspended() const {
    return error_ && !is_transient_copy_error(*error_) &&
           (link_.is_once || now() - failing_since_ < kLongPause);
}

/// Handles a failed fetch. Returns the source's log start offset if it has advanced past `asked`;
/// anything else is an error.
port::Task<Result<Offset>> PartitionCopy::offset_after_rejection(Offset asked, Error rejection) {
    if (rejection.code != ErrorCode::kOffsetOutOfRange) co_return unexpected(std::move(rejection));
    DLOG_CO_TRY_ASSIGN(const Range source,
                       at_source(co_await link_.source.range_of(config_.source)));
    source_end_ = source.end;
    witness_.reset();
    if (source.start > asked) co_return source.start;
    DLOG_CO_TRY(co_await check(source));
    co_return unexpected(
        client::broker_error(ErrorCode::kOffsetNotAvailable, std::move(rejection.detail)));
}

port::Task<Result<void>> PartitionCopy::check_continuity(const Page* page) {
    const bool is_known =
        witness_ && witness_->connection == page->connection &&
        (page->batches.empty() || witness_->epoch == page->batches.front().header.leader_epoch);
    if (!is_known) {
        witness_.reset();
        DLOG_CO_TRY(co_await check(page->log));
        witness_ = {.connection = page->connection};
    }
    if (!page->batches.empty()) witness_->epoch = page->batches.back().header.leader_epoch;
    co_return Result<void>();
}

port::Task<Result<void>> PartitionCopy::check(Range source) {
    // Retention at the target may have advanced the mirror's log start offset.
    DLOG_CO_TRY_ASSIGN(
        const client::CopyRange range,
        at_target(co_await link_.writer.append(config_.target, {.source = config_.mirror_source})));
    copy_.start = std::min(range.start, stored_end());
    const Range stored{.start = copy_.start, .end = stored_end()};
    // Once the logs have diverged, require proof of a match, since retention may merely have
    // removed the differing records.
    const Evidence evidence = has_diverged_ ? Evidence::kProof : Evidence::kNoDifference;
    DLOG_CO_TRY_ASSIGN(const Comparison comparison,
                       co_await compare({&link_.target, config_.target, stored},
                                        {&link_.source, config_.source, source}, evidence));
    has_diverged_ = !comparison.is_prefix;
    if (has_diverged_) co_return transfer::refused(divergence_text(comparison, stored, source));
    co_return co_await check_staged(source);
}

/// Abandons the round if the source no longer has the staged batches.
port::Task<Result<void>> PartitionCopy::check_staged(Range source) {
    if (!staged_) co_return Result<void>();
    bool is_intact = copy_.end <= source.end;
    if (const auto last = staged_->last_batch; is_intact && last && last->first >= source.start) {
        DLOG_CO_TRY_ASSIGN(const Page page, at_source(co_await link_.source.read(
                                                config_.source, last->first, ReadKind::kProbe)));
        is_intact = !page.batches.empty() && page.batches.front().header.crc == last->second;
    }
    if (is_intact) co_return Result<void>();
    staged_->journal->close();
    co_return not_available(config_.source);
}

/// Checks for missed tombstones before the fetched batches are appended, so that a restarted mirror
/// hits the same offset gap and stops too. A check reads both logs in full, so the next one is
/// deferred until the last gap that this one saw. A mirror restarted in between also hits that gap.
port::Task<Result<void>> PartitionCopy::check_tombstones(const Page* page, Instant requested_at,
                                                         bool is_last) {
    if (copy_.start == copy_.end) {
        complete_at_ = requested_at;
        co_return Result<void>();
    }
    // The margin allows for a compaction pass that began earlier, and for clock drift.
    const bool is_recent =
        complete_at_ && (now() - *complete_at_).ms() < tombstone_retention_ms_ / 2;
    if (!is_recent && has_gaps(*page, copy_.end)) has_unchecked_gaps_ = true;
    if (!has_unchecked_gaps_ || (!is_last && page->next <= last_gap_)) co_return Result<void>();
    DLOG_CO_TRY_ASSIGN(const auto finding,
                       co_await link_.tombstones.run(config_.source, config_.target));
    if (finding.has_missed) {
        stale_end_ = stored_end();
        co_return transfer::refused(std::string(kMissedTombstones));
    }
    has_unchecked_gaps_ = false;
    last_gap_ = finding.last_gap;
    co_return Result<void>();
}

port::Task<Result<bool>> PartitionCopy::append(const Page* page) {
    const Offset from = copy_.end;
    // The source's log start offset may be inside a batch, so the mirror may advance its own only
    // once it has that batch.
    const bool is_at_batch_end = !page->batches.empty() || page->next == page->log.end;
    const Offset to = is_at_batch_end ? page->next : from;
    DLOG_ASSERT(to >= from, to, from);
    const Offset start = std::min(page->log.start, to);
    if (to == from && start <= copy_.start) co_return true;
    const Offset first = page->batches.empty() ? to : page->batches.front().header.base_offset;
    if (first < from && page->batches.front().header.record_count > 0) {
        has_diverged_ = true;
        co_return transfer::refused(divergence_text({.difference = from}, copy_, page->log));
    }
    may_lack_leaves_ = may_lack_leaves_ || record_count_of(*page) < to.since(from);
    client::CopyAppend wanted{.source = config_.mirror_source,
                              .from = from,
                              .to = to,
                              .start = start > copy_.start ? start : kNoOffset,
                              .batches = page->bytes};
    // The target needs the threshold to reject time travel to states that compaction has destroyed.
    if (has_gaps(*page, from)) {
        DLOG_CO_TRY_ASSIGN(wanted.compacted_end, at_source(co_await read_compacted_end(
                                                     &link_.sites.source, config_.source)));
    }
    DLOG_CO_TRY_ASSIGN(const client::CopyRange range, at_target(co_await write(std::move(wanted))));
    copy_ = {.start = range.start, .end = range.end};
    if (range.end != to) co_return false;
    if (staged_ && !page->batches.empty()) {
        const record::BatchHeader& last = page->batches.back().header;
        staged_->last_batch = {last.base_offset, last.crc};
    }
    link_.copied_bytes += static_cast<std::int64_t>(page->bytes.size());
    // A new mirror starts at the source's start offset, and has missed nothing.
    const Offset resumed = std::min(first, start);
    if (resumed > from && (has_followed_ || from > Offset{0})) {
        missed_ += resumed.since(from);
        link_.sites.say(config_.source.text() + ": the source deleted offsets " +
                        std::to_string(from.value) + " to " + std::to_string(resumed.value - 1) +
                        " before they were copied; the mirror continues after them");
    }
    co_return true;
}

port::Task<Result<client::CopyRange>> PartitionCopy::write(client::CopyAppend append) {
    if (!staged_) co_return co_await link_.writer.append(config_.target, std::move(append));
    const client::CopyRange range{.start = std::max(copy_.start, append.start), .end = append.to};
    DLOG_CO_TRY(co_await staged_->journal->stage(config_.target, std::move(append)));
    co_return range;
}

port::Task<Result<void>> PartitionCopy::complete_tree() {
    if (!config_.is_verified || !may_lack_leaves_) co_return Result<void>();
    DLOG_CO_TRY(co_await transfer::copy_leaves(
        link_.sites.source, {config_.source.topic, config_.source.partition}, link_.sites.target,
        {config_.target.topic, config_.target.partition}, config_.mirror_source));
    may_lack_leaves_ = false;
    co_return Result<void>();
}

void PartitionCopy::note_progress(const Page& page, Instant requested_at) {
    error_.reset();
    has_followed_ = has_followed_ || copy_.end == page.next;
    if (!mark_ || copy_.end >= page.log.end) mark_ = {page.log.end, now(), requested_at};
    if (copy_.end < mark_->end) return;
    synced_at_ = mark_->requested_at;
    caught_up_at_ = std::exchange(mark_, std::nullopt)->time;
}

PartitionStatus PartitionCopy::status() const {
    PartitionStatus status{.source_end = source_end_, .copy_end = stored_end(), .missed = missed_};
    if (!is_done_ || !link_.is_once) status.behind = now() - caught_up_at_;
    if (error_ && (has_given_up_ || !is_transient_copy_error(*error_) ||
                   now() - failing_since_ > kQuietFailure)) {
        status.problem = error_->text();
    }
    return status;
}

std::optional<Offset> PartitionCopy::checked_end() const {
    return witness_ && !has_diverged_ ? std::optional(stored_end()) : std::nullopt;
}

void PartitionCopy::note_source_end(Offset end) {
    source_end_ = end;
}

}  // namespace dlog::mirror
