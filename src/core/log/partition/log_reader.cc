#include "partition/log_reader.h"

#include <algorithm>
#include <numeric>
#include <utility>
#include <variant>

#include "base/assert.h"
#include "base/result.h"
#include "partition/commit_times.h"
#include "partition/decode_offload.h"
#include "partition/partition.h"
#include "partition/partition_state.h"
#include "partition/segment_reader.h"
#include "partition/services.h"
#include "partition/tiered_log.h"
#include "port/clock.h"
#include "port/turn.h"
#include "record/batch.h"
#include "record/reader.h"
#include "storage/file_fetch.h"
#include "storage/log.h"

namespace dlog::partition {

using port::Task;

namespace {

/// How much one step of a search by timestamp reads.
constexpr std::size_t kScanBytes = 1 << 20;
/// How long reads of corrupt data get a retriable error: several times the duration of a repair
/// from a reachable replica.
constexpr Duration kRepairPatience = seconds(10);

/// True if the result is one batch that compaction has emptied. A segment may contain nothing else,
/// and after many such responses librdkafka concludes that its fetch size is too small.
bool is_without_records(const ReadResult& result) {
    return result.size_bytes == record::kBatchHeaderSize;
}

/// The first record from offset `first` on whose timestamp is at least `time`.
Result<std::optional<TimestampOffset>> find_time_in(ByteView batch, Timestamp time, Offset first,
                                                    record::ReaderScratch& scratch) {
    auto reader = record::BatchReader::open(batch, scratch);
    if (!reader) return unexpected(Error::kCorrupt);
    record::Record record;
    while (true) {
        const auto more = reader->next(record);
        if (!more) return unexpected(Error::kCorrupt);
        if (!*more) return std::nullopt;
        if (record.timestamp < time || record.offset < first) continue;
        return TimestampOffset{.offset = record.offset,
                               .timestamp = record.timestamp,
                               .leader_epoch = reader->header().leader_epoch};
    }
}

}  // namespace

LogReader::LogReader(PartitionState& state, SegmentReader& segments, TieredLog& tier)
    : state_(state),
      services_(state.services),
      log_(*state.log),
      segments_(segments),
      tier_(tier),
      outlined_to_(log_.log_end_offset()) {}

Offset LogReader::limit_of(const ReadRequest& request) const {
    return request.limit.value_or(state_.readable_to(request.isolation));
}

/// Must be called before compaction can run, because it drops aborted records and their metadata.
/// Returns kReplaced if a failed write has rolled the log back during the read, which may have
/// dropped an abort marker.
Result<void> LogReader::add_aborted(const ReadRequest& request, ReadResult& result) const {
    if (result.size_bytes == 0) return {};
    if (result.next_offset > limit_of(request)) return unexpected(Error::kReplaced);
    if (request.isolation == Isolation::kUncommitted) return {};
    result.aborted = log_.transactions().aborted_in(request.from, result.next_offset);
    return {};
}

std::optional<Result<ReadResult>> LogReader::read_now(const ReadRequest& request) {
    // A request with a limit comes from replication, which copies placeholder batches unchanged.
    if (!request.limit && (may_be_outlined(request.from) || log_.is_remote(request.from))) {
        return std::nullopt;
    }
    auto read = read_held_now(request);
    const bool is_corrupt = read && !*read && read->error() == Error::kCorrupt;
    return is_corrupt ? std::nullopt : std::move(read);
}

Task<Result<ReadResult>> LogReader::read(ReadRequest request) {
    // A request with a limit comes from replication, which copies the log unchanged.
    return request.limit ? read_held(request) : read_for_client(request);
}

/// True if the tier must serve `from` although a local read was tried. Local retention may have
/// dropped the segment during that read, and its aborted transactions with it. Or this replica has
/// a corrupt copy or a placeholder, and the other replicas have dropped theirs.
bool LogReader::needs_tier(Offset from, std::optional<Error> local_error) const {
    const bool lacks_records = local_error == Error::kOutOfReach || local_error == Error::kCorrupt;
    return log_.is_remote(from) || (lacks_records && from < tier_.uploaded_end() &&
                                    !state_.owner.commit_times().may_differ_elsewhere(from));
}

Task<Result<ReadResult>> LogReader::read_for_client(ReadRequest request) {
    const std::shared_ptr<Partition> partition = state_.owner.shared_from_this();
    if (!log_.is_remote(request.from)) {
        auto reading =
            state_.config().spreads_records ? read_spread(request) : read_skipping_empty(request);
        auto local = co_await std::move(reading);
        const auto error = local ? std::nullopt : std::optional(local.error());
        if (!needs_tier(request.from, error)) co_return std::move(local);
    }
    co_return co_await tier_.read(request);
}

Task<Result<Buffer>> LogReader::read_records(ReadRequest request) {
    const std::shared_ptr<Partition> partition = state_.owner.shared_from_this();
    if (!log_.is_remote(request.from)) {
        auto local = co_await read_replicas(request);
        const auto error = local ? std::nullopt : std::optional(local.error());
        if (!needs_tier(request.from, error)) co_return std::move(local);
    }
    request.at_least_one = request.waits_for_tier = true;
    DLOG_CO_TRY_ASSIGN(ReadResult remote, co_await tier_.read(request));
    co_return remote.parts.empty() ? Buffer() : std::get<Buffer>(std::move(remote.parts.front()));
}

std::optional<Result<ReadResult>> LogReader::read_held_now(const ReadRequest& request) {
    if (state_.is_closed) return Result<ReadResult>(unexpected(Error::kClosed));
    auto plan = log_.read({.from = request.from,
                           .limit = limit_of(request),
                           .max_bytes = request.max_bytes,
                           .at_least_one = request.at_least_one,
                           .includes_deleted = request.limit.has_value()});
    if (!plan) return Result<ReadResult>(unexpected(Error::kOffsetOutOfRange));
    if (std::holds_alternative<storage::FileRead>(*plan)) return std::nullopt;
    if (std::holds_alternative<storage::CorruptRead>(*plan)) {
        return Result<ReadResult>(unexpected(Error::kCorrupt));
    }
    ReadResult result = state_.empty_read();
    if (auto* memory = std::get_if<storage::MemoryRead>(&*plan)) {
        result.size_bytes = memory->size_bytes;
        result.next_offset = memory->next_offset;
        result.parts.reserve(memory->parts.size());
        for (Buffer& part : memory->parts) result.parts.emplace_back(std::move(part));
        const bool is_within_limit = add_aborted(request, result).has_value();
        DLOG_ASSERT(is_within_limit, result.next_offset, limit_of(request));
    }
    return Result<ReadResult>(std::move(result));
}

Task<Result<ReadResult>> LogReader::read_held(ReadRequest request) {
    const PartitionState::Work work = state_.begin_work();
    while (true) {
        auto now = read_held_now(request);
        auto result = now ? *std::move(now) : co_await read_file(request);
        if (result || result.error() != Error::kReplaced) co_return std::move(result);
    }
}

/// Skips batches that compaction has emptied. Not for logs with placeholder batches, which look the
/// same.
Task<Result<ReadResult>> LogReader::read_skipping_empty(ReadRequest request) {
    DLOG_ASSERT(!state_.config().spreads_records);
    const PartitionState::Work work = state_.begin_work();
    // The last empty batch that was skipped. If the next read fails, this batch is returned,
    // because the error does not concern its offsets.
    std::optional<ReadResult> passed;
    while (true) {
        auto result = co_await read_held(request);
        if (passed && (!result || result->size_bytes == 0)) co_return *std::move(passed);
        if (!result && result.error() == Error::kCorrupt) {
            result = co_await read_whole(request);
            if (!result) co_return unexpected(reject_corrupt());
            co_return std::move(result);
        }
        if (!result || !is_without_records(*result) || result->next_offset >= limit_of(request)) {
            co_return std::move(result);
        }
        request.from = result->next_offset;
        passed = *std::move(result);
    }
}

/// Reads records that are not in memory. Returns kReplaced if the read must be planned again.
Task<Result<ReadResult>> LogReader::read_file(ReadRequest request) {
    auto plan = log_.read({.from = request.from,
                           .limit = limit_of(request),
                           .max_bytes = request.max_bytes,
                           .at_least_one = request.at_least_one,
                           .includes_deleted = request.limit.has_value()});
    DLOG_ASSERT(plan && std::holds_alternative<storage::FileRead>(*plan));
    auto& file_read = std::get<storage::FileRead>(*plan);
    const Offset segment = file_read.segment.base_offset;
    DLOG_CO_TRY_ASSIGN(storage::FileSlice slice, co_await segments_.fetch(std::move(file_read)));

    ReadResult result = state_.empty_read();
    result.size_bytes = slice.size_bytes;
    result.next_offset = slice.next_offset;
    if (slice.size_bytes == 0) co_return result;
    port::FilePtr file;
    if (slice.bytes.empty()) {
        DLOG_CO_TRY_ASSIGN(file, co_await segments_.open(segment));
    }
    DLOG_CO_TRY(add_aborted(request, result));
    if (file == nullptr) {
        result.parts.emplace_back(std::move(slice.bytes));
        co_return result;
    }
    port::OutPart& part = result.parts.emplace_back(
        port::FileRange{.file = file, .position = slice.position, .length = slice.size_bytes});
    if (file->supports_zero_copy()) co_return result;
    auto bytes = co_await port::load(services_.ports.disk, part);
    if (state_.is_closed) co_return unexpected(Error::kClosed);
    if (!bytes) {
        // The next read verifies the segment, and reports or repairs the damage.
        log_.verified().forget(segment, 0);
        co_return unexpected(Error::kStorageFailed);
    }
    part = *std::move(bytes);
    co_return result;
}

Error LogReader::reject_corrupt() {
    if (!state_.has_other_replicas()) return Error::kCorrupt;
    const Instant now = services_.ports.clock.now();
    if (repaired_until_ == Instant{}) repaired_until_ = now + kRepairPatience;
    return now < repaired_until_ ? Error::kOutOfReach : Error::kCorrupt;
}

// The functions below look up offsets by timestamp.

Task<Result<TimestampOffset>> LogReader::scan_segment(storage::TimeScan scan, Offload offload) {
    if (scan.needs_index) {
        const PartitionState::Work work = state_.begin_work();
        for (const storage::Segment& segment : log_.segments()) {
            if (segment.base_offset != scan.segment) continue;
            const storage::Segment wanted = segment;
            const auto index = co_await segments_.index_for(wanted);
            // Without the index the segment is read from its beginning.
            if (!index && (index.error() == Error::kReplaced || log_.is_remote(scan.from))) break;
            if (!index) co_return unexpected(index.error());
            scan.from = std::max(scan.from, (*index)->time_floor(scan.time));
            break;
        }
    }
    co_return co_await scan_time(scan.time, scan.from, Offset(INT64_MAX), std::move(offload));
}

/// Finds the first record from `first` on with a timestamp of at least `time`. It may stop at
/// `end`.
Task<Result<TimestampOffset>> LogReader::scan_time(Timestamp time, Offset first, Offset end,
                                                   Offload offload) {
    record::ReaderScratch scratch;
    Offset from = first;
    while (!state_.is_closed) {
        from = std::max(from, log_.log_start_offset());
        if (from >= end) co_return TimestampOffset{};
        DLOG_CO_TRY_ASSIGN(const Buffer bytes,
                           co_await read_records({.from = from, .max_bytes = kScanBytes}));
        if (bytes.empty()) co_return TimestampOffset{};
        record::BatchSplitter splitter(bytes.view());
        while (true) {
            const auto item = splitter.next();
            if (!item || !item->has_value()) break;
            from = (*item)->header.next_offset();
            if ((*item)->header.max_timestamp < time) continue;
            co_await port::yield_if_due(services_.ports);
            // The log start may have advanced during the scan.
            first = std::max(first, log_.log_start_offset());
            const ByteView batch = (*item)->bytes;
            Result<std::optional<TimestampOffset>> found;
            co_await run_decoder(offload, &scratch, batch, [&](record::ReaderScratch& own) {
                found = find_time_in(batch, time, first, own);
            });
            if (!found) co_return unexpected(found.error());
            if (*found) co_return **found;
        }
    }
    co_return unexpected(Error::kClosed);
}

Task<Result<TimestampOffset>> LogReader::offset_for_timestamp(Timestamp time, Offload offload,
                                                              Offset from) {
    const std::shared_ptr<Partition> partition = state_.owner.shared_from_this();
    // Both starts can advance during each step.
    while (log_.is_remote(std::max(from, log_.log_start_offset()))) {
        from = std::max(from, log_.log_start_offset());
        const Offset local = log_.local_log_start_offset();
        DLOG_CO_TRY_ASSIGN(const auto remote, co_await tier_.find_time(time, from, local));
        if (remote) {
            const auto found =
                co_await scan_time(time, std::max(from, remote->from), remote->end, offload);
            if (!found || found->offset != kNoOffset) co_return found;
        }
        from = remote ? remote->end : local;
    }
    if (state_.is_closed) co_return unexpected(Error::kClosed);
    const auto scan = log_.find_time(time, from);
    if (!scan) co_return TimestampOffset{};
    co_return co_await scan_segment(*scan, std::move(offload));
}

Task<Result<TimestampOffset>> LogReader::offset_of_max_timestamp(Offload offload, Offset from) {
    if (state_.is_closed) co_return unexpected(Error::kClosed);
    const std::shared_ptr<Partition> partition = state_.owner.shared_from_this();
    auto scan = log_.find_max_time(from);
    if (const Offset first = std::max(from, log_.log_start_offset()); log_.is_remote(first)) {
        DLOG_CO_TRY_ASSIGN(const Timestamp remote,
                           co_await tier_.max_timestamp(first, log_.local_log_start_offset()));
        // The record with that timestamp may precede the log start, or follow the high watermark
        // of a lagging replica. A binary search then finds the largest timestamp that is readable.
        TimestampOffset best;
        std::int64_t low = scan ? scan->time.ms : 0;
        for (std::int64_t high = remote.ms, time = high; low <= high;
             time = std::midpoint(low, high)) {
            DLOG_CO_TRY_ASSIGN(const TimestampOffset found,
                               co_await offset_for_timestamp(Timestamp{time}, offload, first));
            if (found.offset == kNoOffset) {
                high = time - 1;
                continue;
            }
            best = found;
            if (best.timestamp.ms >= high) break;
            low = best.timestamp.ms + 1;
        }
        if (best.offset != kNoOffset) co_return best;
    }
    if (!scan) co_return TimestampOffset{};
    co_return co_await scan_segment(*scan, std::move(offload));
}

}  // namespace dlog::partition
