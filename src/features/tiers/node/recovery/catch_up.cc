#include "tiers/node/recovery/catch_up.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/hybrid_conversions.h"
#include "base/result.h"
#include "metadata/mirror_source.h"
#include "metadata/settings/retention_lock.h"
#include "metadata/settings/tiering.h"
#include "partition/commit_times.h"
#include "partition/tiered_log.h"
#include "record/copy.h"
#include "tiers/node/coordinator/list_objects.h"
#include "tiers/node/coordinator/segment_lists.h"
#include "tiers/node/manager/tier_manager.h"
#include "tiers/node/manager/tier_store.h"
#include "tiers/node/reader/verified_download.h"
#include "tiers/node/recovery/source.h"

namespace dlog::tierrecovery {

using port::Task;
using tiers::RemoteSegment;

namespace {

/// A round that times out is repeated, so this only bounds how long it delays a shutdown.
constexpr Duration kCommitWait = seconds(5);
constexpr std::string_view kRecoverAgain = "; delete the topic, and run `dlog tier recover` again";

/// The errors of the components convert implicitly, so that DLOG_CO_TRY can propagate them.
struct Failure {
    Failure(std::string what) : text(std::move(what)) {}
    Failure(const objects::Error& error) : text(tiercoordinator::text_of(error)) {}
    Failure(const tiercoordinator::Error& error) : text(error.text) {}
    Failure(partition::Error error)
        : text("cannot extend the log: " + std::string(partition::error_name(error))) {}
    std::string text;
};
template <class T>
using Outcome = std::expected<T, Failure>;

/// Returns the bytes of the batches that end after `from`, which `check_batches` has accepted.
Buffer batches_after(const Buffer& chunk, Offset from) {
    for (record::BatchSplitter splitter(chunk.view()); !splitter.rest().empty();) {
        const ByteView rest = splitter.rest();
        if ((*splitter.next())->header.next_offset() > from) return chunk.slice_of(rest);
    }
    return {};
}

bool lacks_records(const record::RunBatch& batch) {
    return batch.header.record_count != batch.header.next_offset().since(batch.header.base_offset);
}

class Round {
  public:
    Round(node::Core& core, partition::Partition& log, const port::StopSignal& stopping)
        : core_(core),
          log_(log),
          stopping_(stopping),
          lists_(core.part<tiercoordinator::SegmentLists>()),
          key_{log.key().topic_id, log.key().partition},
          view_(core.view),
          topic_(view_->find(key_.topic)),
          epoch_(log.leader_epoch()) {}

    Task<Outcome<bool>> run() {
        if (topic_ == nullptr) co_return true;
        const auto source = Source::parse(metadata::tiering_of(topic_->topic->configs, {}).source);
        if (!source) co_return fail("remote.source is not of the form CLUSTER/TOPIC-ID");
        source_ = *source;
        store_ = tiermanager::store_of(core_);
        if (store_ == nullptr) co_return fail("the node has no object store; start it with --tier");
        DLOG_CO_TRY(co_await committed(log_.whole_log()));
        const bool was_following = is_following();
        if (!was_following) {
            if (!log_.tier().has_remote_range()) co_return true;
            DLOG_CO_TRY_ASSIGN(const auto list, co_await lists_.get(key_));
            if (list->end >= log_.local_log_start_offset()) co_return true;
            DLOG_CO_TRY(co_await check_nothing_uploaded());
        }
        DLOG_CO_TRY(co_await read_source());
        // The cleanup policy of a downloaded topic may have changed since.
        if (was_following &&
            (log_.config().compacts || log_.log_end_offset() > log_.local_log_start_offset())) {
            DLOG_CO_TRY(co_await download());
        } else {
            DLOG_CO_TRY(co_await adopt());
        }
        co_return false;
    }

  private:
    static std::unexpected<Failure> fail(std::string text) {
        return std::unexpected(Failure(std::move(text)));
    }
    [[nodiscard]] tiers::Owner owner() const {
        return {source_.cluster_id, source_.topic_id, key_.partition};
    }
    /// A promotion first changes `mirror.source`, and then relies on the log's end not moving.
    [[nodiscard]] bool is_following() const {
        const node::TopicView* const now = core_.view->find(key_.topic);
        return now != nullptr &&
               metadata::mirror_source_of(now->topic->configs) == source_.mirror_source();
    }
    [[nodiscard]] bool is_protected() const { return !metadata::check_unprotected(*topic_->topic); }
    [[nodiscard]] bool may_append() const {
        return is_following() && !stopping_.is_raised() && log_.leader_epoch() == epoch_;
    }
    [[nodiscard]] Instant deadline() const { return core_.ports.clock.now() + kCommitWait; }

    Task<Outcome<void>> committed(partition::Result<partition::Admitted> admitted) {
        if (!admitted) co_return unexpected(admitted.error());
        DLOG_CO_TRY(co_await log_.committed(*admitted, deadline()));
        co_return {};
    }

    /// A promoted topic uploads only after its list is complete. From then on, remote offsets may
    /// be its own, and the source may have other records there.
    Task<Outcome<void>> check_nothing_uploaded() {
        const std::string prefix = tiers::object_prefix(lists_.owner_of(key_));
        DLOG_CO_TRY_ASSIGN(const auto entries, co_await store_->list(prefix));
        for (const objects::Entry& entry : entries) {
            if (!tiers::parse_object_name(entry.name)) continue;
            co_return fail(
                "the remote segment list lacks uploaded records in " + prefix +
                ": __tiers has lost records; run `dlog tier recover` on another cluster");
        }
        co_return {};
    }

    Task<Outcome<void>> read_source() {
        DLOG_CO_TRY_ASSIGN(auto newest,
                           co_await tiercoordinator::read_partition_manifest(store_, owner()));
        if (!newest.manifest) {
            co_return fail(store_->location() + std::string(kNoSourceText) +
                           tiers::partition_manifest_prefix(owner()) +
                           "; check the node's --tier, and that the source topic still exists");
        }
        listed_ = std::move(newest.manifest->list);
        if (listed_.is_retired()) {
            co_return fail("the source " + source_.text() + " was deleted or is no longer tiered");
        }
        if (listed_.end > kSourceEndMax)
            co_return fail(newest.name + " has too high an end offset");
        DLOG_CO_TRY_ASSIGN(const auto topic, co_await tiercoordinator::read_topic_manifest(
                                                 store_, source_.cluster_id, source_.topic_id));
        start_ = listed_.start;
        const auto number = static_cast<std::size_t>(key_.partition.value);
        if (topic.manifest && number < topic.manifest->start_offsets.size()) {
            start_ = std::clamp(topic.manifest->start_offsets[number], start_, listed_.end);
        }
        co_return {};
    }

    /// Returns the source's next segments that end after `from`, at most kPageEntriesMax.
    Task<Outcome<std::vector<RemoteSegment>>> segments_after(Offset from) {
        const auto page = std::ranges::find_if(
            listed_.pages, [from](const tiers::ListPage& one) { return one.extent.end > from; });
        std::vector<RemoteSegment> segments = listed_.recent;
        if (page != listed_.pages.end()) {
            DLOG_CO_TRY_ASSIGN(segments,
                               co_await tiercoordinator::read_page(store_, owner(), *page));
        }
        std::erase_if(segments, [from](const RemoteSegment& one) { return one.end <= from; });
        if (segments.size() > tiers::kPageEntriesMax) segments.resize(tiers::kPageEntriesMax);
        co_return segments;
    }

    Task<Outcome<void>> move_start() {
        const Offset reached =
            is_following() ? log_.high_watermark() : log_.local_log_start_offset();
        const Offset wanted = std::min(start_, reached);
        if (wanted > log_.log_start_offset() && !keeps_records_)
            DLOG_CO_TRY(co_await log_.delete_records(wanted));
        DLOG_CO_TRY(co_await log_.start_committed(log_.log_start_offset(), deadline()));
        co_return {};
    }

    // The functions below refer to the source's segments, without downloading them.

    Task<Outcome<void>> extend_log(Offset end) {
        while (log_.log_end_offset() < end && may_append()) {
            const Offset step = std::min(end, log_.log_end_offset() + record::kCopiedOffsetsMax);
            DLOG_CO_TRY(co_await committed(log_.append_remote(step)));
        }
        co_return {};
    }

    /// An unclean recovery of the source can replace segments that this list already has.
    Task<Outcome<void>> check_same_history(tiercoordinator::ListPtr list) {
        if (list->is_empty() || list->end <= listed_.start) co_return {};
        DLOG_CO_TRY_ASSIGN(const auto last, co_await lists_.find(key_, list->end - 1));
        DLOG_CO_TRY_ASSIGN(const auto theirs, co_await segments_after(list->end - 1));
        if (!last || (!theirs.empty() && theirs.front().id == last->id)) co_return {};
        co_return fail("the source no longer lists " + tiers::log_object_name(last->id) +
                       ", probably after an unclean recovery" + std::string(kRecoverAgain));
    }

    Task<Outcome<void>> adopt() {
        DLOG_CO_TRY(co_await extend_log(start_));
        DLOG_CO_TRY(co_await move_start());
        if (log_.leader_epoch() != epoch_) co_return {};
        const tiers::LeaderTerm term = tiermanager::leader_term(core_, log_);
        DLOG_CO_TRY_ASSIGN(auto list, co_await lists_.claim(key_, term));
        const tiercoordinator::Claim claim{key_, list->claim};
        if (const Offset start = log_.log_start_offset(); list->start < start) {
            DLOG_CO_TRY_ASSIGN(list, co_await lists_.trim(claim, start));
        }
        if (list->end != listed_.end) DLOG_CO_TRY(co_await check_same_history(list));
        while (list->end < listed_.end && !stopping_.is_raised()) {
            DLOG_CO_TRY_ASSIGN(auto segments, co_await segments_after(list->end));
            if (!segments.empty()) DLOG_CO_TRY(co_await extend_log(segments.back().end));
            const Offset limit = std::min(log_.local_log_start_offset(), log_.high_watermark());
            std::erase_if(segments, [limit](const RemoteSegment& one) { return one.end > limit; });
            if (segments.empty()) break;
            for (RemoteSegment& one : segments) one.earliest_commit = one.latest_commit = {};
            DLOG_CO_TRY_ASSIGN(list, co_await lists_.add(claim, std::move(segments)));
        }
        tiermanager::report_source_list(core_, log_, list);
        co_return {};
    }

    // The functions below download a compacted topic, which must be whole on disk.

    Task<Outcome<void>> download() {
        is_resumed_ = log_.log_end_offset() > start_;
        keeps_records_ = is_protected() && log_.log_start_offset() < log_.log_end_offset();
        while (log_.log_end_offset() < listed_.end && may_append()) {
            DLOG_CO_TRY_ASSIGN(const auto segments, co_await segments_after(log_.log_end_offset()));
            if (segments.empty()) DLOG_CO_TRY(co_await append_gap(listed_.end));
            for (const RemoteSegment& segment : segments) {
                if (may_append()) DLOG_CO_TRY(co_await download_segment(&segment));
            }
        }
        co_return co_await move_start();
    }

    Task<Outcome<void>> download_segment(const RemoteSegment* segment) {
        const tierreader::Downloader downloader{store_, &core_.ports.spawn};
        DLOG_CO_TRY_ASSIGN(const tiers::SegmentIndex index, co_await downloader.index(*segment));
        DLOG_CO_TRY_ASSIGN(must_be_whole_, co_await may_lack_tombstones(segment, &index));
        for (std::size_t number = index.find_chunk(log_.log_end_offset());
             number < index.chunks.size() && may_append(); ++number) {
            DLOG_CO_TRY_ASSIGN(const Buffer chunk,
                               co_await downloader.chunk(segment->id, &index, number));
            const Offset end = index.chunks[number].end;
            DLOG_CO_TRY(co_await append_gap(Offset(end.value - record::kCopiedOffsetsMax)));
            DLOG_CO_TRY(co_await append(segment, batches_after(chunk, log_.log_end_offset()), end));
            // A later round could not move the start anymore.
            if (is_protected() && start_ > log_.log_start_offset())
                DLOG_CO_TRY(co_await move_start());
        }
        DLOG_CO_TRY(co_await append_gap(Offset(segment->end.value - record::kCopiedOffsetsMax)));
        co_return co_await append(segment, {}, segment->end);
    }

    Task<Outcome<void>> append_gap(Offset end) {
        while (log_.log_end_offset() < end && may_append()) {
            const Offset step = std::min(end, log_.log_end_offset() + record::kCopiedOffsetsMax);
            DLOG_CO_TRY(co_await append(nullptr, {}, step));
        }
        co_return {};
    }

    /// True if the source may have removed a tombstone from the rest of the segment (KIP-534),
    /// after an earlier round downloaded the record that it cancels.
    Task<Outcome<bool>> may_lack_tombstones(const RemoteSegment* segment,
                                            const tiers::SegmentIndex* index) {
        const Timestamp written = segment->id.created;
        if (!is_resumed_ || written < timestamp_of(topic_->topic->catalog.created_at))
            co_return false;
        const Offset from = log_.log_end_offset();
        HybridTime oldest = segment->earliest_commit;
        for (const tiers::Section& section : index->sections) {
            if (section.kind != tiers::SectionKind::kCommitPage) continue;
            if (from < section.start || from >= section.end) continue;
            const tierreader::Downloader downloader{store_, &core_.ports.spawn};
            DLOG_CO_TRY_ASSIGN(const auto page,
                               co_await downloader.commit_page(segment->id, section));
            if (from >= page.start && from < page.end()) oldest = page.find(from)->earliest;
        }
        co_return written.ms - timestamp_of(oldest).ms >= log_.config().delete_retention_ms;
    }

    /// Appends `batches`, and empty batches for the other offsets up to `end`. `segment` is null
    /// only if there are no batches.
    Task<Outcome<void>> append(const RemoteSegment* segment, Buffer batches, Offset end) {
        const Offset from = log_.log_end_offset();
        if (from >= end || !may_append()) co_return {};
        record::Result<record::BatchRun> run;
        co_await core_.ports.spawn.offload([&] {
            record::ReaderScratch scratch;
            run = record::split_copy(std::move(batches), from, end);
            for (std::size_t i = 0; run && i < run->size(); ++i) {
                const auto valid = record::validate_for_copy((*run)[i].bytes.view(), scratch);
                if (!valid) run = unexpected(valid.error());
            }
        });
        const std::string name =
            segment == nullptr ? source_.text() : tiers::log_object_name(segment->id);
        if (!run) {
            co_return fail(
                name + " has an invalid batch: " + std::string(record::error_text(run.error())));
        }
        if (log_.log_end_offset() != from || !may_append()) co_return fail("the log has changed");
        if (log_.commit_times().open_transactions().size() > partition::kOpenTransactionsMax) {
            co_return fail(name + " has too many open transactions");
        }
        const bool is_compacted = std::ranges::any_of(*run, lacks_records);
        if (is_compacted && segment != nullptr && must_be_whole_) {
            co_return fail("the source has compacted " + name +
                           " before it was downloaded, so deleted keys could remain" +
                           std::string(kRecoverAgain));
        }
        const auto admitted = log_.append_copy(*run);
        if (admitted && is_compacted) log_.commit_times().inherit_compacted_end(listed_.end);
        co_return co_await committed(admitted);
    }

    node::Core& core_;
    partition::Partition& log_;
    const port::StopSignal& stopping_;
    tiercoordinator::SegmentLists& lists_;
    const tiers::PartitionKey key_;
    const node::MetadataPtr view_;  ///< Keeps `topic_` alive.
    const node::TopicView* const topic_;
    const LeaderEpoch epoch_;
    Source source_;
    objects::Store* store_ = nullptr;
    tiers::SegmentList listed_;  ///< The source's list.
    Offset start_;             ///< The source's log start offset, or the end of its last TRUNCATE.
    bool is_resumed_ = false;  ///< An earlier round has downloaded records.
    /// A retention lock or a legal hold overrides `start_` for the records of earlier rounds.
    bool keeps_records_ = false;
    bool must_be_whole_ = false;  ///< `may_lack_tombstones` of the current segment.
};

}  // namespace

Task<std::expected<bool, std::string>> catch_up(node::Core* core, partition::PartitionPtr log,
                                                const port::StopSignal* stopping) {
    Round round(*core, *log, *stopping);
    auto is_finished = co_await round.run();
    if (!is_finished) co_return unexpected(std::move(is_finished.error().text));
    co_return *is_finished;
}

}  // namespace dlog::tierrecovery
