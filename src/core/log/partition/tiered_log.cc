#include "partition/tiered_log.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/log.h"
#include "base/result.h"
#include "partition/commit_times.h"
#include "partition/partition.h"
#include "partition/partition_state.h"
#include "partition/services.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "record/batch.h"
#include "storage/log.h"
#include "storage/remote_range.h"

namespace dlog::partition {

using port::Task;

namespace {

/// The bounds of one background read. The lower one also limits their number.
constexpr std::size_t kDownloadBytesMin = 64 << 10;
constexpr std::size_t kDownloadBytesMax = 4 << 20;
/// An Install must fit in the send queue of a link, beside other messages. A producer takes 44 to
/// 176 bytes.
constexpr std::size_t kInstallStateBytesMax = 24 << 20;
/// A client that has been idle this long has stopped retrying: it is three times the default
/// delivery timeout of librdkafka, and the default limit of a transaction.
constexpr Duration kProducerRetryTime = seconds(900);

/// True if `bytes` are whole, contiguous batches, the first of which contains `from`.
bool continue_log_at(ByteView bytes, Offset from) {
    Offset next = kNoOffset;
    for (record::BatchSplitter batches(bytes);;) {
        const auto batch = batches.next();
        if (!batch) return false;
        if (!*batch) return next != kNoOffset;
        const record::BatchHeader& header = (*batch)->header;
        const bool continues = next == kNoOffset
                                   ? header.base_offset <= from && from < header.next_offset()
                                   : header.base_offset == next;
        if (!continues || header.is_placeholder()) return false;
        next = header.next_offset();
    }
}

/// Gives the batches the leader epochs of `log`. Those of another cluster can be higher, and a Java
/// consumer ignores metadata whose leader epoch is below one that it has seen.
Buffer with_own_epochs(Buffer bytes, const storage::Log& log) {
    Buffer copy;
    for (record::BatchSplitter batches(bytes.view());;) {
        const auto batch = batches.next();
        if (!batch || !*batch) return copy.empty() ? bytes : copy;
        const LeaderEpoch epoch = log.epochs().epoch_of((*batch)->header.last_offset());
        if (epoch == (*batch)->header.leader_epoch) continue;
        if (copy.empty()) copy = Buffer::copy_of(bytes.view());
        const auto position = static_cast<std::size_t>((*batch)->bytes.data() - bytes.data());
        record::set_leader_epoch(copy.mutable_view().subspan(position), epoch);
    }
}

/// Adds up the entries of docs/formats/checkpoint.md, which is much faster than encoding them.
bool fits_install(const storage::LogImage& image) {
    std::size_t bytes = 12 * image.epochs.size();
    for (const auto& [id, one] : image.producers) {
        const bool is_transactional = one.has_open_transaction() || one.marker_offset != kNoOffset;
        bytes += 20 + 24 * std::size_t{one.batch_count} + (is_transactional ? 36 : 0);
    }
    return bytes <= kInstallStateBytesMax;
}

/// Encodes an install image. If it is too large, idle producers expire early. Returns nullopt while
/// a tiered log has too many recent ones: the replica would accept their duplicates once it leads.
std::optional<Buffer> encode_install(const PartitionState& state, storage::LogImage image) {
    if (fits_install(image)) return storage::encode_checkpoint(image);
    const port::Ports& ports = state.services.ports;
    const std::vector<LogField> fields{{"folder", state.dir.path()},
                                       {"producers", image.producers.size()}};
    const std::int64_t idle_ms =
        state.services.hybrid_clock.wall_now().ms - kProducerRetryTime.ms();
    std::erase_if(image.producers, [idle_ms](const auto& one) {
        return !one.second.has_open_transaction() && one.second.last_timestamp.ms <= idle_ms;
    });
    const bool fits = fits_install(image);
    if (!fits && image.has_remote_range()) {
        ports.log.write(LogLevel::kError,
                        "a replica cannot catch up yet, because too many producers have written "
                        "to the partition within 15 minutes; reuse producers",
                        fields);
        return std::nullopt;
    }
    ports.log.write(LogLevel::kWarn,
                    "the partition has too many producers, so a new replica does not learn of "
                    "those that are idle or whose records were deleted; reuse producers",
                    fields);
    // Without a remote range, retention has deleted their records, so Kafka forgets them too.
    return fits ? storage::encode_checkpoint(image) : Buffer();
}

}  // namespace

TieredLog::TieredLog(PartitionState& state) : state_(state), log_(*state.log) {}

// The functions below describe the local log to the tier manager.

bool TieredLog::is_managed() const {
    return log_.config().tier.is_enabled || log_.config().tier.has_source;
}

bool TieredLog::is_writable() const {
    const storage::LogConfig& config = log_.config();
    return config.tier.is_enabled && !(config.is_copy && config.tier.has_source);
}

bool TieredLog::has_remote_range() const {
    return log_.has_remote_range();
}

Offset TieredLog::uploadable_end() const {
    const Offset end = std::min(state_.last_stable_offset(), log_.persisted_offset());
    if (!log_.config().write_caching || state_.consensus == nullptr) return end;
    return std::min(end, state_.consensus->synced_by_quorum());
}

Offset TieredLog::uploaded_end() const {
    const Offset remote_end = log_.has_remote_range() ? log_.local_log_start_offset() : Offset{};
    return std::max({state_.kept_for_tier, listed_end_, remote_end});
}

Offset TieredLog::protected_from() const {
    return state_.kept_for_ledger;
}

std::span<const storage::Segment> TieredLog::segments() const {
    return log_.segments();
}

std::vector<storage::AbortedTransaction> TieredLog::aborted_in(Offset from, Offset to) const {
    return log_.transactions().aborted_in(from, to);
}

Offset TieredLog::cleaned_to() const {
    return log_.cleaned_to();
}

// The functions below prepare the Install of a follower.

Offset TieredLog::install_start() const {
    if (!log_.config().tier.is_enabled || log_.config().compacts) return {};
    // Records within local retention are not skipped: turning tiering off would delete them on all
    // replicas, which adopt the highest log start offset.
    const Offset droppable = std::max(state_.kept_for_tier, log_.local_log_start_offset());
    const Offset end = std::min({droppable, state_.kept_for_ledger, state_.high_watermark});
    const auto after =
        std::ranges::upper_bound(log_.segments(), end, {}, &storage::Segment::base_offset);
    return after == log_.segments().begin() ? Offset{} : std::prev(after)->base_offset;
}

Task<std::optional<Buffer>> TieredLog::install_state(Offset start) {
    const std::shared_ptr<Partition> partition = state_.owner.shared_from_this();
    const bool is_tiered = log_.has_remote_range() || start > partition->first_offset();
    // The follower would report the end of a lost range as the log start, and all would adopt that.
    if (!is_tiered && state_.config().spreads_records && log_.log_start_offset() < start) {
        state_.services.ports.log.error(
            "a replica cannot catch up, because its leader has lost the first records; accept the "
            "loss with dlog topic erase --before",
            {{"topic", state_.key.topic}, {"partition", state_.key.partition}, {"before", start}});
        co_return std::nullopt;
    }
    // Time travel into the remote range needs the outcome of the transactions that span `start`.
    CommitTimes& times = partition->commit_times();
    storage::CommitPage last;
    std::vector<storage::CommitTransaction> spanning;
    const auto add_spanning = [&](const storage::CommitPage& page) {
        for (const storage::CommitTransaction& ended : page.transactions) {
            if (ended.first_offset < start) spanning.push_back(ended);
        }
    };
    for (Offset next = std::max(start - 1, times.index().start()); is_tiered;) {
        auto page = co_await times.read_index(next);
        if (!page) co_return std::nullopt;
        add_spanning(*page);
        const bool is_done =
            page->end() <= next || (page->end() >= start && page->first_open >= start);
        next = page->end();
        if (page->start < start) {
            last = *std::move(page);
            last.truncate_end(start);
        }
        if (is_done) break;
    }
    // The pages end at the high watermark, but the producer state reflects later markers too.
    add_spanning(times.index().recent());
    if (start < partition->first_offset()) co_return std::nullopt;
    storage::LogImage image =
        storage::install_image(log_, start, is_tiered, std::move(last), spanning);
    image.cleaned_to = std::min(times.compacted_end(), start);
    co_return encode_install(state_, std::move(image));
}

// The functions below read from the tier. They do not hold `PartitionState::work`, so that a slow
// store cannot delay the removal of a partition.

Result<RemoteLog*> TieredLog::remote() {
    ShardServices& services = state_.services;
    if (state_.is_closed || services.stopping.is_raised()) return unexpected(Error::kClosed);
    if (services.remote_log != nullptr) return services.remote_log;
    if (!std::exchange(has_reported_no_tier_, true)) {
        services.ports.log.error(
            "records are only in tiered storage, which this node cannot read: start it with --tier",
            {{"topic", state_.key.topic}, {"partition", state_.key.partition}});
    }
    return unexpected(Error::kRemoteFailed);
}

Error TieredLog::failure_at(Offset offset) const {
    if (state_.is_closed) return Error::kClosed;
    return offset < log_.log_start_offset() ? Error::kOffsetOutOfRange : Error::kRemoteFailed;
}

Task<Result<RemoteBatches>> TieredLog::download(Offset from, std::size_t max_bytes) {
    DLOG_CO_TRY_ASSIGN(RemoteLog* const tier, remote());
    const Offset limit = log_.is_remote(from) ? log_.local_log_start_offset() : uploaded_end();
    DLOG_ASSERT(from < limit, from, limit);
    auto read = co_await tier->read(state_.key, from, limit, max_bytes);
    if (!read) co_return unexpected(Error::kRemoteFailed);
    if (!continue_log_at(read->batches.view(), from)) {
        state_.services.ports.log.error(
            "a remote segment does not have the requested offset",
            {{"topic", state_.key.topic}, {"partition", state_.key.partition}, {"offset", from}});
        co_return unexpected(Error::kRemoteFailed);
    }
    read->batches = with_own_epochs(std::move(read->batches), log_);
    co_return std::move(read);
}

Task<void> TieredLog::download_in_background(Offset from, std::size_t max_bytes) {
    RemoteFetches& fetches = state_.services.remote_fetches;
    const port::Gate::Hold hold = fetches.running().enter();
    const std::shared_ptr<Partition> partition = state_.owner.shared_from_this();
    auto result = co_await download(from, max_bytes);
    fetches.finish({state_.key.topic_id, state_.key.partition, from}, std::move(result),
                   state_.services.ports.clock.now());
    ++downloads_;
    state_.progress.notify_all();
}

/// Returns the part of `remote` that the request may see.
Result<ReadResult> TieredLog::serve(const ReadRequest& request,
                                    const Result<RemoteBatches>& remote) const {
    if (!remote || state_.is_closed || request.from < log_.log_start_offset()) {
        return unexpected(failure_at(request.from));
    }
    ReadResult result = state_.empty_read();
    const Offset limit = request.limit.value_or(state_.readable_to(request.isolation));
    for (record::BatchSplitter batches(remote->batches.view());;) {
        const auto batch = batches.next();
        if (!batch || !*batch || (*batch)->header.next_offset() > limit) break;
        const bool is_forced = request.at_least_one && result.size_bytes == 0;
        if (result.size_bytes + (*batch)->bytes.size() > request.max_bytes && !is_forced) break;
        result.size_bytes += (*batch)->bytes.size();
        result.next_offset = (*batch)->header.next_offset();
    }
    if (result.size_bytes == 0) return result;
    result.parts.emplace_back(remote->batches.slice(0, result.size_bytes));
    if (request.isolation == Isolation::kUncommitted) return result;
    // A consumer would never see an earlier marker, and would drop the producer's later records.
    for (const storage::AbortedTransaction& aborted : remote->aborted) {
        if (aborted.first_offset < result.next_offset && aborted.marker_offset >= request.from) {
            result.aborted.push_back(aborted);
        }
    }
    return result;
}

Task<Result<ReadResult>> TieredLog::read(ReadRequest request) {
    const std::shared_ptr<Partition> partition = state_.owner.shared_from_this();
    if (request.waits_for_tier) {
        const auto remote = co_await download(request.from, request.max_bytes);
        co_return serve(request, remote);
    }
    ShardServices& services = state_.services;
    RemoteFetches& fetches = services.remote_fetches;
    const RemoteFetches::Key key{state_.key.topic_id, state_.key.partition, request.from};
    const std::size_t size = std::clamp(request.max_bytes, kDownloadBytesMin, kDownloadBytesMax);
    if (fetches.find(key) == nullptr && fetches.begin(key, size, services.ports.clock.now())) {
        services.ports.spawn.spawn(download_in_background(request.from, size));
    }
    RemoteFetches::Fetch* const fetch = fetches.find(key);
    if (fetch == nullptr || !fetch->result) {
        ReadResult pending = state_.empty_read();
        pending.is_pending = true;
        co_return pending;
    }
    Result<ReadResult> result = serve(request, *fetch->result);
    if (result && result->size_bytes > 0) fetch->is_served = true;
    if (!result) fetches.erase(key);
    co_return std::move(result);
}

std::optional<std::int64_t> TieredLog::count_committed(Offset from, Offset to) const {
    RemoteLog* const tier = state_.services.remote_log;
    if (tier == nullptr) return std::nullopt;
    const auto count = tier->count_committed(state_.key, from, to);
    return count && *count >= 0 && *count <= to.since(from) ? count : std::nullopt;
}

Task<Result<std::optional<RemoteScan>>> TieredLog::find_time(Timestamp time, Offset from,
                                                             Offset to) {
    DLOG_CO_TRY_ASSIGN(RemoteLog* const tier, remote());
    const auto scan = co_await tier->find_time(state_.key, time, from, to);
    if (!scan || (*scan && (*scan)->end <= from)) co_return unexpected(Error::kRemoteFailed);
    co_return scan;
}

Task<Result<Timestamp>> TieredLog::max_timestamp(Offset from, Offset to) {
    DLOG_CO_TRY_ASSIGN(RemoteLog* const tier, remote());
    const auto time = co_await tier->max_timestamp(state_.key, from, to);
    if (!time) co_return unexpected(Error::kRemoteFailed);
    co_return time;
}

Task<Result<Offset>> TieredLog::find_commit_time(HybridTime time, Offset from, Offset to) {
    DLOG_CO_TRY_ASSIGN(RemoteLog* const tier, remote());
    const auto found = co_await tier->find_commit_time(state_.key, time, from, to);
    if (!found) co_return unexpected(Error::kRemoteFailed);
    co_return std::clamp(*found, from, to);
}

Task<Result<storage::CommitPage>> TieredLog::read_index(Offset from) {
    DLOG_CO_TRY_ASSIGN(RemoteLog* const tier, remote());
    auto page = co_await tier->read_index(state_.key, from);
    // An empty page that starts later means that the entries before it were never uploaded.
    if (page && page->entries.empty() && page->start > from) co_return std::move(page);
    if (!page || page->start > from || page->end() <= from) co_return unexpected(failure_at(from));
    page->truncate_start(from);
    co_return std::move(page);
}

}  // namespace dlog::partition
