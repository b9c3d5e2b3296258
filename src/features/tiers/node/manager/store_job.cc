// The steps of a TieredPartition that use the object store.

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "base/result.h"
#include "partition/commit_times.h"
#include "partition/tiered_log.h"
#include "port/entropy.h"
#include "tiers/node/manager/reused_offsets.h"
#include "tiers/node/manager/segment_upload.h"
#include "tiers/node/manager/tiered_partition.h"
#include "tiers/node/reader/verified_download.h"

namespace dlog::tiermanager {

using port::Task;

namespace {

constexpr Duration kQuorumWaitMax = seconds(5);
/// Further failed uploads are left to the search for orphans.
constexpr std::size_t kAbandonedMax = 2 * tiers::kPageEntriesMax;
/// A search for orphans that has met a copy of the cluster is repeated after at most this time.
constexpr Duration kConflictPauseMax = seconds(600);
/// One job verifies about this much before a local drop, so that it does not delay uploads.
constexpr std::uint64_t kVerifiedBytesMax = 256 << 20;

/// Checks the hashes of the parts of both objects that have offsets in [from, to).
Task<objects::Result<void>> verify_range(tierreader::Downloader downloader,
                                         tiers::RemoteSegment segment, Offset from, Offset to) {
    DLOG_CO_TRY_ASSIGN(const tiers::SegmentIndex index, co_await downloader.index(segment));
    for (std::size_t at = index.find_chunk(from);
         at < index.chunks.size() && index.chunk_start(at) < to; ++at) {
        DLOG_CO_TRY(co_await downloader.bytes_of(tiers::log_object_name(segment.id),
                                                 index.chunks[at].range));
    }
    for (const tiers::Section& section : index.sections) {
        if (section.end <= from || section.start >= to) continue;
        DLOG_CO_TRY(
            co_await downloader.bytes_of(tiers::index_object_name(segment.id), section.range));
    }
    co_return objects::Result<void>();
}

/// Succeeds if a segment that could not be checked, for `reason`, is damaged and may be uploaded
/// again. Otherwise it fails with that reason, and the next step if there is one.
Task<Result<void>> check_replaceable(Context* context, partition::PartitionPtr log,
                                     tiercoordinator::ListPtr list, tiers::RemoteSegment segment,
                                     std::string reason) {
    if (!log->leadership().is_here || log->config().tier.is_copy_disabled)
        co_return unexpected(std::move(reason));
    const auto has_manifest = co_await context->lists.check_history(list, log->log_start_offset());
    if (!has_manifest.value_or(false)) co_return unexpected(std::move(reason));
    const tierreader::Downloader downloader{&context->store, &context->core.ports.spawn};
    const auto verified = co_await downloader.verify(segment);
    if (verified || (verified.error().fault != objects::Fault::kNotFound &&
                     verified.error().fault != objects::Fault::kInvalid))
        co_return unexpected(std::move(reason));
    // The copy of a compacted log can only be replaced as a whole.
    const Offset local_start = log->local_log_start_offset();
    if (log->tier().has_remote_range() &&
        (log->config().compacts || segment.start() < local_start)) {
        co_return unexpected(verified.error().text + "; the records before offset " +
                             std::to_string(local_start.value) +
                             " are not on this node, so restore the object, or give them up with "
                             "dlog topic erase");
    }
    context->core.ports.log.warn("a remote segment is damaged; its records are uploaded again",
                                 {{"reason", verified.error().text}});
    co_return Result<void>();
}

}  // namespace

bool TieredPartition::needs_upload() const {
    const Offset from = unlisted_from();
    if (from < log_->local_log_start_offset()) return true;
    if (from >= log_->high_watermark()) return false;
    const tiers::LocalLog log = local();
    return tiers::is_upload_due(log,
                                {.from = from,
                                 .to = std::min(log_->tier().uploadable_end(), log.copyable_end()),
                                 .first_appended = from == aged_offset_ ? aged_time_ : log.now,
                                 .segment_bytes = context_.settings.segment_bytes,
                                 .segment_age = context_.settings.segment_age});
}

bool TieredPartition::may_need_rewrite() const {
    const storage::LogConfig& config = log_->config();
    const Offset cleaned = log_->tier().cleaned_to();
    if (!config.compacts || config.tier.is_copy_disabled || list_->is_empty() ||
        cleaned <= std::max(rewritten_at_, list_->start) || log_->tier().has_remote_range())
        return false;
    const tiers::Extent listed = list_->total();
    // A page does not record when its segments were uploaded, which was soon after their appends.
    const Timestamp copied = list_->pages.empty() ? list_->recent.front().id.created
                                                  : list_->pages.front().extent.last_append;
    // A tiny max.compaction.lag.ms must not upload the whole partition again after every record.
    storage::LogConfig bounded = config;
    bounded.max_compaction_lag_ms =
        std::max(config.max_compaction_lag_ms, context_.settings.segment_age.ms());
    const tiers::LocalLog log = local();
    return tiers::is_rewrite_due({bounded, log.segments, log.log_start, log.local_start, log.now},
                                 listed, std::max(copied, rewrite_time_));
}

bool TieredPartition::has_leader_work() const {
    if (!claim_) return false;
    return !is_checked_ || change_ || list_->start < log_->log_start_offset() ||
           list_->needs_manifest() || needs_topic_manifest_ || needs_page_ || !abandoned_.empty() ||
           context_.now() >= orphans_at_ || needs_upload() || may_need_rewrite();
}

/// A compacted log stays whole, but is compacted only below the limit.
Offset TieredPartition::wanted_drop_limit() const {
    const tiers::LocalLog log = local();
    if (log.config.compacts)
        return std::min(log.segments.back().base_offset, log_->high_watermark());
    return log.boundary_before(std::min(log.local_retention_end(), log_->high_watermark()));
}

bool TieredPartition::needs_drop() const {
    Offset wanted = wanted_drop_limit();
    if (is_leader_) {
        if (!is_checked_) return false;
        wanted = std::min(wanted, list_->end);
        if (!log_->config().compacts) wanted = local().boundary_before(wanted);
    }
    return wanted > std::max(drop_limit_, log_->local_log_start_offset()) &&
           poll_.is_over(context_.now());
}

bool TieredPartition::has_store_work() const {
    return is_writable() && store_job_.backoff.is_over(context_.now()) &&
           (has_leader_work() || needs_drop());
}

Task<bool> TieredPartition::run_store_job() {
    const Offset listed_before = unlisted_from();
    Result<void> outcome;
    if (has_leader_work()) outcome = co_await lead();
    // A full store rejects uploads, but the records that it has may still leave the disk.
    if (is_current() && is_writable() && needs_drop()) {
        auto dropped = co_await allow_drop();
        if (outcome) outcome = std::move(dropped);
    }
    end_job(store_job_, std::move(outcome));
    co_return unlisted_from() > listed_before;
}

TieredPartition::Step TieredPartition::lead() {
    // The retention job gives up the claim if tiering is turned off, which may happen at any wait.
    const auto may_go_on = [&] { return claim_ && is_current() && is_writable(); };
    if (change_) DLOG_CO_TRY(co_await send_change());
    if (may_go_on() && !is_checked_) DLOG_CO_TRY(co_await check_list());
    if (!is_checked_) co_return Result<void>();
    // Deletion must go on while uploads fail, because it is what makes room in a full store.
    Result<void> outcome;
    const auto note = [&](Result<void> step) {
        if (outcome) outcome = std::move(step);
    };
    if (may_go_on() && needs_page_) note(co_await expire_in_pages());
    if (may_go_on() && list_->start < log_->log_start_offset()) note(co_await trim());
    if (may_go_on() && may_need_rewrite()) {
        note(co_await rewrite());
    } else if (may_go_on() && needs_upload()) {
        note(co_await upload());
    }
    if (may_go_on() && list_->needs_manifest())
        note(adopt(co_await context_.lists.publish(claim())));
    if (may_go_on()) note(co_await tidy());
    co_return outcome;
}

Task<Result<TieredPartition::Segments>> TieredPartition::entries(Offset from, Offset to) {
    auto found = co_await context_.lists.entries_of(list_, from, to, tiers::kPageEntriesMax);
    if (!found) co_return unexpected(std::move(found.error().text));
    co_return *std::move(found);
}

Task<Result<bool>> TieredPartition::matches_log(tiers::RemoteSegment segment, Offset end) {
    const tierreader::Downloader downloader{&context_.store, &context_.core.ports.spawn};
    const auto index = co_await downloader.index(segment);
    if (!index) co_return failure(index.error());
    if (segment.log_bytes > 0) {
        const auto sized =
            co_await downloader.check_end(tiers::log_object_name(segment.id), segment.log_bytes);
        if (!sized) co_return failure(sized.error());
    }
    // The segments of a source cluster have its epochs, and are never local.
    if (segment.id.owner != context_.lists.owner_of(key())) co_return true;
    co_return end <= log_->high_watermark() &&
        tiers::epoch_at(index->epochs, end - 1) == log_->epoch_of(end - 1);
}

std::optional<Offset> TieredPartition::rescued_end() const {
    const node::TopicView* const topic = context_.core.view->find(key().topic);
    if (topic == nullptr) return std::nullopt;
    const auto& rescue = topic->partition(key().partition.value).rescue;
    return rescue.id.value == 0 ? std::nullopt : std::optional(rescue.end);
}

/// The objects may be the only copy of their records, so only an unclean recovery gives them up.
Result<void> TieredPartition::check_may_cut(const std::string& what) const {
    if (!is_current()) return unexpected("this node no longer leads the partition");
    if (rescued_end()) return {};
    return unexpected(what +
                      " does not match the log, which has probably lost files; save the "
                      "uploaded records with dlog tier recover, then turn tiering off and on");
}

/// A leader that went on after a failure would overwrite a newer manifest, or split the history
/// over two stores.
TieredPartition::Step TieredPartition::check_store() {
    const auto checked = co_await context_.lists.check_history(list_, log_->log_start_offset());
    if (checked) co_return Result<void>();
    is_checked_ = false;
    co_return unexpected(checked.error().text);
}

/// After an unclean recovery, the log may have lost listed records and reused their offsets.
TieredPartition::Step TieredPartition::check_list() {
    DLOG_CO_TRY(co_await check_store());
    // The log may have lost a move of its start. Only offsets that it has reused must stay.
    const Offset reused = rescued_end().value_or(log_->high_watermark());
    const Offset deleted = std::max(log_->local_log_start_offset(), reused);
    const Offset start = std::min({list_->start, deleted, log_->high_watermark()});
    DLOG_CO_TRY_ASSIGN(const bool is_newer,
                       co_await has_reused_offsets(&context_, log_, list_, start));
    DLOG_CO_TRY(co_await move_start(is_newer ? log_->local_log_start_offset() : start));
    if (list_->start > log_->log_start_offset()) {
        DLOG_CO_TRY(check_may_cut("the start of the remote segment list"));
        change_ = {.replaces_from = log_->log_start_offset()};
        DLOG_CO_TRY(co_await send_change());
    }
    // Remote-only records matched when they were dropped.
    Offset from = log_->local_log_start_offset();
    bool is_stale = list_->end > log_->high_watermark();
    if (list_->end > from) {
        DLOG_CO_TRY_ASSIGN(const Segments last, co_await entries(list_->end - 1, list_->end));
        for (const tiers::RemoteSegment& segment : last) {
            // After a failure, the search below finds the first damaged segment.
            const auto matches = co_await matches_log(segment, segment.end);
            if (matches.value_or(false)) from = segment.end;
            if (matches && !*matches) is_stale = true;
        }
    }
    while (from < list_->end) {
        DLOG_CO_TRY_ASSIGN(const Segments segments, co_await entries(from, list_->end));
        if (segments.empty()) break;
        auto segment = segments.begin();
        auto matches = co_await matches_log(*segment, segment->end);
        while (matches.value_or(false) && ++segment != segments.end())
            matches = co_await matches_log(*segment, segment->end);
        if (!matches) {
            if (is_stale) DLOG_CO_TRY(check_may_cut("the end of the remote segment list"));
            DLOG_CO_TRY(
                co_await check_replaceable(&context_, log_, list_, *segment, matches.error()));
            co_return co_await rewrite(segment->start());
        }
        if (!*matches) {
            DLOG_CO_TRY(co_await cut_list(*segment));
            break;
        }
        from = segments.back().end;
    }
    is_checked_ = claim_.has_value();
    co_return adopt(list_);
}

TieredPartition::Step TieredPartition::cut_list(tiers::RemoteSegment first_stale) {
    DLOG_CO_TRY(check_may_cut(tiers::log_object_name(first_stale.id)));
    context_.core.ports.log.warn(
        "unlisting remote segments whose records the log lost in an unclean recovery",
        {{"first_object", tiers::log_object_name(first_stale.id)}, {"end_offset", list_->end}});
    // Records below the log start cannot be read, so the replacement must be able to begin there.
    if (first_stale.start() < log_->log_start_offset()) DLOG_CO_TRY(co_await trim());
    const Offset local_start = log_->local_log_start_offset();
    const Offset from = std::max(first_stale.start(), list_->start);
    Segments kept;
    if (from < local_start) {
        // The front of the segment is valid, and its records are nowhere else.
        const tierreader::Downloader downloader{&context_.store, &context_.core.ports.spawn};
        auto index = co_await downloader.index(first_stale);
        if (!index) co_return failure(index.error());
        auto aborted = std::move(index->aborted);
        // A transaction stays aborted even if the log has lost its marker.
        const auto first_offset = &storage::AbortedTransaction::first_offset;
        for (const auto& ended : log_->tier().aborted_in(local_start, log_->high_watermark())) {
            if (std::ranges::find(aborted, ended.first_offset, first_offset) == aborted.end())
                aborted.push_back(ended);
        }
        std::ranges::sort(aborted, {}, &storage::AbortedTransaction::marker_offset);
        DLOG_CO_TRY(
            co_await upload_range(from, local_start, UINT64_MAX, std::move(aborted), &kept));
    }
    change_ = {.segments = std::move(kept), .replaces_from = from};
    co_return co_await send_change();
}

TieredPartition::Step TieredPartition::trim() {
    const Offset start = log_->log_start_offset();
    if (!co_await log_->start_committed(start, context_.now() + kQuorumWaitMax))
        co_return unexpected("a quorum of replicas must store the new log start offset");
    co_return adopt(co_await context_.lists.trim(claim(), start));
}

TieredPartition::Step TieredPartition::upload() {
    const Offset from = list_->end;
    if (from < log_->log_start_offset()) co_return Result<void>();
    if (from < log_->local_log_start_offset()) {
        // A recovery may still be listing the source's segments.
        DLOG_CO_TRY(adopt(co_await context_.lists.get(key())));
        if (list_->end > from) co_return Result<void>();
        co_return unexpected(
            "the offsets from " + std::to_string(from.value) + " to " +
            std::to_string(log_->local_log_start_offset().value) +
            " are neither on this node nor listed; move the leadership to a replica that has them, "
            "or delete them with DeleteRecords");
    }
    const Offset limit = std::min(log_->tier().uploadable_end(), local().copyable_end());
    Segments segments;
    auto uploaded = co_await upload_range(from, limit, context_.settings.segment_bytes,
                                          log_->tier().aborted_in(from, limit), &segments);
    // Retention may overtake a slow upload.
    if (!uploaded) co_return from < log_->log_start_offset() ? Result<void>() : uploaded;
    change_ = {.segments = std::move(segments)};
    co_return co_await send_change();
}

/// Uploads listed records again, and replaces their entries at once, because other replicas may
/// have dropped them. A compacted log is replaced as a whole: a mix of two versions could have a
/// record without the tombstone that cancels it. Any other log is replaced from `damaged` on.
TieredPartition::Step TieredPartition::rewrite(Offset damaged) {
    if (list_->start < log_->log_start_offset()) DLOG_CO_TRY(co_await trim());
    Offset start = list_->start;
    if (start != log_->log_start_offset()) co_return Result<void>();
    const Offset cleaned = log_->tier().cleaned_to();
    // Compaction pauses, or it could remove a tombstone whose record is uploaded already.
    drop_limit_ = {};
    log_->keep_from(partition::Holder::kTier, drop_limit_);
    if (!log_->config().compacts) {
        start = std::max(start, damaged);
        if (start < log_->local_log_start_offset() || start >= list_->end) co_return Result<void>();
    }
    const std::uint64_t size_bytes =
        std::max(context_.settings.segment_bytes,
                 2 * log_->status().size_bytes / tiers::kPageEntriesMax + 1);
    Segments segments;
    Result<void> outcome;
    // Compaction may have removed a record in favour of one after the list's end.
    const Offset end = std::min(list_->end, log_->high_watermark());
    for (Offset from = start; outcome &&
                              from < std::max(end, log_->commit_times().compacted_end()) &&
                              segments.size() < tiers::kPageEntriesMax;) {
        const Offset limit = log_->tier().uploadable_end();
        if (limit <= from) {
            outcome = unexpected("the replicas have not synced the records yet");
            break;
        }
        outcome = co_await upload_range(from, limit, size_bytes,
                                        log_->tier().aborted_in(from, limit), &segments);
        if (outcome) from = segments.back().end;
    }
    if (!outcome) {
        for (const tiers::RemoteSegment& segment : segments) abandoned_.push_back(segment.id);
        co_return outcome;
    }
    rewritten_at_ = cleaned;
    rewrite_time_ = local().now;
    change_ = {.segments = std::move(segments), .replaces_from = start};
    co_return co_await send_change();
}

TieredPartition::Step TieredPartition::upload_range(
    Offset from, Offset limit, std::uint64_t size_bytes,
    std::vector<storage::AbortedTransaction> aborted, Segments* segments) {
    const port::Ports& ports = context_.core.ports;
    const tiers::SegmentId id{.owner = context_.lists.owner_of(key()),
                              .start = from,
                              .claim = claim().id,
                              .created = context_.core.shard.wall_now(),
                              .random = ports.entropy.next()};
    auto segment = co_await upload_segment(
        &context_, log_,
        {.id = id, .limit = limit, .size_bytes = size_bytes, .aborted = std::move(aborted)});
    if (segment) {
        // This follows the upload, because the store may be replaced at any time.
        auto checked = co_await check_store();
        if (!checked) segment = unexpected(std::move(checked.error()));
    }
    if (!segment) {
        if (abandoned_.size() < kAbandonedMax) abandoned_.push_back(id);
        co_return unexpected(std::move(segment.error()));
    }
    context_.counters.uploaded_bytes += segment->log_bytes + segment->meta_bytes;
    ++context_.counters.uploaded_segments;
    segments->push_back(*std::move(segment));
    co_return Result<void>();
}

TieredPartition::Step TieredPartition::send_change() {
    const Change change = *change_;
    if (change.replaces_from) {
        DLOG_CO_TRY(adopt(
            co_await context_.lists.replace_tail(claim(), *change.replaces_from, change.segments)));
    } else {
        DLOG_CO_TRY(adopt(co_await context_.lists.add(claim(), change.segments)));
    }
    change_.reset();
    co_return Result<void>();
}

TieredPartition::Step TieredPartition::tidy() {
    if (std::exchange(needs_topic_manifest_, false) && key().partition == PartitionId(0)) {
        const auto published = co_await context_.lists.publish_topic(claim());
        if (!published) {
            needs_topic_manifest_ = true;
            co_return unexpected(published.error().text);
        }
    }
    while (!abandoned_.empty()) {
        auto removed = co_await context_.store.remove(tiers::log_object_name(abandoned_.back()));
        if (removed)
            removed = co_await context_.store.remove(tiers::index_object_name(abandoned_.back()));
        if (!removed) co_return failure(removed.error());
        abandoned_.pop_back();
    }
    if (context_.now() < orphans_at_) co_return Result<void>();
    const auto orphans = co_await context_.lists.remove_orphans(key());
    // This lasts until the operator acts, and a failure of every job would slow the uploads.
    if (!orphans && orphans.error().fault == tiers::ListFault::kConflict)
        orphans_at_ = context_.now() + std::min(context_.settings.orphan_age, kConflictPauseMax);
    if (!orphans) co_return unexpected(orphans.error().text);
    // A deposed leader that is still working must not abort its successor's upload.
    if (log_->may_serve_reads() && is_current()) {
        const tiers::Owner owner = context_.lists.owner_of(key());
        auto removed = co_await context_.store.remove_unfinished(tiers::object_prefix(owner));
        if (removed && owner.partition == PartitionId(0)) {
            removed = co_await context_.store.remove_unfinished(
                tiers::topic_manifest_prefix(owner.cluster_id, owner.topic_id));
        }
        if (!removed) co_return failure(removed.error());
    }
    orphans_at_ = context_.now() + context_.settings.orphan_age;
    co_return Result<void>();
}

/// The objects are checked only now, so that nothing is dropped after the store has vanished.
TieredPartition::Step TieredPartition::allow_drop() {
    const node::MetadataPtr view = context_.core.view;
    context_.extend(poll_);
    DLOG_CO_TRY(adopt(co_await context_.lists.get(key())));
    const bool compacts = log_->config().compacts;
    const Offset local_start = log_->local_log_start_offset();
    if (list_->state != tiers::ListState::kActive || list_->start > local_start)
        co_return Result<void>();
    Offset limit = std::min(wanted_drop_limit(), list_->end);
    if (!compacts) limit = local().boundary_before(limit);
    if (limit <= std::max(drop_limit_, local_start)) co_return Result<void>();
    const Offset from = compacts ? limit - 1 : local_start;
    DLOG_CO_TRY_ASSIGN(const Segments segments, co_await entries(from, limit));
    Offset checked;
    std::uint64_t verified_bytes = 0;
    for (const tiers::RemoteSegment& segment : segments) {
        const Offset end = std::min(segment.end, limit);
        auto matches = co_await matches_log(segment, end);
        // Reading every upload back at once would double its cost, and find little.
        const std::int64_t age_ms = local().now.ms - segment.id.created.ms;
        if (matches.value_or(false) && !compacts && end > drop_limit_ &&
            (is_leader_ || context_.settings.followers_verify) &&
            age_ms > context_.settings.segment_age.ms()) {
            const tierreader::Downloader downloader{&context_.store, &context_.core.ports.spawn};
            const auto verified =
                co_await verify_range(downloader, segment, std::max(from, drop_limit_), end);
            if (!verified) matches = failure(verified.error());
            verified_bytes += segment.log_bytes;
        }
        if (!matches) {
            if (!claim_ || change_) co_return unexpected(std::move(matches.error()));
            DLOG_CO_TRY(
                co_await check_replaceable(&context_, log_, list_, segment, matches.error()));
            co_return co_await rewrite(segment.start());
        }
        // A follower waits until its leader has cut the list.
        if (!*matches && is_leader_) {
            co_return unexpected("the leader epochs of " + tiers::log_object_name(segment.id) +
                                 " differ from those of the log, so the local records are kept");
        }
        if (!*matches) break;
        checked = end;
        if (verified_bytes >= kVerifiedBytesMax && local().boundary_before(end) > from) break;
    }
    // Tiering may have been turned off and on during these reads, which deletes the objects.
    if (view->find(key().topic) != context_.core.view->find(key().topic)) co_return Result<void>();
    if (checked <= drop_limit_ || !is_current() || !is_writable()) co_return Result<void>();
    poll_.reset();
    drop_limit_ = checked;
    log_->keep_from(partition::Holder::kTier, drop_limit_);
    if (!compacts) co_await log_->apply_retention();
    co_return Result<void>();
}

}  // namespace dlog::tiermanager
