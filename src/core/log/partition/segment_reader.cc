#include "partition/segment_reader.h"

#include <utility>
#include <variant>

#include "base/log.h"
#include "base/result.h"
#include "partition/partition_state.h"
#include "partition/services.h"
#include "port/clock.h"
#include "storage/batches.h"
#include "storage/file_fetch.h"
#include "storage/log.h"

namespace dlog::partition {

using port::Task;

SegmentReader::SegmentReader(PartitionState& state)
    : state_(state), services_(state.services), log_(*state.log) {}

Task<Result<storage::FileSlice>> SegmentReader::fetch(storage::FileRead plan) {
    if (plan.index == nullptr) {
        DLOG_CO_TRY_ASSIGN(plan.index, co_await index_for(plan.segment));
    }
    storage::FileFetch machine(std::move(plan));
    while (!state_.is_closed) {
        storage::FileFetch::Step step = machine.next(log_.verified());
        if (auto* slice = std::get_if<storage::FileSlice>(&step)) co_return std::move(*slice);
        if (const auto* corruption = std::get_if<storage::Corruption>(&step)) {
            report(*corruption);
            co_return unexpected(Error::kCorrupt);
        }
        const auto& need = std::get<storage::NeedBytes>(step);
        DLOG_CO_TRY_ASSIGN(Buffer bytes, co_await read_bytes(need));
        const bool has_wrong_epoch =
            storage::restore_leader_epochs(bytes.mutable_view(), log_.epochs());
        machine.feed(std::move(bytes), log_.verified());
        if (!has_wrong_epoch) continue;
        // Only the bytes in memory are right, so the file must not be sent unread.
        log_.verified().doubt(need.segment);
        services_.ports.log.error(
            "a batch's leader epoch is corrupt, and is corrected when it is read",
            {{"file", state_.dir.file_path(need.segment, storage::FileKind::kLog)}});
    }
    co_return unexpected(Error::kClosed);
}

/// Returns kReplaced if compaction replaced a segment meanwhile. If there are other replicas,
/// unreadable pages are returned as zeros, so that their batch fails its checksum like any
/// other corruption.
Task<Result<Buffer>> SegmentReader::read_bytes(storage::NeedBytes need) {
    const std::uint64_t replacements = log_.replacements();
    auto bytes = co_await state_.dir.read_segment(need.segment, need.position, need.size_bytes);
    if (!bytes && bytes.error() == port::DiskError::kIo && state_.has_other_replicas()) {
        services_.ports.log.error(
            "part of a segment cannot be read; requesting it from other replicas",
            {{"file", state_.dir.file_path(need.segment, storage::FileKind::kLog)},
             {"position", need.position}});
        bytes = co_await state_.dir.salvage_segment(need.segment, need.position, need.size_bytes);
    }
    if (log_.replacements() != replacements) co_return unexpected(Error::kReplaced);
    if (!bytes) co_return unexpected(failed_read(need.segment, bytes.error()));
    co_return *std::move(bytes);
}

Error SegmentReader::failed_read(Offset segment, port::DiskError error) {
    if (state_.is_closed) return Error::kClosed;
    // Retention deleted the segment during the read.
    if (segment < log_.segments().front().base_offset) return Error::kOffsetOutOfRange;
    const bool is_missing = error == port::DiskError::kNotFound;
    if (!is_missing && error != port::DiskError::kIo) return Error::kStorageFailed;
    services_.ports.log.error(is_missing ? "a segment is missing" : "a segment cannot be read",
                              {{"file", state_.dir.file_path(segment, storage::FileKind::kLog)},
                               {"error", port::disk_error_name(error)}});
    if (!is_missing) return Error::kStorageFailed;
    log_.note_unreadable(segment, storage::CorruptionReason::kMissingFile);
    ++services_.metrics.corrupt_ranges;
    return Error::kCorrupt;
}

void SegmentReader::expire_verified() {
    constexpr Duration kAgeInterval = seconds(30);
    const Instant now = services_.ports.clock.now();
    if (now < aged_at_ + kAgeInterval) return;
    aged_at_ = now;
    log_.verified().age();
}

void SegmentReader::report(const storage::Corruption& corruption) {
    ++services_.metrics.corrupt_ranges;
    services_.ports.log.error(
        "corrupt data was found and will not be served",
        {{"file", state_.dir.file_path(corruption.segment, storage::FileKind::kLog)},
         {"position", corruption.position},
         {"end_position", corruption.end_position},
         {"first_offset", corruption.first_offset},
         {"next_offset", corruption.next_offset},
         {"reason", storage::corruption_reason_text(corruption.reason)}});
}

Task<Result<port::FilePtr>> SegmentReader::open(Offset segment) {
    const std::uint64_t replacements = log_.replacements();
    auto file = co_await state_.dir.open_segment(segment);
    if (log_.replacements() != replacements) co_return unexpected(Error::kReplaced);
    if (!file) co_return unexpected(failed_read(segment, file.error()));
    co_return *std::move(file);
}

// The functions below load and rebuild segment indexes.

Task<Result<std::shared_ptr<const storage::SegmentIndex>>> SegmentReader::index_for(
    storage::Segment segment) {
    const Offset base = segment.base_offset;
    const bool is_active = base == log_.segments().back().base_offset;
    if (is_active) {
        const storage::IndexEntry end = log_.active_index()->covers_from();
        if (end.position > 0) {
            DLOG_CO_TRY_ASSIGN(const storage::SegmentIndex prefix,
                               co_await build_index(storage::SegmentIndex(base), end));
            if (log_.active_index()->base_offset() == base &&
                log_.active_index()->covers_from() == end) {
                log_.adopt_index_prefix(prefix);
            }
        }
        // The segment may have been sealed while its prefix was indexed.
        if (log_.active_index()->base_offset() == base) {
            co_return log_.active_index();
        }
    }
    const std::uint64_t replacements = log_.replacements();
    const std::string path = state_.dir.file_path(base, storage::FileKind::kLog);
    const storage::IndexEntry end{segment.end_offset, segment.size_bytes};
    const auto* known = services_.indexes.find(path);
    if (known != nullptr && (*known)->covers_to() == end) co_return *known;
    std::shared_ptr<const storage::SegmentIndex> index = co_await state_.dir.read_index(base);
    if (log_.replacements() != replacements) co_return unexpected(Error::kReplaced);
    if (index == nullptr || index->covers_to() != end) {
        DLOG_CO_TRY_ASSIGN(storage::SegmentIndex built,
                           co_await build_index(storage::SegmentIndex(base), end));
        index = std::make_shared<const storage::SegmentIndex>(std::move(built));
    }
    services_.indexes.put(path, index, index->memory_bytes());
    co_return index;
}

Task<Result<storage::SegmentIndex>> SegmentReader::build_index(storage::SegmentIndex from,
                                                               storage::IndexEntry end) {
    storage::IndexBuilder builder(std::move(from), end, state_.config().index_interval_bytes);
    while (const auto need = builder.need()) {
        DLOG_CO_TRY_ASSIGN(const Buffer bytes, co_await read_bytes(*need));
        builder.feed(bytes.view());
    }
    co_return builder.take();
}

}  // namespace dlog::partition
