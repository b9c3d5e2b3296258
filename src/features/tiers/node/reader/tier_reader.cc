#include "tiers/node/reader/tier_reader.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "base/result.h"
#include "node/core.h"
#include "node/metric_sums.h"
#include "node/tier_settings.h"
#include "partition/partition.h"
#include "storage/record_count.h"

namespace dlog::tierreader {

using port::Task;

namespace {

/// A recovered partition has its offsets a moment before its list has them.
constexpr int kListReadsMax = 4;
constexpr Duration kListReadPause = milliseconds(100);
constexpr Duration kReportPeriod = seconds(60);
constexpr std::size_t kReportsPerPeriodMax = 32;
constexpr std::size_t kPartitionsKept = 16'384;
constexpr std::size_t kCountingMax = 16;
constexpr Duration kCountRetryPause = seconds(10);

tiers::PartitionKey list_key(const partition::PartitionKey& key) {
    return {.topic = key.topic_id, .partition = key.partition};
}

/// The name changes with each unclean recovery, after which offsets may have other records.
std::string partition_name(const node::Core& core, const partition::PartitionKey& key) {
    const node::TopicView* const topic = core.view->find(key.topic_id);
    const bool is_known = topic != nullptr && key.partition.value < topic->partition_count();
    return tiers::object_prefix({"", key.topic_id, key.partition}) +
           std::to_string(is_known ? topic->partition(key.partition.value).rescue.id.value : 0);
}

std::size_t cache_bytes_of(const node::Core& core) {
    if (core.config.tier == nullptr) return 0;
    return core.config.tier->cache_bytes / core.ports.spawn.core_count();
}

/// A page that cannot be read may have been replaced, like a missing segment.
unexpected<objects::Error> list_failure(const tiercoordinator::Error& error) {
    const bool is_page = error.fault == tiers::ListFault::kStore;
    return unexpected(
        objects::Error{.fault = is_page ? objects::Fault::kNotFound : objects::Fault::kUnavailable,
                       .text = "cannot read the remote segment list: " + error.text});
}

unexpected<objects::Error> unlisted_offsets(Offset from, Offset to) {
    return unexpected(objects::Error{.fault = objects::Fault::kInvalid,
                                     .text = "the remote segment list lacks some of the offsets " +
                                             std::to_string(from.value) + " to " +
                                             std::to_string(to.value - 1),
                                     .hint = "Run `dlog tier status` for the topic."});
}

bool list_covers(const tiers::SegmentList& list, Offset from, Offset to) {
    if (list.is_empty() || list.end < to) return false;
    return from >=
           (list.pages.empty() ? list.recent.front().start() : list.pages.front().extent.start);
}

}  // namespace

TierReader::TierReader(node::Core& core, objects::Store* store)
    : core_(core),
      lists_(core.part<tiercoordinator::SegmentLists>()),
      segments_(core.ports, store, cache_bytes_of(core)),
      trusted_to_(kPartitionsKept),
      counts_(kPartitionsKept) {
    if (store == nullptr) return;
    core.shard.set_remote_log(*this);
    // Components that stop before this one may be waiting for a download.
    core.stopping.add(*this);
}

Task<void> TierReader::stop() {
    work_.close();
    co_await segments_.stop();
    while (work_.held() > 0) co_await work_.left().wait();
}

void TierReader::measure(node::MetricSums& sums) const {
    segments_.measure(sums);
    sums.counter("dlog_tier_read_errors_total",
                 "Reads of remote records that failed. The log names the objects.", failed_reads_);
}

template <class T>
TierReader::Outcome<T> TierReader::attempt(Key key, Offset from, std::function<Step<T>()> step) {
    if (work_.is_closed()) co_return unexpected(partition::Error::kClosed);
    const port::Gate::Hold hold = work_.enter();
    const tiercoordinator::ListPtr known = lists_.cached(list_key(key));
    objects::Result<T> result = co_await step();
    if (!result && result.error().fault == objects::Fault::kNotFound && known != nullptr) {
        const auto current = co_await lists_.get(list_key(key));
        if (current && (*current)->sequence != known->sequence) result = co_await step();
    }
    if (result) {
        const auto failed = last_failures_.find(list_key(key));
        if (failed != last_failures_.end() && failed->second.from == from)
            last_failures_.erase(failed);
        co_return *std::move(result);
    }
    if (work_.is_closed() || core_.stopping.is_raised()) {
        co_return unexpected(partition::Error::kClosed);
    }
    report(key, from, result.error());
    co_return unexpected(partition::Error::kRemoteFailed);
}

void TierReader::report(const Key& key, Offset from, const objects::Error& error) {
    // Retention may delete records during a read.
    const auto partition = core_.shard.find(key.topic_id, key.partition);
    if (partition == nullptr || partition->log_start_offset() > from) return;
    ++failed_reads_;
    const Instant now = core_.ports.clock.now();
    if (now >= reported_since_ + kReportPeriod) {
        reported_.clear();
        reported_since_ = now;
        std::erase_if(last_failures_,
                      [now](const auto& one) { return now >= one.second.time + kReportPeriod; });
    }
    const std::string hint =
        error.hint.empty() ? "Run `dlog tier verify` for the topic." : error.hint;
    last_failures_[list_key(key)] = {
        from, now,
        "a read of offset " + std::to_string(from.value) + " failed: " + error.text + "; " + hint};
    if (reported_.size() >= kReportsPerPeriodMax || !reported_.insert(error.text).second) return;
    core_.ports.log.error("cannot read from tiered storage", {{"topic", key.topic},
                                                              {"partition", key.partition},
                                                              {"offset", from},
                                                              {"error", error.text},
                                                              {"hint", hint}});
}

std::string TierReader::last_error(const Key& key, Offset log_start) const {
    const auto found = last_failures_.find(list_key(key));
    if (found == last_failures_.end()) return {};
    const FailedRead& failed = found->second;
    const bool is_recent = core_.ports.clock.now() < failed.time + kReportPeriod;
    return is_recent && failed.from >= log_start ? failed.text : std::string();
}

// The functions below find remote segments.

TierReader::Step<tiercoordinator::ListPtr> TierReader::list_covering(Key key, Offset from,
                                                                     Offset to) {
    const auto partition = core_.shard.find(key.topic_id, key.partition);
    const Offset local_start = partition ? partition->local_log_start_offset() : Offset{};
    // A replica that has restarted its log elsewhere may have missed a replacement in the list.
    const std::string name = partition_name(core_, key) + '.' + std::to_string(local_start.value);
    const Offset* const trusted_to = trusted_to_.find(name);
    tiercoordinator::ListPtr list;
    if (trusted_to != nullptr && to <= *trusted_to) list = lists_.cached(list_key(key));
    for (int reads = 0; list == nullptr || !list_covers(*list, from, to); ++reads) {
        if (reads == kListReadsMax || (reads > 0 && list->end >= to) ||
            !co_await core_.stopping.pause_for(core_.ports.clock, kListReadPause * reads)) {
            co_return unlisted_offsets(from, to);
        }
        const auto current = co_await lists_.get(list_key(key));
        if (!current) co_return list_failure(current.error());
        trusted_to_.put(name, local_start);
        list = *current;
    }
    co_return list;
}

TierReader::Step<std::optional<tiers::RemoteSegment>> TierReader::first_match(Key key, Offset from,
                                                                              Offset to,
                                                                              Matcher matches) {
    if (from >= to) co_return std::nullopt;
    DLOG_CO_TRY_ASSIGN(const auto list, co_await list_covering(key, from, to));
    auto found = co_await lists_.entries_of(list, from, to, 1, std::move(matches));
    if (!found) co_return list_failure(found.error());
    if (found->empty()) co_return std::nullopt;
    co_return std::move(found->front());
}

TierReader::Step<tiers::RemoteSegment> TierReader::segment_at(Key key, Offset offset) {
    DLOG_CO_TRY_ASSIGN(auto found, co_await first_match(key, offset, offset + 1, nullptr));
    if (!found) co_return unlisted_offsets(offset, offset + 1);
    co_return *std::move(found);
}

TierReader::Step<TierReader::Overlap> TierReader::overlap(Key key, Offset from, Offset to) {
    Overlap found;
    if (from >= to) co_return found;
    DLOG_CO_TRY_ASSIGN(const auto list, co_await list_covering(key, from, to));
    const auto visited = co_await lists_.visit(
        list, from, [&](const tiers::Extent& extent, const tiers::RemoteSegment* segment) {
            if (extent.start >= to) return tiercoordinator::Visit::kStop;
            if (from <= extent.start && extent.end <= to &&
                extent.record_count != storage::kNotCounted) {
                found.inside.push_back(extent);
            } else if (segment != nullptr) {
                found.others.push_back(*segment);
            } else {
                return tiercoordinator::Visit::kOpen;
            }
            return tiercoordinator::Visit::kNext;
        });
    if (!visited) co_return list_failure(visited.error());
    co_return found;
}

// The functions below read records.

TierReader::Outcome<partition::RemoteBatches> TierReader::read(Key key, Offset from, Offset limit,
                                                               std::size_t max_bytes) {
    return attempt<partition::RemoteBatches>(
        key, from, [=, this] { return read_once(key, from, limit, max_bytes); });
}

TierReader::Step<partition::RemoteBatches> TierReader::read_once(Key key, Offset from, Offset limit,
                                                                 std::size_t max_bytes) {
    DLOG_CO_TRY_ASSIGN(const auto segment, co_await segment_at(key, from));
    DLOG_CO_TRY_ASSIGN(SegmentRead read, co_await segments_.read(segment, from, limit, max_bytes));
    if (read.window > 0) core_.ports.spawn.spawn(read_ahead(key, read.next, limit, read.window));
    co_return std::move(read.remote);
}

/// Errors are left to the read that needs the data.
Task<void> TierReader::read_ahead(Key key, Offset from, Offset limit, std::size_t window) {
    const port::Gate::Hold hold = work_.enter();
    const tiercoordinator::ListPtr list = lists_.cached(list_key(key));
    if (list == nullptr || from >= std::min(limit, list->end)) co_return;
    auto next = co_await lists_.search(list_key(key), from, std::min(limit, list->end), window);
    if (next) co_await segments_.read_ahead(*std::move(next), from, limit, window);
}

// The functions below search by timestamp.

TierReader::Outcome<std::optional<partition::RemoteScan>> TierReader::find_time(Key key,
                                                                                Timestamp time,
                                                                                Offset from,
                                                                                Offset to) {
    return attempt<std::optional<partition::RemoteScan>>(
        key, from, [=, this] { return find_time_once(key, time, from, to); });
}

TierReader::Step<std::optional<partition::RemoteScan>> TierReader::find_time_once(Key key,
                                                                                  Timestamp time,
                                                                                  Offset from,
                                                                                  Offset to) {
    const Matcher matches = [time](const tiers::Extent& at) { return at.max_timestamp >= time; };
    while (true) {
        DLOG_CO_TRY_ASSIGN(const auto segment, co_await first_match(key, from, to, matches));
        if (!segment) co_return std::nullopt;
        DLOG_CO_TRY_ASSIGN(const IndexPtr index, co_await segments_.index(*segment));
        for (std::size_t at = index->find_chunk(from); at < index->chunks.size(); ++at) {
            if (index->chunks[at].max_timestamp < time) continue;
            const Offset start = std::max({from, segment->start(), index->chunk_start(at)});
            if (start >= to) co_return std::nullopt;
            co_return partition::RemoteScan{.from = start, .end = segment->end};
        }
        from = segment->end;
    }
}

TierReader::Outcome<Timestamp> TierReader::max_timestamp(Key key, Offset from, Offset to) {
    return attempt<Timestamp>(key, from, [=, this] { return max_timestamp_once(key, from, to); });
}

TierReader::Step<Timestamp> TierReader::max_timestamp_once(Key key, Offset from, Offset to) {
    DLOG_CO_TRY_ASSIGN(const Overlap found, co_await overlap(key, from, to));
    Timestamp latest = kNoTimestamp;
    for (const tiers::Extent& extent : found.inside)
        latest = std::max(latest, extent.max_timestamp);
    for (const tiers::RemoteSegment& segment : found.others) {
        DLOG_CO_TRY_ASSIGN(latest, co_await segments_.max_timestamp(segment, from, latest));
    }
    co_return latest;
}

TierReader::Outcome<Offset> TierReader::find_commit_time(Key key, HybridTime time, Offset from,
                                                         Offset to) {
    const Matcher matches = [time](const tiers::Extent& at) { return at.latest_commit > time; };
    const auto search = [&] { return first_match(key, from, to, matches); };
    DLOG_CO_TRY_ASSIGN(const auto segment,
                       co_await attempt<std::optional<tiers::RemoteSegment>>(key, from, search));
    co_return segment ? std::max(from, segment->start()) : to;
}

TierReader::Outcome<storage::CommitPage> TierReader::read_index(Key key, Offset from) {
    return attempt<storage::CommitPage>(key, from,
                                        [=, this] { return read_index_once(key, from); });
}

TierReader::Step<storage::CommitPage> TierReader::read_index_once(Key key, Offset from) {
    DLOG_CO_TRY_ASSIGN(const auto segment, co_await segment_at(key, from));
    const tiers::Owner& owner = segment.id.owner;
    if (owner.cluster_id == core_.shared.dir.meta.cluster_id && owner.topic_id == key.topic_id) {
        co_return co_await segments_.commit_page(segment, from);
    }
    // The segment's own commit index has the timestamps of another log.
    co_return storage::CommitPage{.start = segment.start(),
                                  .entries = {{.end = segment.end,
                                               .earliest = segment.earliest_commit,
                                               .latest = segment.latest_commit,
                                               .is_copy = true}},
                                  .first_open = segment.end};
}

// The functions below count records.

std::optional<std::int64_t> TierReader::count_committed(const Key& key, Offset from, Offset to) {
    const std::string name = partition_name(core_, key) + '.' + std::to_string(from.value) + '.' +
                             std::to_string(to.value);
    const Count* count = counts_.find(name);
    if ((count == nullptr || count->retry_at <= core_.ports.clock.now()) &&
        counting_ < kCountingMax) {
        counts_.put(name, {});
        // It ends without suspending if all that it needs is cached.
        core_.ports.spawn.spawn(count_in_background(key, from, to, name));
        count = counts_.find(name);
    }
    return count == nullptr ? std::nullopt : count->records;
}

Task<void> TierReader::count_in_background(Key key, Offset from, Offset to, std::string name) {
    const port::Gate::Hold hold = work_.enter();
    ++counting_;
    const auto records = co_await attempt<std::optional<std::int64_t>>(
        key, from, [&] { return count_once(key, from, to); });
    --counting_;
    counts_.put(std::move(name),
                records ? Count{.records = *records}
                        : Count{.records = std::nullopt,
                                .retry_at = core_.ports.clock.now() + kCountRetryPause});
}

TierReader::Step<std::optional<std::int64_t>> TierReader::count_once(Key key, Offset from,
                                                                     Offset to) {
    DLOG_CO_TRY_ASSIGN(const Overlap found, co_await overlap(key, from, to));
    // A source cluster's counts are untrusted, and there cannot be more records than offsets.
    std::int64_t left = to.since(from);
    for (const tiers::Extent& extent : found.inside) {
        if ((left -= extent.record_count) < 0) co_return std::nullopt;
    }
    for (const tiers::RemoteSegment& segment : found.others) {
        DLOG_CO_TRY_ASSIGN(const auto records, co_await segments_.count(segment, from, to));
        if (!records || (left -= *records) < 0) co_return std::nullopt;
    }
    co_return to.since(from) - left;
}

}  // namespace dlog::tierreader
