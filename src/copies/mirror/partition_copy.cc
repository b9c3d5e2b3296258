#include "mirror/partition_copy.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "mirror/comparison.h"
#include "port/clock.h"
#include "transfer/merkle_trees.h"
#include "transfer/results.h"

namespace dlog::mirror {

using protocol::ErrorCode;

namespace {

/// Shorter failures, such as a leader election, are not reported as problems.
constexpr Duration kQuietFailure = seconds(3);
/// The backoff after an error that is not transient.
constexpr Duration kLongPause = seconds(10);
constexpr Duration kEmptyPause = milliseconds(200);

/// A node with stale metadata may not know yet that the topic is a mirror topic.
bool is_transient_copy_error(const Error& error) {
    return error.is_retriable() || error.code == ErrorCode::kPolicyViolation;
}

std::int64_t record_count_of(const Page& page) {
    std::int64_t count = 0;
    for (const auto& batch : page.batches) count += batch.header.record_count;
    return count;
}

}  // namespace

PartitionCopy::PartitionCopy(Link& link, Config config)
    : link_(link), config_(std::move(config)), caught_up_at_(now()) {}

Instant PartitionCopy::now() const {
    return link_.sites.ports().clock.now();
}

port::Task<void> PartitionCopy::run([[maybe_unused]] port::Gate::Hold hold,
                                    std::shared_ptr<PartitionCopy> self) {
    client::Cluster& target = self->link_.sites.target;
    client::Backoff backoff(target.config(), target.random());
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
        if (self->link_.is_once && (!passes || is_late)) break;
        static_cast<void>(co_await self->stopping_.pause_for(target.ports().clock,
                                                             passes ? backoff.next() : kLongPause));
    }
    self->has_ended_ = true;
}

port::Task<Result<void>> PartitionCopy::follow() {
    witness_.reset();
    DLOG_CO_TRY_ASSIGN(
        const client::CopyRange range,
        at_target(co_await link_.writer.append(config_.target, {.source = config_.mirror_source})));
    copy_ = {.start = range.start, .end = range.end};
    if (copy_.end == stale_end_) co_return transfer::refused(std::string(kMissedTombstones));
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
        if (page->log.end < page->next) {
            co_return at_source<void>(unexpected(
                client::broker_error(ErrorCode::kOffsetNotAvailable, config_.source.text())));
        }
        source_end_ = page->log.end;
        if (!goal_) goal_ = page->stable_end;
        const bool is_behind = page->next < page->stable_end;
        if (is_behind && page->batches.empty() && answered->kind == ReadKind::kBulk) {
            co_await port::sleep_for(link_.sites.ports().clock, kEmptyPause);
        }
        const Instant requested_at = std::exchange(next_requested_at, now());
        // Prefetch the next batches while these are appended.
        if (!link_.is_once || page->next < *goal_) {
            read = link_.source.begin(config_.source, page->next,
                                      is_behind ? ReadKind::kBulk : ReadKind::kWait);
        }
        const bool is_known =
            witness_ && witness_->connection == page->connection &&
            (page->batches.empty() || witness_->epoch == page->batches.front().header.leader_epoch);
        if (!is_known) {
            witness_.reset();
            DLOG_CO_TRY(co_await check(page->log));
            witness_ = {.connection = page->connection};
        }
        if (!page->batches.empty()) witness_->epoch = page->batches.back().header.leader_epoch;
        DLOG_CO_TRY(co_await check_tombstones(&*page, requested_at));
        DLOG_CO_TRY_ASSIGN(const bool is_alone, co_await append(&*page));
        if (!is_alone) break;
        if (!is_behind) complete_at_ = requested_at;
        DLOG_CO_TRY(co_await complete_tree());
        note_progress(*page);
    }
    co_return Result<void>();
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

port::Task<Result<void>> PartitionCopy::check(Range source) {
    // Retention at the target may have advanced the mirror's log start offset.
    DLOG_CO_TRY_ASSIGN(
        const client::CopyRange range,
        at_target(co_await link_.writer.append(config_.target, {.source = config_.mirror_source})));
    copy_.start = std::min(range.start, copy_.end);
    // Once the logs have diverged, require proof of a match, since retention may merely have
    // removed the differing records.
    const Evidence evidence = has_diverged_ ? Evidence::kProof : Evidence::kNoDifference;
    DLOG_CO_TRY_ASSIGN(const Comparison comparison,
                       co_await compare({&link_.target, config_.target, copy_},
                                        {&link_.source, config_.source, source}, evidence));
    has_diverged_ = !comparison.is_prefix;
    if (has_diverged_) co_return transfer::refused(divergence_text(comparison, copy_, source));
    co_return Result<void>();
}

/// Checks for missed tombstones before the fetched batches are appended, so that a restarted mirror
/// hits the same offset gap and stops too. A check reads both logs in full, so the next one is
/// deferred until the last gap that this one saw. A mirror restarted in between also hits that gap.
port::Task<Result<void>> PartitionCopy::check_tombstones(const Page* page, Instant requested_at) {
    if (copy_.start == copy_.end) {
        complete_at_ = requested_at;
        co_return Result<void>();
    }
    // The margin allows for a compaction pass that began earlier, and for clock drift.
    const bool is_recent =
        complete_at_ && (now() - *complete_at_).ms() < tombstone_retention_ms_ / 2;
    if (!is_recent && has_gaps(*page, copy_.end)) has_unchecked_gaps_ = true;
    const bool is_last = page->next >= (link_.is_once ? *goal_ : page->stable_end);
    if (!has_unchecked_gaps_ || (!is_last && page->next <= last_gap_)) co_return Result<void>();
    DLOG_CO_TRY_ASSIGN(const auto finding,
                       co_await link_.tombstones.run(config_.source, config_.target));
    if (finding.has_missed) {
        stale_end_ = copy_.end;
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
    DLOG_CO_TRY_ASSIGN(const client::CopyRange range,
                       at_target(co_await link_.writer.append(config_.target, std::move(wanted))));
    copy_ = {.start = range.start, .end = range.end};
    if (range.end != to) co_return false;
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

port::Task<Result<void>> PartitionCopy::complete_tree() {
    if (!config_.is_verified || !may_lack_leaves_) co_return Result<void>();
    DLOG_CO_TRY(co_await transfer::copy_leaves(link_.sites.source, link_.sites.target,
                                               {config_.source.topic, config_.source.partition},
                                               config_.mirror_source));
    may_lack_leaves_ = false;
    co_return Result<void>();
}

void PartitionCopy::note_progress(const Page& page) {
    error_.reset();
    has_followed_ = has_followed_ || copy_.end == page.next;
    if (!mark_ || copy_.end >= page.log.end) mark_ = {.end = page.log.end, .time = now()};
    if (copy_.end >= mark_->end) caught_up_at_ = std::exchange(mark_, std::nullopt)->time;
    is_done_ = link_.is_once && page.next >= *goal_;
}

PartitionStatus PartitionCopy::status() const {
    PartitionStatus status{.source_end = source_end_, .copy_end = copy_.end, .missed = missed_};
    if (!is_done_) status.behind = now() - caught_up_at_;
    if (error_ && (has_ended_ || !is_transient_copy_error(*error_) ||
                   now() - failing_since_ > kQuietFailure)) {
        status.problem = error_->text();
    }
    return status;
}

std::optional<Offset> PartitionCopy::checked_end() const {
    return witness_ && !has_diverged_ ? std::optional(copy_.end) : std::nullopt;
}

void PartitionCopy::note_source_end(Offset end) {
    source_end_ = end;
}

}  // namespace dlog::mirror
