// The steps of a TieredPartition that claim its list and move its log start.

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "base/result.h"
#include "control/catalog_calls.h"
#include "node/health.h"
#include "partition/commit_times.h"
#include "partition/tiered_log.h"
#include "port/entropy.h"
#include "record/copy.h"
#include "tiers/node/manager/reused_offsets.h"
#include "tiers/node/manager/tier_store.h"
#include "tiers/node/manager/tiered_partition.h"

namespace dlog::tiermanager {

using port::Task;

namespace {

constexpr Duration kCommitWaitMax = seconds(5);
/// The first search for orphans comes within this time, because leaders may not last a day.
constexpr Duration kFirstOrphanSearchMax = seconds(3600);

/// A node without a metadata lease may have missed a legal hold, or a longer retention.
Offset expirable_end(const node::Core& core, const partition::Partition& log) {
    if (!node::has_metadata_lease(core)) return log.log_start_offset();
    return std::min(log.high_watermark(), log.tier().protected_from());
}

}  // namespace

bool TieredPartition::needs_age() const {
    const Offset from = unlisted_from();
    return is_leader_ && is_writable() && from != aged_offset_ && from < log_->high_watermark() &&
           from >= log_->local_log_start_offset();
}

bool TieredPartition::needs_disabling() const {
    return !log_->config().tier.is_enabled && !is_disabled_;
}

bool TieredPartition::has_retention_work() const {
    if (needs_age()) return true;
    if (!retention_job_.backoff.is_over(context_.now())) return false;
    return needs_disabling() ||
           (is_leader_ && is_writable() && (!claim_ || context_.now() >= retention_at_));
}

Task<bool> TieredPartition::run_retention_job() {
    if (needs_age()) co_await read_age();
    if (!retention_job_.backoff.is_over(context_.now())) co_return false;
    Result<void> outcome;
    if (needs_disabling()) outcome = co_await disable();
    if (is_leader_ && is_writable() && !claim_) outcome = co_await acquire_claim();
    if (is_leader_ && is_writable() && context_.now() >= retention_at_) {
        auto expired = co_await expire();
        if (outcome) outcome = std::move(expired);
    }
    end_job(retention_job_, std::move(outcome));
    co_return false;
}

Task<void> TieredPartition::read_age() {
    const Offset from = unlisted_from();
    const auto page = co_await log_->commit_times().read_index(from);
    const tiers::LocalLog log = local();
    aged_offset_ = from;
    // The commit index may have lost the record's entry.
    aged_time_ = std::min(log.now, log.segment_with(from).last_append);
    if (!page || page->start > from || page->end() <= from) co_return;
    const Timestamp committed{Duration{page->find(from)->latest.value}.ms()};
    if (committed.ms > 0) aged_time_ = std::min(log.now, committed);
}

TieredPartition::Step TieredPartition::acquire_claim() {
    if (!is_current()) co_return Result<void>();
    DLOG_CO_TRY(adopt(co_await context_.lists.claim(key(), leader_term(context_.core, *log_))));
    const tiers::ClaimId claim = list_->claim;
    if (is_writable()) DLOG_CO_TRY(co_await continue_behind_list());
    claim_ = claim;
    change_.reset();
    needs_topic_manifest_ = true;
    const auto spread = std::min(context_.settings.orphan_age, kFirstOrphanSearchMax).ns;
    const auto delay = context_.core.ports.entropy.next() % static_cast<std::uint64_t>(spread + 1);
    orphans_at_ = context_.now() + nanoseconds(static_cast<std::int64_t>(delay));
    co_return Result<void>();
}

/// A log that has lost its end gets the listed records back, unless it has reused their offsets.
TieredPartition::Step TieredPartition::continue_behind_list() {
    const Offset start = list_->start;
    const Offset end = list_->end;
    if (end > log_->log_end_offset() && is_freshly_rescued(context_.core, *log_)) {
        DLOG_CO_TRY_ASSIGN(
            const bool is_newer,
            co_await has_reused_offsets(&context_, log_, list_, log_->log_end_offset()));
        if (is_newer) co_return Result<void>();
    }
    const bool is_empty = log_->local_log_start_offset() == log_->log_end_offset();
    const node::TopicView* const topic = context_.core.view->find(key().topic);
    if (end <= log_->log_end_offset() || !is_current() || topic == nullptr ||
        log_->config().compacts || topic->config.verification ||
        !(is_empty || is_freshly_rescued(context_.core, *log_)))
        co_return Result<void>();
    context_.core.ports.log.warn(
        "the log has lost records that the object store has; it continues "
        "behind them",
        {{"topic", topic->topic->name},
         {"partition", key().partition},
         {"log_end_offset", log_->log_end_offset()},
         {"uploaded_end_offset", end}});
    log_->tier().set_listed_end(end);
    partition::Result<partition::Admitted> admitted;
    while (admitted && log_->log_end_offset() < end) {
        admitted =
            log_->append_remote(std::min(end, log_->log_end_offset() + record::kCopiedOffsetsMax));
    }
    partition::Result<void> done;
    if (admitted) done = co_await log_->committed(*admitted, context_.now() + kCommitWaitMax);
    if (admitted && done) co_return co_await move_start(start);
    log_->tier().set_listed_end({});
    co_return unexpected(
        "cannot extend the log to the end of the remote segment list: " +
        std::string(partition::error_name(admitted ? done.error() : admitted.error())));
}

TieredPartition::Step TieredPartition::disable() {
    if (is_leader_) DLOG_CO_TRY(adopt(co_await context_.lists.get(key())));
    const bool is_active = is_leader_ && list_->state == tiers::ListState::kActive;
    if (is_active || log_->tier().has_remote_range()) {
        // A node with old metadata must not delete the objects of a topic that is tiered by now.
        const Instant deadline = context_.now() + kCommitWaitMax;
        if (!co_await control::catch_up_with_controller(&context_.core, deadline))
            co_return unexpected("the controller must confirm that tiered storage is off");
        if (log_->config().tier.is_enabled || !is_current()) co_return Result<void>();
        DLOG_CO_TRY(co_await move_start(log_->local_log_start_offset()));
        if (is_leader_ && !co_await log_->start_committed(log_->log_start_offset(), deadline))
            co_return unexpected("a quorum of replicas must store the new log start offset");
    }
    if (is_active) {
        DLOG_CO_TRY(co_await acquire_claim());
        if (log_->config().tier.is_enabled || !claim_) co_return Result<void>();
        // Without a claim, the store job stays idle even if tiering is turned on meanwhile.
        const tiercoordinator::Claim last = claim();
        claim_.reset();
        is_checked_ = false;
        log_->tier().set_listed_end({});
        DLOG_CO_TRY(adopt(co_await context_.lists.disable(last)));
    }
    claim_.reset();
    change_.reset();
    is_checked_ = false;
    is_disabled_ = !log_->config().tier.is_enabled;
    co_return Result<void>();
}

TieredPartition::Step TieredPartition::expire() {
    // Remote-only records cannot expire while the list is unknown, and so neither can later ones.
    const tiers::SegmentList none;
    const tiers::SegmentList& list = claim_ ? *list_ : none;
    const tiers::LocalLog log = local();
    tiers::RetentionScan scan(log, list, is_checked_);
    const auto has_expired = [&](const tiers::Extent& extent) { return scan.expire(extent); };
    if (std::ranges::all_of(list.pages, has_expired, &tiers::ListPage::extent)) {
        for (const tiers::RemoteSegment& segment : list.recent) {
            if (!scan.expire(tiers::extent_of(segment))) break;
        }
    } else if (scan.may_expire_more()) {
        needs_page_ = true;
    }
    if (claim_) retention_at_ = context_.now() + context_.core.config.retention_interval;
    co_return co_await move_start(std::min(scan.finish(log), expirable_end(context_.core, *log_)));
}

TieredPartition::Step TieredPartition::expire_in_pages() {
    using tiercoordinator::Visit;
    needs_page_ = false;
    const tiercoordinator::ListPtr list = list_;
    tiers::RetentionScan scan(local(), *list, is_checked_);
    const storage::LogConfig config = log_->config();
    const auto visited = co_await context_.lists.visit(
        list, Offset{}, [&](const tiers::Extent& extent, const tiers::RemoteSegment* segment) {
            if (scan.expire(extent)) return Visit::kNext;
            return segment == nullptr && scan.may_expire_more() ? Visit::kOpen : Visit::kStop;
        });
    // The operator may have raised the retention while a slow store was read.
    if (config == log_->config())
        DLOG_CO_TRY(co_await move_start(
            std::min(scan.finish(local()), expirable_end(context_.core, *log_))));
    if (!visited) co_return unexpected(visited.error().text);
    co_return Result<void>();
}

}  // namespace dlog::tiermanager
